/**
 * Waits for the results of jobs. A worker of the same coordinator hands a result over directly. For other jobs, the
 * store announces when some have finished, or is polled if it cannot. Callers that wait on one queue share requests.
 */
import type { StoredQueueJob } from '../../ports/queue-store.ts';
import { Coalescer } from '../../runtime/async/coalescer.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import { followWakeups } from '../../runtime/async/wakeups.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { errorFromDetails } from '../../runtime/errors/error-details.ts';
import type { Values } from '../../runtime/values/values.ts';
import { historyIn } from './new-jobs.ts';

/** The polling interval is this fraction of the time waited so far, within the following bounds. */
const POLL_FRACTION = 0.1;
const POLL_MIN_MS = 10;
const POLL_MAX_MS = 500;
/** A shorter wait is cheaper to poll than to subscribe for. */
const LISTEN_AFTER_MS = 50;
/** Announcements are hints that can be lost, so polling continues, this many times slower. */
const LISTENING_SLOWDOWN = 10;
const LISTENING_POLL_MIN_MS = 1000;
/** A busy queue announces all the time. So reads are this far apart for each caller, up to `POLL_MAX_MS`. */
const ANNOUNCED_GAP_MS = 0.1;
/** A read may take this long even if `waitMaxMs` ends sooner, so that a result that exists is always returned. */
const READ_MIN_MS = 1000;
const READ_MAX_MS = 60_000;
/** The number of jobs per request. */
const PAGE_MAX = 100;
/**
 * Larger values are read only once their job has completed. A job with a value beyond the second size is read alone.
 */
const POLLED_MAX_BYTES = 512;
const BATCHED_MAX_BYTES = 65_536;

export interface ResultRequest {
  readonly queue: string;
  readonly id: string;
  /** The ids under which the job may be stored. Default: `id`. */
  readonly storedIds?: readonly string[];
  readonly waitMaxMs: number;
  /** Whether the caller has not set `waitMaxMs`. */
  readonly isDefaultWait?: boolean;
  readonly signal: AbortSignal | undefined;
  readonly read: (ids: readonly string[], valueMaxBytes?: number) => Promise<readonly StoredQueueJob[]>;
}

/** What the callers need of a job. The payload is left out, because thousands of jobs may be awaited. */
export type Status = Pick<StoredQueueJob, 'state'> & Partial<Pick<StoredQueueJob, 'result' | 'error' | 'options'>>;

interface Waiter {
  /** Aborting it ends the current pause. */
  waker: AbortController;
  /** Set by a worker of this coordinator. */
  status?: Status | undefined;
}

/** The callers that wait on one queue. */
interface Audience {
  readonly waiters: Set<Waiter>;
  /** Set once they have subscribed to the store's announcements. */
  subscription?: AbortController;
  isListening: boolean;
  isWaking: boolean;
}

export const cancellation = (queue: string, id: string): EngineError =>
  new EngineError('refused', `job ${id} of queue ${queue} was cancelled`, { reason: 'job-cancelled' });

function failure(values: Values, job: string, { error, options }: Status): EngineError {
  const details = historyIn(values, options).errors?.at(-1)?.error;
  const cause = details && errorFromDetails(details);
  const message = `${job} has failed: ${values.inspectText(error)}`;
  return new EngineError('refused', message, { reason: 'job-failed', ...(cause && { cause }) });
}

export class Results {
  readonly #context: Context<unknown>;
  readonly #reads = new Coalescer<Map<string, Status>>();
  /** The ids for the next read of each queue. */
  readonly #wanted = new Map<string, Set<string>>();
  readonly #byJob = new Map<string, Set<Waiter>>();
  readonly #byQueue = new Map<string, Audience>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Reports that an attempt of the job has been settled, and how the job has finished if that is known. */
  notify(id: string, status?: Status): void {
    if (this.#byJob.size === 0) return;
    for (const waiter of this.#byJob.get(id) ?? []) {
      waiter.status = status;
      waiter.waker.abort();
    }
  }

  /** Returns the result as JSON text. */
  async wait(request: ResultRequest): Promise<string | undefined> {
    const { env, shutdown } = this.#context;
    const { queue, id, storedIds = [id], waitMaxMs, signal } = request;
    const startedAt = env.clock.monotonic();
    const waitedMs = (): number => env.clock.monotonic() - startedAt;
    const job = `job ${id} of queue ${queue}`;
    const waiter: Waiter = { waker: new AbortController() };
    using _ = this.#register(queue, storedIds, waiter);
    for (;;) {
      // Renewed before the read, which may miss a completion that happens meanwhile.
      if (waiter.waker.signal.aborted) waiter.waker = new AbortController();
      let status: Status | 'unknown' | undefined = waiter.status?.state === 'completed' ? waiter.status : undefined;
      for (const storedId of storedIds) status ??= await this.#read(request, storedId, waitMaxMs - waitedMs());
      status ??= waiter.status;
      if (status === undefined) throw new EngineError('refused', `${job} does not exist`, { reason: 'not-found' });
      if (status !== 'unknown') {
        if (status.state === 'completed') return status.result;
        if (status.state === 'cancelled') throw cancellation(queue, id);
        if (status.state === 'dead') throw failure(this.#context.values, job, status);
      }
      const isSkipping = this.#context.sandbox?.isSkipping === true;
      const leftMs = isSkipping && request.isDefaultWait === true ? Infinity : waitMaxMs - waitedMs();
      if (leftMs <= 0) throw new EngineError('timed-out', `${job} has not finished within ${waitMaxMs} ms`);
      let pollMs = Math.min(POLL_MAX_MS, Math.max(POLL_MIN_MS, POLL_FRACTION * waitedMs()));
      if (waitedMs() >= LISTEN_AFTER_MS && this.#listen(queue) && status !== 'unknown')
        pollMs = Math.max(LISTENING_POLL_MIN_MS, LISTENING_SLOWDOWN * pollMs);
      // A sandbox loses no announcement, and may be skipping months.
      if (isSkipping) pollMs = Math.max(pollMs, POLL_FRACTION * waitedMs());
      await sleepUnlessAborted(env, Math.min(Math.ceil(leftMs), pollMs), waiter.waker.signal, signal, shutdown.closing);
      if (waiter.status?.state !== 'completed') shutdown.closing.throwIfAborted();
    }
  }

  #register(queue: string, ids: readonly string[], waiter: Waiter): Disposable {
    const audience = this.#byQueue.get(queue) ?? { waiters: new Set(), isListening: false, isWaking: false };
    this.#byQueue.set(queue, audience);
    audience.waiters.add(waiter);
    for (const id of ids) this.#byJob.set(id, (this.#byJob.get(id) ?? new Set<Waiter>()).add(waiter));
    return {
      [Symbol.dispose]: () => {
        for (const id of ids)
          if (this.#byJob.get(id)!.delete(waiter) && this.#byJob.get(id)!.size === 0) this.#byJob.delete(id);
        audience.waiters.delete(waiter);
        if (audience.waiters.size > 0) return;
        audience.subscription?.abort();
        this.#byQueue.delete(queue);
      },
    };
  }

  /** Subscribes for as long as a caller waits on the queue. Returns whether announcements arrive. */
  #listen(queue: string): boolean {
    const { env, backend } = this.#context;
    const audience = this.#byQueue.get(queue)!;
    if (audience.subscription !== undefined) return audience.isListening;
    audience.subscription = new AbortController();
    const { signal } = audience.subscription;
    const open = (): AsyncIterable<void> | undefined => {
      audience.isListening = false;
      return backend.queues?.endings?.(queue, signal);
    };
    void followWakeups(env, {
      open,
      onWakeup: () => void this.#wakeAll(audience, signal),
      retryMs: LISTENING_POLL_MIN_MS,
      signal,
    });
    return false;
  }

  /** Wakes the callers after a short gap, in which further announcements are merged. */
  async #wakeAll(audience: Audience, signal: AbortSignal): Promise<void> {
    audience.isListening = true;
    if (audience.isWaking) return;
    audience.isWaking = true;
    const gapMs = Math.min(POLL_MAX_MS, POLL_MIN_MS + ANNOUNCED_GAP_MS * audience.waiters.size);
    await sleepUnlessAborted(this.#context.env, gapMs, signal);
    audience.isWaking = false;
    for (const { waker } of audience.waiters) waker.abort();
  }

  /** Returns `unknown` during an outage. */
  async #read(
    { queue, signal, read }: ResultRequest,
    id: string,
    leftMs: number,
  ): Promise<Status | 'unknown' | undefined> {
    signal?.throwIfAborted();
    this.#wanted.set(queue, (this.#wanted.get(queue) ?? new Set<string>()).add(id));
    const reading = this.#reads.join(queue, () => this.#readWanted(queue, read));
    // `close()` ends the wait. A call that is made after it still gets one read.
    const closing = this.#context.shutdown.closing.aborted ? undefined : this.#context.shutdown.closing;
    const timeoutMs = Math.min(READ_MAX_MS, Math.max(READ_MIN_MS, leftMs));
    try {
      const found = await withTimeout(this.#context.env, timeoutMs, queue, () =>
        orAborted(orAborted(reading, closing), signal),
      );
      return found.get(id);
    } catch (error) {
      if (signal?.aborted === true || !isTransient(error)) throw error;
      return 'unknown';
    }
  }

  async #readWanted(queue: string, read: ResultRequest['read']): Promise<Map<string, Status>> {
    const ids = [...this.#wanted.get(queue)!];
    this.#wanted.delete(queue);
    const found = new Map<string, Status>();
    /** Returns the jobs whose results were left out. */
    const take = async (some: readonly string[], valueMaxBytes?: number): Promise<string[]> => {
      const abridged: string[] = [];
      for (const { id, state, result, error, options, isAbridged } of await read(some, valueMaxBytes)) {
        if (isAbridged === true && state === 'completed') abridged.push(id);
        else found.set(id, { state, result, error, options: state === 'dead' ? options : undefined });
      }
      return abridged;
    };
    for (let start = 0; start < ids.length; start += PAGE_MAX) {
      let left = await take(ids.slice(start, start + PAGE_MAX), POLLED_MAX_BYTES);
      if (left.length > 1) left = await take(left, BATCHED_MAX_BYTES);
      for (const id of left) await take([id]);
    }
    return found;
  }
}
