import type { JSX } from 'preact';
import { callsAround } from '../record/lanes.ts';
import type { Call } from '../record/recording.ts';
import { BrokenHistory } from './broken-history.tsx';
import { MinimiseButton } from './minimise-button.tsx';
import { SeekButton } from './seek-button.tsx';
import type { ViewProps } from './view-state.ts';

const CALLS_SHOWN = 16;

/** Shows whether the run violated an invariant, and the client requests around the violation. */
export function VerdictView({ player }: ViewProps): JSX.Element {
  void player.version.value;
  const { recording } = player;
  const { broken } = recording;
  const nowMs = player.shownMs;
  return (
    <>
      {broken !== undefined ? (
        <>
          <p class="verdict broken">
            <strong>Violated: {broken.violation.check}</strong>, at <SeekButton player={player} atMs={broken.atMs} />{' '}
            {withoutStack(broken.violation.what)}
          </p>
          <MinimiseButton player={player} />
          <BrokenHistory player={player} broken={broken} />
        </>
      ) : recording.isOver ? (
        <p class="verdict kept">
          <strong>All invariants held.</strong> {recording.calls.length} client requests were checked: no acknowledged
          write was lost or applied twice, and no client read stale data.
        </p>
      ) : (
        <div class="verdict">
          <p>
            No acknowledged write has been lost so far. At the end of the run all faults are healed, the cluster must
            recover, and every response is checked.
          </p>
          <button type="button" onClick={() => player.seekToEnd()}>
            Run to the end and check
          </button>
        </div>
      )}
      <h2>Client requests</h2>
      <ol class="told">
        {callsAround(recording.calls, nowMs, CALLS_SHOWN, 0)
          .toReversed()
          .map(({ begun, ended }): Call => ({ begun, ended: ended && ended.atMs <= nowMs ? ended : undefined }))
          .map((call) => (
            <li key={call.begun.id} class={outcomeOf(call) === 'answered' ? '' : 'trouble'}>
              <SeekButton player={player} atMs={call.begun.atMs} />
              <span>
                {call.begun.client}: {call.begun.text} → {answerOf(call)}
              </span>
            </li>
          ))}
      </ol>
    </>
  );
}

/** Removes the stack trace from a crash report. The command line shows it in full. */
const withoutStack = (text: string): string => text.replace(/\n\s+at .*/g, '');

const outcomeOf = ({ ended }: Call): string => ended?.outcome ?? 'answered';

function answerOf({ begun, ended }: Call): string {
  if (ended === undefined) return 'pending';
  const tookMs = Math.round(ended.atMs - begun.atMs);
  return `${ended.outcome === 'answered' ? 'done' : ended.answer} after ${tookMs} ms`;
}
