/**
 * Waits for the results of jobs. A worker of the same coordinator wakes the caller as soon as a job has ended. Other
 * jobs are polled, and all callers that wait on one queue share their requests.
 */
import type { StoredQueueJob } from '../../ports/queue-store.ts';
import { Coalescer } from '../../runtime/async/coalescer.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** The polling interval is this fraction of the time waited so far, within the following bounds. */
const POLL_FRACTION = 0.1;
const POLL_MIN_MS = 10;
const POLL_MAX_MS = 500;
/** A read may take this long even if `waitMaxMs` ends sooner, so that a result that exists is always returned. */
const READ_MIN_MS = 1000;
const READ_MAX_MS = 60_000;
/** The number of jobs per request. Each may have a large payload. */
const PAGE_MAX = 100;

export interface ResultRequest {
  readonly queue: string;
  readonly id: string;
  readonly waitMaxMs: number;
  readonly signal: AbortSignal | undefined;
  readonly read: (ids: readonly string[]) => Promise<readonly StoredQueueJob[]>;
}

/** What the callers need of a job. The payload is left out, because thousands of jobs may be awaited. */
type Status = Pick<StoredQueueJob, 'state' | 'result' | 'error'>;

export const cancellation = (queue: string, id: string): EngineError =>
  new EngineError('refused', `job ${id} of queue ${queue} was cancelled`, { reason: 'job-cancelled' });

export class Results {
  readonly #context: Context<unknown>;
  readonly #reads = new Coalescer<Map<string, Status>>();
  /** The ids for the next read of each queue. */
  readonly #wanted = new Map<string, Set<string>>();
  /** Ends the pause of the callers that wait for a job, by its id. */
  readonly #wakers = new Map<string, Set<AbortController>>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Reports that an attempt of the job has been settled. */
  notify(id: string): void {
    if (this.#wakers.size > 0) for (const waker of this.#wakers.get(id) ?? []) waker.abort();
  }

  /** Returns the result as JSON text. */
  async wait(request: ResultRequest): Promise<string | undefined> {
    const { env, shutdown } = this.#context;
    const { queue, id, waitMaxMs, signal } = request;
    const startedAt = env.clock.monotonic();
    const waitedMs = (): number => env.clock.monotonic() - startedAt;
    const job = `job ${id} of queue ${queue}`;
    for (;;) {
      // Registered before the read, which may miss a completion that happens meanwhile.
      using waker = this.#register(id);
      const status = await this.#read(request, waitMaxMs - waitedMs());
      if (status === undefined) throw new EngineError('refused', `${job} does not exist`, { reason: 'not-found' });
      if (status !== 'unknown') {
        if (status.state === 'completed') return status.result;
        if (status.state === 'cancelled') throw cancellation(queue, id);
        if (status.state === 'dead')
          throw new EngineError('refused', `${job} has failed: ${status.error}`, { reason: 'job-failed' });
      }
      const leftMs = waitMaxMs - waitedMs();
      if (leftMs <= 0) throw new EngineError('timed-out', `${job} has not finished within ${waitMaxMs} ms`);
      const pollMs = Math.min(POLL_MAX_MS, Math.max(POLL_MIN_MS, POLL_FRACTION * waitedMs()));
      await sleepUnlessAborted(env, Math.min(Math.ceil(leftMs), pollMs), waker.signal, signal, shutdown.closing);
      shutdown.closing.throwIfAborted();
    }
  }

  #register(id: string): Disposable & { readonly signal: AbortSignal } {
    const waker = new AbortController();
    const wakers = this.#wakers.get(id) ?? new Set();
    this.#wakers.set(id, wakers.add(waker));
    return {
      signal: waker.signal,
      [Symbol.dispose]: () => {
        wakers.delete(waker);
        if (wakers.size === 0) this.#wakers.delete(id);
      },
    };
  }

  /** Returns `unknown` during an outage. */
  async #read({ queue, id, signal, read }: ResultRequest, leftMs: number): Promise<Status | 'unknown' | undefined> {
    signal?.throwIfAborted();
    this.#wanted.set(queue, (this.#wanted.get(queue) ?? new Set<string>()).add(id));
    const found = this.#reads.join(queue, () => this.#readWanted(queue, read));
    // `close()` ends the wait. A call that is made after it still gets one read.
    const closing = this.#context.shutdown.closing.aborted ? undefined : this.#context.shutdown.closing;
    const timeoutMs = Math.min(READ_MAX_MS, Math.max(READ_MIN_MS, leftMs));
    try {
      return (
        await withTimeout(this.#context.env, timeoutMs, queue, () => orAborted(orAborted(found, closing), signal))
      ).get(id);
    } catch (error) {
      if (signal?.aborted === true || !isTransient(error)) throw error;
      return 'unknown';
    }
  }

  async #readWanted(queue: string, read: ResultRequest['read']): Promise<Map<string, Status>> {
    const ids = [...this.#wanted.get(queue)!];
    this.#wanted.delete(queue);
    const found = new Map<string, Status>();
    for (let start = 0; start < ids.length; start += PAGE_MAX)
      for (const { id, state, result, error } of await read(ids.slice(start, start + PAGE_MAX)))
        found.set(id, { state, result, error });
    return found;
  }
}
