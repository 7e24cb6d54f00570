/**
 * Delivers a signal with `startWith`, and starts a run if none is active. Each request may be repeated, and may race
 * with other senders or with the end of the run. So each pass of the loop reads the run's job again.
 */

import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { CALLER } from '../../../runtime/handlers/caller.ts';
import { randomId } from '../../../runtime/random-id.ts';
import type { RunLimits } from '../definition/limits.ts';
import { carriedDigests, isKeyed, wasReceived } from './format/generations.ts';
import { isFinished, stateOf } from './format/outcome.ts';
import {
  ANY_VERSION,
  jobIdOf,
  messageKey,
  type Origin,
  payloadOf,
  REQUESTED_AT,
  runJob,
  type Signal,
  STORE_LIMITS,
} from './format/run.ts';
import { isMarked, markRun, unmarkRun } from './held-runs.ts';
import type { PostResult } from './inbox-writer.ts';
import { copyFor, countRelays, isPassedOnAmong, leaveBehind, nextRunText, type RunCode } from './next-run.ts';
import type { RunStore } from './run-store.ts';

/**
 * The delay of a run that a `startWith` signal creates. It keeps the run from beginning before the signal is in its
 * inbox. Storing the signal ends the delay early, so the full delay passes only if the sender crashes.
 */
const HELD_MS = 10_000;

export interface StartingSignal {
  readonly id: string;
  readonly signal: Signal;
  /**
   * The run's limits, which determine whether its inbox is too full for the signal. If undefined, the limits that the
   * run was started with apply.
   */
  readonly limits: RunLimits | undefined;
  /** Reads the run's job. */
  job(): Promise<StoredQueueJob | undefined>;
  code(): RunCode | Promise<RunCode>;
}

/**
 * Delivers a signal that the inbox has refused as `ended`, by starting a run or replacing the finished one. Behind a
 * failed run, the signal waits instead. Returns `ended` only if the id belongs to a child run, which is never replaced.
 */
export async function signalOrStart(store: RunStore, sending: StartingSignal): Promise<PostResult> {
  const { id, signal, limits } = sending;
  const jobId = jobIdOf(store.workflow, id);
  for (;;) {
    let job = await sending.job();
    const isUrgent = job === undefined && (await start(store, sending));
    if (job !== undefined && payloadOf(job).parent !== undefined) return 'ended';
    if (job === undefined || !isFinished(job)) {
      const posted = await store.signal(jobId, signal, limits, { isUrgent });
      if (posted !== 'ended') return posted;
      if (job === undefined) continue;
      // The run's function has ended, but its job has not finished yet. Store the signal with `isLate`, which marks it
      // for the next run. The worker must read the signal before it can finish the job, and then starts that run.
      const late = await store.signal(jobId, { ...signal, isLate: true }, limits, { isLate: true });
      if (late === 'full') return late;
      job = await sending.job();
      if (job === undefined || late === 'ended') continue;
      if (!isFinished(job)) return late;
    }
    const held = stateOf(job) === 'failed' ? await waitBehind(store, job, sending) : 'expired';
    if (held === 'expired' && (await replace(store, job, signal, sending.code))) return 'stored';
    if (held === 'stored' || held === 'full') return held;
  }
}

/**
 * Stores a signal in the inbox of a failed run. Returns `expired` instead if retention is deleting that run, and
 * `changed` if the caller must look at the run again.
 */
async function waitBehind(
  store: RunStore,
  job: StoredQueueJob,
  sending: StartingSignal,
): Promise<'stored' | 'full' | 'expired' | 'changed'> {
  const { signal, limits } = sending;
  const run = store.view(job);
  const isRepeat = isKeyed(signal) && (await store.firstSignals.find(job.id, signal)) !== undefined;
  if (isRepeat && !(await run.finalSignals()).unread.some(({ start }) => start !== undefined)) return 'stored';
  if (!(await markRun(store, job.id, run.data, 'held'))) return 'expired';
  const posted = isRepeat || (await store.signal(job.id, { ...signal, isLate: true }, limits, { isLate: true }));
  if (posted === 'full') return posted;
  const now = await sending.job();
  if (now?.data === job.data && posted !== 'ended') return 'stored';
  await unmarkRun(store, job);
  // An unfinished run reads its whole inbox before it ends, and then passes the signal on.
  return now !== undefined && !isFinished(now) && posted !== 'ended' ? 'stored' : 'changed';
}

/**
 * Replaces a failed run with the next run, if signals with `startWith` are waiting for it. Returns whether it has.
 *
 * @param origin The origin of the next run. Default: that of the first waiting signal.
 */
export async function giveUpFailedRun(store: RunStore, jobId: string, origin?: Origin): Promise<boolean> {
  const job = await store.job(jobId);
  if (job === undefined || stateOf(job) !== 'failed' || !store.isSeen(job) || !(await isMarked(store, job)))
    return false;
  return (
    payloadOf(job).parent === undefined && replace(store, job, undefined, () => ({ version: ANY_VERSION }), origin)
  );
}

async function start(store: RunStore, { id, signal, code }: StartingSignal): Promise<boolean> {
  const { input, context, tags, origin } = signal.start!;
  const options = {
    tags,
    delayMs: HELD_MS,
    [CALLER]: { context },
    [REQUESTED_AT]: signal.isTransactional ? signal.atMs : undefined,
  };
  const [started] = await store.starts.add([
    runJob(store.context, store.workflow, { id, ...(await code()), input, origin }, options),
  ]);
  return started!.isNew;
}

/**
 * Replaces a finished run with a new run that receives `signal`. Returns true if it has done so, or if `signal` is a
 * repeat and needs no new run.
 *
 * Without `signal`, the new run is for the signals that are waiting in the inbox.
 *
 * Returns false if the run has changed meanwhile, for example because another sender has replaced it. This call may
 * already have posted signals to the inbox for the new run. Readers of the inbox ignore them in that case.
 */
async function replace(
  store: RunStore,
  job: StoredQueueJob,
  signal: Signal | undefined,
  code: StartingSignal['code'],
  origin?: Origin,
): Promise<boolean> {
  const run = store.view(job);
  const { data } = run;
  const { journal, inbox, received, unread, events } = await run.finalSignals();
  if ((await store.payload(job.id)) !== job.data) return false;
  const known = [...received, ...unread];
  const isNew =
    signal !== undefined &&
    !wasReceived(data, signal) &&
    !known.some((each) => messageKey(each) === messageKey(signal));
  const added = isNew ? [signal] : [];
  const waiting = unread.filter(({ start, isLate }) => start !== undefined && (isLate || signal === undefined));
  const [first] = [...waiting, ...added];
  if (first === undefined) return signal !== undefined;
  const isPassedOn = isPassedOnAmong([...known, ...added]);
  const carried = [...unread.filter(isPassedOn), ...added];
  const left = unread.filter((each) => !isPassedOn(each));
  const ended = [...received, ...left];
  const restartId = randomId(store.context.env);
  const next = {
    id: restartId,
    journal,
    inbox,
    carried: carriedDigests(carried),
    code: await code(),
    first: origin === undefined ? first : { ...first, start: { ...first.start!, origin } },
    ended,
    events,
    replacing: { context: first.start!.context },
  };
  const text = nextRunText(store.context, data, {
    ...next,
    relaysPending: await countRelays(store, job.id, data, ended),
  });
  const copies = carried.map((each) => store.signal(job.id, copyFor(restartId, each), STORE_LIMITS, { isLate: true }));
  const results = await Promise.all(copies);
  if (results.includes('full'))
    throw new EngineError('refused', `the inbox of run ${data.id} is full: delete the run`, { reason: 'too-large' });
  if (results.includes('ended')) return false;
  await leaveBehind(store, data, left);
  if (!(await store.reopen({ id: job.id, before: job.data, data: text, version: next.code.version }))) return false;
  store.starts.count([job], false);
  await unmarkRun(store, job);
  return true;
}
