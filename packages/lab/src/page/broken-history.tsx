import { type Annotation, drawOperations, type Operation } from '@quorate/sim/check';
import { describeFault } from '@quorate/sim/nemesis';
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { HistoryPicture } from '../parts/history-picture.tsx';
import { callsAround } from '../record/lanes.ts';
import type { Broken, Call, Recording } from '../record/recording.ts';
import type { Player } from './player.ts';
import { inSeconds } from './seek-button.tsx';

const CALLS_SHOWN = 24;
const MARKED = '#first-error';
/** Selects the last annotation, which marks the violation. */
const BROKEN = '.note:nth-last-child(1 of .note)';

/** Draws the client operations and faults around the first violation. Clicking an operation jumps to its time. */
export function BrokenHistory({ player, broken }: { readonly player: Player; readonly broken: Broken }): JSX.Element {
  const { recording } = player;
  const calls = callsAround(recording.calls, broken.atMs, CALLS_SHOWN);
  const html = useMemo(() => drawn(recording, calls, broken), [recording, broken.violation, recording.isOver]);
  const first = broken.call === undefined ? BROKEN : MARKED;
  return <HistoryPicture html={html} first={first} choose={(place) => player.seek(calls[place]!.begun.atMs)} />;
}

function drawn(recording: Recording, calls: readonly Call[], { violation, call, atMs }: Broken): string {
  const [fromMs, toMs] = [calls[0]?.begun.atMs ?? 0, Math.max(atMs, calls.at(-1)?.begun.atMs ?? 0)];
  const faults = recording.faults
    .filter(({ phase }) => phase === 'begins')
    .map(({ fault, atMs: from, place }): Annotation => {
      const to = recording.faults.find((end) => end.phase === 'ends' && end.place === place)?.atMs;
      return { lane: 'faults', text: describeFault(fault), from, ...(to === undefined ? {} : { to }) };
    })
    .filter(({ from, to = from }) => from <= toMs && to >= fromMs);
  return drawOperations({
    operations: calls.map(operationOf),
    marked: call === undefined ? undefined : calls.indexOf(call),
    annotations: [...faults, { lane: 'violation', text: violation.check, from: atMs }],
    describeTime: inSeconds,
  });
}

function operationOf({ begun, ended }: Call): Operation<string, string> {
  const isAnswered = ended !== undefined && ended.outcome !== 'unknown';
  return {
    client: begun.client,
    input: begun.text,
    output: ended?.answer,
    call: begun.atMs,
    return: isAnswered ? ended.atMs : Number.POSITIVE_INFINITY,
  };
}
