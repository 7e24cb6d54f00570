import { FencedResource, type FencingToken } from '@quorate/patterns/election';
import { LockTable, type LockTableEffect } from '@quorate/patterns/leases';
import type { InstantExperiment, Lane } from '../experiment.ts';
import { EventQueue } from './models/event-queue.ts';

const EVENTS = 10;
const AMOUNT = 10;
const EVENT_MS = 1000;
const CLAIM_MS = 12_000;
const PAUSE_MS = 20_000;
const END_S = 32;

/** When the consumer stores the group's position, relative to its writes. */
const MODES = ['after', 'before', 'together'] as const;
type Mode = (typeof MODES)[number];

interface Outcome {
  readonly total: number;
  /** When each consumer handled an event, and whether that write was kept. */
  readonly writes: readonly { readonly by: string; readonly at: number; readonly event: number; isKept: boolean }[];
}

/**
 * The first consumer claims the partition, and fails after `failsAfter` events. The second is waiting for the claim.
 */
function run(mode: Mode, failsAfter: number, resumes: boolean): Outcome {
  const [clock, claims, cursor] = [new EventQueue(), new LockTable(), new FencedResource()];
  const writes: Outcome['writes'][number][] = [];
  let position = 0;
  const consume = (by: string, token: FencingToken): void => {
    cursor.admit(token);
    const own: typeof writes = [];
    const handle = (event: number): void => {
      if (event <= EVENTS) {
        own.push({ by, at: clock.nowMs / 1000, event, isKept: mode !== 'together' });
        writes.push(own.at(-1)!);
        const fails = by === 'first' && event === failsAfter;
        if (!fails || resumes) clock.after(fails ? PAUSE_MS : EVENT_MS, () => handle(event + 1));
      } else if (cursor.admit(token)) {
        position = EVENTS;
        for (const write of own) write.isKept = true;
      }
    };
    const next = position + 1;
    if (mode === 'before') position = EVENTS;
    clock.after(EVENT_MS, () => handle(next));
  };
  const step = (input: Parameters<LockTable['step']>[0]): void => {
    const effects: LockTableEffect[] = [];
    claims.step(input, effects);
    for (const effect of effects) if (effect.kind === 'granted') consume(effect.owner, effect.token);
  };
  for (const owner of ['first', 'second'])
    step({ kind: 'acquire', key: 'partition', owner, mode: 'exclusive', waits: true });
  clock.after(CLAIM_MS, () => step({ kind: 'ended', owner: 'first' }));
  clock.runUntil(END_S * 1000);
  return { total: AMOUNT * writes.filter(({ isKept }) => isKept).length, writes };
}

function laneOf(by: string, { writes }: Outcome): Lane {
  const kept = writes.filter(({ isKept }) => isKept);
  const marks = writes
    .filter((write) => write.by === by)
    .map((write) => {
      const isRepeat = kept.find(({ event }) => event === write.event) !== write;
      return { at: write.at, look: write.isKept ? (isRepeat ? 'bad' : 'good') : 'soft' } as const;
    });
  return { name: `The ${by} consumer`, marks };
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A stream holds ten payments of 10 each. A consumer reads them as one batch, adds each to a total in the database, and then stores its position in the stream. It dies after the sixth payment. When its claim has expired, a second consumer takes over from the stored position.',
  question: { text: 'What is the total in the end?', answers: ['Less than 100', 'Exactly 100', 'More than 100'] },
  controls: [
    {
      kind: 'choice',
      label: 'The position is stored',
      options: ['After the batch', 'Before the batch', 'In one transaction with the total'],
      start: 0,
    },
    { kind: 'range', label: 'It fails after payment', min: 1, max: 9, step: 1, start: 6, text: String },
    { kind: 'choice', label: 'The first consumer', options: ['Dies', 'Pauses, and resumes later'], start: 0 },
  ],
  hint: 'Find the setting in which the total is right, even if the first consumer was only paused.',
  run(mode, failsAfter, resumes) {
    const outcome = run(MODES[mode!]!, failsAfter!, resumes === 1);
    const surplus = outcome.total / AMOUNT - EVENTS;
    const payments = Math.abs(surplus) === 1 ? 'One payment was' : `${Math.abs(surplus)} payments were`;
    return {
      summary:
        surplus === 0 ? 'Every payment was counted once.' : `${payments} ${surplus > 0 ? 'counted twice' : 'lost'}.`,
      figures: [
        [String(outcome.total), `the total, which should be ${EVENTS * AMOUNT}`],
        [String(outcome.writes.filter(({ isKept }) => !isKept).length), 'writes that were rolled back'],
      ],
      answer: 1 + Math.sign(surplus),
      picture: {
        kind: 'lanes',
        until: END_S,
        unit: 's',
        lanes: [laneOf('first', outcome), laneOf('second', outcome)],
        colours: [
          ['good', 'counted'],
          ['bad', 'counted again'],
          ['soft', 'rolled back'],
        ],
      },
    };
  },
  why: 'Storing the position afterwards repeats events: at least once. Storing it first loses them: at most once. Only one transaction for both is exact, because a crash rolls both back. That transaction must also check the claim, so that a consumer that was only paused cannot commit. Quorate’s batch.transaction() does both.',
  sources: [
    { name: 'LockTable', path: 'packages/patterns/src/leases/lock-table.ts' },
    { name: 'FencedResource', path: 'packages/patterns/src/election/leadership.ts' },
  ],
};
