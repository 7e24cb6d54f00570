/**
 * Delivers the signals that were sent in a transaction. A write to the inbox would lock the run until the commit, so
 * such a signal is first a job of the workflow's signal queue, with the run's job id as its key. The SQL
 * functions use the same queue and key, also to start a run, so that a signal cannot overtake the start.
 */
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { WhenUsedOptions } from '../../../runtime/identity.ts';
import type { RunLimits } from '../definition/limits.ts';
import { checkRepeatedSignal } from './first-signals.ts';
import { isKeyed, withFingerprint } from './format/generations.ts';
import { isFinished, stateOf } from './format/outcome.ts';
import { jobIdOf, type Signal, STORE_LIMITS } from './format/run.ts';
import type { Behind } from './inbox-writer.ts';
import type { RelayedSignal, RunStore } from './run-store.ts';
import { type StartingSignal, signalOrStart } from './start-with.ts';

/** The most signals that one request reads. It is small, because each signal may have 512 KiB. */
const SIGNALS_PER_READ = 16;

/**
 * Returns the inbox message for a signal that was sent in a transaction. The signal's `atMs` is only an estimate,
 * because the sender could not wait to read the server's clock. So `atMs` is clamped to within 1 ms of `addedAtMs`, the
 * server's time for the signal's job. That margin preserves the order of signals sent at the same moment.
 */
function relayed(signal: Signal, addedAtMs: number): Signal {
  const atMs = Math.min(Math.max(signal.atMs, addedAtMs - 1), addedAtMs + 1);
  return withFingerprint({ ...signal, atMs, isTransactional: true });
}

/** The payload of a job from `quorate_start_run()`. */
export interface RelayedStart extends WhenUsedOptions {
  readonly id: string;
  readonly start: { readonly input?: unknown };
}

/**
 * Delivers the signal in the signal queue's job `relayId` to its run's inbox. Throws if the run cannot receive the
 * signal, unless the sender set `ifRunning` and the run has ended or does not exist.
 */
export async function relay(
  store: RunStore,
  relayId: string,
  data: RelayedSignal,
  limits: RunLimits,
  code: StartingSignal['code'],
): Promise<void> {
  const { id, message, whenUsed, ifRunning } = data;
  const jobId = jobIdOf(store.workflow, id);
  const addedAtMs = await store.relayAddedAtMs(relayId);
  if (addedAtMs === undefined) return;
  const signal = relayed(message, addedAtMs);
  let result = await store.signal(jobId, signal, limits);
  if (result === 'ended' && signal.start !== undefined)
    result = await signalOrStart(store, { id, signal, limits, code, job: () => store.job(jobId) });
  const isStored = result === 'stored' || result === 'stuck';
  const compares = isKeyed(signal) && whenUsed !== 'ignore';
  const first = compares || !isStored ? await store.firstSignals.find(jobId, signal) : undefined;
  if (compares) checkRepeatedSignal(store.workflow, id, signal, first?.fingerprint());
  if (isStored || first !== undefined || (ifRunning && result === 'ended')) return;
  throw signalRefusal(store.workflow, id, result === 'full' ? result : await store.job(jobId));
}

/**
 * Returns the error for a signal that a run cannot receive.
 *
 * @param run `full` if the run is at its limit of signals. Otherwise its job, if it has one.
 */
export function signalRefusal(workflow: string, id: string, run: StoredQueueJob | 'full' | undefined): EngineError {
  const subject = `run ${id} of workflow ${workflow}`;
  if (run === undefined) return new EngineError('refused', `${subject} does not exist`, { reason: 'not-found' });
  if (run === 'full') {
    const text = `${subject} cannot be sent more signals, which may use half of its entriesMax and sizeMaxBytes: raise these limits, or start a new run`;
    return new EngineError('refused', text, { reason: 'too-large' });
  }
  const why = isFinished(run) ? `it is ${stateOf(run)}` : 'its function has ended';
  return new EngineError('refused', `${subject} cannot receive a signal, because ${why}`, { reason: 'run-finished' });
}

/**
 * Delivers the committed signals of one run that were sent by `untilMs`, without waiting for their jobs to be claimed.
 *
 * @param isKnown Whether a signal needs no delivery, for example because the inbox already has it.
 */
export async function relayCommitted(
  store: RunStore,
  jobId: string,
  limits: RunLimits,
  untilMs: number,
  isKnown: (signal: Signal) => boolean,
): Promise<void> {
  const { port, signalQueue, context } = store;
  const ids = await store.request(() => port.jobsOfKey!(signalQueue.name, jobId, limits.entriesMax));
  for (let start = 0; start < ids.length; start += SIGNALS_PER_READ) {
    const some = ids.slice(start, start + SIGNALS_PER_READ);
    const jobs = await store.request(() => port.get(signalQueue.name, some));
    const signals = jobs
      .toSorted((a, b) => some.indexOf(a.id) - some.indexOf(b.id))
      .flatMap((job) => {
        const message = (context.values.decode(job.data) as Partial<RelayedSignal> | null)?.message;
        return message === undefined ? [] : relayed(message, job.addedAtMs);
      })
      .filter(({ atMs }) => atMs <= untilMs);
    if (signals.length === 0 && jobs.length > 0) return;
    await Promise.all(signals.filter((each) => !isKnown(each)).map((each) => store.signal(jobId, each, limits)));
  }
}

/**
 * Returns the `behind` option of `RunStore.signal()`, or undefined if `signal` has no `dedupeKey`. A transaction may
 * have committed a signal with the same `dedupeKey` that is still in the signal queue. The first signal with a key
 * wins, so the option makes the committed signal reach the inbox before this one.
 */
export function committedTwinsOf(store: RunStore, jobId: string, signal: Signal): Behind {
  const relay = () => relayCommitted(store, jobId, STORE_LIMITS, Infinity, ({ id }) => id !== signal.id);
  return isKeyed(signal) ? { queue: store.signalQueue.name, relay } : undefined;
}
