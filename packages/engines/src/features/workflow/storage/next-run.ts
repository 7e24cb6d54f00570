/**
 * Builds the run that a `startWith` signal begins when an earlier run with the same id has ended. The new run is the
 * next generation of the same job, so that the replacement is atomic. See
 * docs/internals/workflows.md#restarts-and-redrives.
 */
import type { QueueClaim } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { CALLER, NO_CALLER } from '../../../runtime/handlers/caller.ts';
import { checkSize } from '../../../runtime/values/size.ts';
import { StoredActions } from '../../queue/producer/stored-actions.ts';
import { VALUE_MAX_BYTES as JOB_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import type { EventMarks } from './events/marks.ts';
import { generationOf, nextEpochOf, remembered } from './format/generations.ts';
import { jobIdOf, messageKey, NO_PROGRESS, type Restart, type RunData, type Signal } from './format/run.ts';
import { FORMAT } from './format/versions.ts';
import type { RunStore } from './run-store.ts';

const RELAYS_MAX = 100_000;

/** The workflow version and the limits that a new run is started with. */
export type RunCode = Pick<RunData, 'version' | 'limits'>;

/** Whether a run has received a signal that was sent with `startWith`, or that an earlier run has passed on to it. */
export const hasReceivedStart = ({ restart }: Pick<RunData, 'restart'>, received: readonly Signal[]): boolean =>
  restart?.hasReceivedStart === true ||
  received.some(({ start, carriedBy }) => start !== undefined || (carriedBy !== undefined && restart?.count === 0));

/**
 * Returns a test for the unreceived signals that the next run gets: those whose name was sent with `startWith`.
 *
 * @param signals All signals of the run that ends.
 */
export function isPassedOnAmong(signals: Iterable<Signal>): (signal: Signal) => boolean {
  const names = new Set(Iterator.from(signals).flatMap(({ name, start }) => (start === undefined ? [] : [name])));
  // An operator's signal for one particular `receive` call cannot be received by another run.
  return ({ name, wait }) => names.has(name) && wait === undefined;
}

/** Keeps the unreceived signals that the next run does not get, as dead letters. It can be repeated. */
export async function leaveBehind(store: RunStore, run: RunData, signals: readonly Signal[]): Promise<void> {
  const stored = new StoredActions(store.context, store.queue);
  const jobId = jobIdOf(store.workflow, run.id);
  for (const signal of signals) {
    const id = (): string => fingerprintOf([jobId, generationOf(run), messageKey(signal)]).slice(0, 32);
    const action = { signal: run.id, name: signal.name, value: signal.value };
    await stored.add(action, { event: undefined, onBehalf: { [CALLER]: NO_CALLER }, id }, jobId);
  }
}

/**
 * Counts the run's unfinished jobs in the signal queue, which holds the signals sent in transactions. Returns 0 if the
 * run has received no such signal.
 *
 * A signal can be relayed to the inbox while its job is still in the queue. That job later delivers the signal a second
 * time. So the next generation must remember at least this many signals, to ignore the repeats.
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

/** Copies a signal for the run's next generation. `restartId` identifies the restart that begins that generation. */
export const copyFor = (restartId: string, { isLate: _isLate, ...signal }: Signal): Signal => ({
  ...signal,
  carriedBy: restartId,
});

export interface Succession extends Pick<Restart, 'id' | 'journal' | 'inbox' | 'carried'> {
  readonly code: RunCode;
  /** The `startWith` signal whose `start.input` becomes the input of the next run. */
  readonly first: Signal;
  /** The signals that belong to the earlier run. The next run does not get them, and ignores repeats of them. */
  readonly ended: readonly Signal[];
  readonly relaysPending: number;
  /**
   * The stream events that the earlier run has received. The next run sees all events since `first` was sent, which can
   * include some of these. It must not receive them again.
   */
  readonly events: EventMarks;
  readonly replacing?: RunData['replacing'];
}

/**
 * Returns the payload of the next run. That run keeps the key and the tags of the earlier run, because the store has
 * already indexed the job by them.
 */
export function nextRunText(
  { values, serverClock, warnings }: Context<unknown>,
  before: RunData,
  succession: Succession,
): string {
  const { id, journal, inbox, carried, code, first, ended, relaysPending, events, replacing } = succession;
  const { input, tags = [], origin = { atMs: Math.min(first.atMs, Math.floor(serverClock.now())) } } = first.start!;
  if (tags.some((tag) => !before.tags?.includes(tag))) {
    const message = `run ${before.id} replaces an earlier run, so it keeps that run's tags instead of those that were sent with startWith`;
    warnings.once('QUORATE_WORKFLOW', message, { key: 'tags of startWith' });
  }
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
    // Keep the earlier run's token. The storage key of a reply derives from the token, and a repeated `request()` must
    // find its earlier reply. Steps still get new idempotency keys, because `restart.epoch` changes.
    token: before.token ?? id,
    eventsOnce: true,
    isOrdered: before.isOrdered,
    tags: before.tags,
    origin,
    firstOrigin: before.firstOrigin ?? (before.origin?.event && before.origin),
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
      events: events.remembered(origin.atMs),
    },
  };
  return checkSize('the input', JSON.stringify(values.pack(data, ['input'])), JOB_MAX_BYTES);
}

/**
 * Returns the settlement fields for a run that a `startWith` signal replaces. They clear the job's progress, and store
 * `context` in the job's options.
 *
 * @param context The encoded `context` option of the signal's sender.
 */
export const replacementOf = (context: string | undefined): Pick<QueueClaim, 'options' | 'progress'> => ({
  options: JSON.stringify({ context }),
  progress: NO_PROGRESS,
});
