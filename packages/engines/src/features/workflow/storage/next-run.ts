/**
 * What a run that `startWith` begins takes over from the run with its id. It is a new generation of the same job, so
 * that the change is atomic. See docs/internals/workflows.md#restarts-and-redrives.
 */
import type { QueueClaim } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { checkSize } from '../../../runtime/values/size.ts';
import { VALUE_MAX_BYTES as JOB_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import type { EventMarks } from '../events/marks.ts';
import { FORMAT, NO_PROGRESS, type Restart, type RunData, type Signal } from './format.ts';
import { nextEpochOf, remembered } from './generations.ts';
import type { RunStore } from './run-store.ts';

const RELAYS_MAX = 100_000;

/** The code that a new run is started for. */
export type RunCode = Pick<RunData, 'version' | 'limits'>;

export const hasReceivedStart = ({ restart }: Pick<RunData, 'restart'>, received: readonly Signal[]): boolean =>
  restart?.hasReceivedStart === true || received.some(({ start }) => start !== undefined);

/**
 * Returns how many signals of the run are still jobs of the signal queue, if it has received any from there. A run
 * takes them ahead of their jobs, so the next generation must recognise them however many they are.
 */
export async function countRelays(
  store: RunStore,
  jobId: string,
  data: RunData,
  received: readonly Signal[],
): Promise<number> {
  if (data.restart?.relayed === undefined && !received.some(({ isTransactional }) => isTransactional)) return 0;
  return (
    (await store.request(async () => store.port.jobsOfKey?.(store.signalQueue.name, jobId, RELAYS_MAX)))?.length ?? 0
  );
}

/** Returns the copy of a signal for a generation. */
export const copyFor = (restartId: string, { isLate: _isLate, ...signal }: Signal): Signal => ({
  ...signal,
  carriedBy: restartId,
});

export interface Succession extends Pick<Restart, 'id' | 'journal' | 'inbox' | 'carried'> {
  readonly code: RunCode;
  /** The first signal that the next run gets. Its input starts that run. */
  readonly first: Signal;
  /** The signals that the next run does not get. It ignores their repeats. */
  readonly ended: readonly Signal[];
  readonly relaysPending: number;
  /** The events that the earlier run has got. The next begins at its signal, which may have come before them. */
  readonly events: EventMarks;
  readonly replacing?: RunData['replacing'];
}

/** Returns the payload of the next run. The key and the tags stay, because the store has indexed them. */
export function nextRunText(
  { values, serverClock }: Context<unknown>,
  before: RunData,
  succession: Succession,
): string {
  const { id, journal, inbox, carried, code, first, ended, relaysPending, events, replacing } = succession;
  const atMs = Math.min(first.atMs, Math.floor(serverClock.now()));
  const { input } = first.start!;
  const own = remembered(values, values.pack({ input }, ['input']), [], 0);
  const {
    inputFingerprint: _plain,
    $inputFingerprint: _encoded,
    ...keys
  } = remembered(values, before, ended, relaysPending) as typeof own & { readonly $inputFingerprint?: unknown };
  const data: RunData = {
    format: FORMAT,
    id: before.id,
    ...code,
    input,
    // With the new epoch, the same token yields new step keys. Repeated requests still find their replies under it.
    token: before.token ?? id,
    isOrdered: before.isOrdered,
    tags: before.tags,
    origin: { atMs },
    replacing,
    restart: {
      id,
      epoch: nextEpochOf(before),
      count: 0,
      journal,
      inbox,
      carried,
      ...own,
      ...keys,
      events: events.remembered(atMs),
    },
  };
  return checkSize('the input', JSON.stringify(values.pack(data, ['input'])), JOB_MAX_BYTES);
}

/** Returns the fields of a settlement that give the job to the sender of a signal, and clear its progress. */
export const replacementOf = (context: string | undefined): Pick<QueueClaim, 'options' | 'progress'> => ({
  options: JSON.stringify({ context }),
  progress: NO_PROGRESS,
});
