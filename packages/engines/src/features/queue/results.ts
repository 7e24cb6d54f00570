/**
 * Waits for the results of jobs. If a worker of the same coordinator runs the job, it passes the result to the caller
 * directly. Otherwise the store announces that jobs have finished. A store that makes no announcements is polled.
 * Callers that wait on the same queue share requests.
 *
 * An announcement can carry a small result. It may arrive late, when another job has reused the id. So it includes a
 * digest of the payload. The caller uses the announced result only if the job that it has read has the same digest.
 */
import { hashKey } from '@quorate/patterns/partitioning';
import type { Ending, StoredQueueJob } from '../../ports/queue-store.ts';
import { Coalescer } from '../../runtime/async/coalescer.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { PendingRequest } from '../../runtime/async/pending-request.ts';
import type { Context } from '../../runtime/context.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { errorFromDetails } from '../../runtime/errors/error-details.ts';
import type { Values } from '../../runtime/values/values.ts';
import { historyIn } from '../queue-jobs/new-jobs.ts';
import { Announcements, ReadPacer } from './announcements.ts';

/**
 * These limits space out the reads of `result()`, because a busy queue announces finished jobs constantly. After an
 * announcement, a caller delays its read by up to `GAP_MAX_MS`. An announcement that lists no jobs wakes all waiting
 * callers. The pause between two such wake-ups is `GAP_PER_CALLER_MS` for each caller.
 */
const GAP_MAX_MS = 10;
const GAP_PER_CALLER_MS = 0.25;
/**
 * While a test sandbox fast-forwards its clock, the polling interval is at least this fraction of the time that the
 * caller has waited so far. That delays no result, because a sandbox announces every finished job.
 */
const SKIPPING_FRACTION = 0.1;
/**
 * The shortest timeout for reading a job. It applies even if less of `waitMaxMs` is left, so that `result()` still
 * returns a result that is already stored.
 */
const READ_MIN_MS = 1000;
const READ_MAX_MS = 60_000;
/** The most jobs that a poll for results reads in one request. */
const PAGE_MAX = 100;
/**
 * Size limits for a job's payload and for its result. A poll omits both values if either exceeds `POLLED_MAX_BYTES`.
 * The completed jobs whose values were omitted are read again together, with the limit `BATCHED_MAX_BYTES`. A job that
 * exceeds this limit too is read in a request of its own.
 */
const POLLED_MAX_BYTES = 512;
const BATCHED_MAX_BYTES = 65_536;
/**
 * Raises the size limit of a poll that reads few jobs. The limit for each job is this size divided by the number of
 * jobs, but at least `POLLED_MAX_BYTES`.
 */
const POLL_MAX_BYTES = 4096;

/**
 * Hashes a payload, to match an announced result to its job. Returns undefined if the payload is too large for
 * `result()` polls to read.
 */
export const payloadDigestOf = (data: string): number | undefined =>
  data.length > POLL_MAX_BYTES ? undefined : hashKey(data);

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

/**
 * The part of a job that callers of `result()` need. The payload is left out, because thousands of jobs may be awaited.
 */
export interface Status
  extends Pick<StoredQueueJob, 'state'>,
    Partial<Pick<StoredQueueJob, 'result' | 'error' | 'options'>> {
  readonly payloadDigest?: number | undefined;
}

interface Waiter {
  readonly pacer: ReadPacer;
  /** How the job has finished, if a worker of this `Coordinator` has run it and reported that through `notify`. */
  status?: Status | undefined;
  /**
   * The latest result announced for the job's id. It is used only if its digest equals `payloadDigest`, the digest of
   * the payload that this waiter has read.
   */
  announced?: Exclude<Ending, string>;
  payloadDigest?: number | undefined;
  /** Stops waiting for the read that is in flight. */
  skipRead?: (status: 'unknown') => void;
}

const hasAnnouncedResult = ({ announced, payloadDigest }: Waiter): boolean =>
  announced !== undefined && announced.payloadDigest === payloadDigest;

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
  readonly #byQueue = new Map<string, Announcements>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  get hasWaiters(): boolean {
    return this.#byJob.size > 0;
  }

  /**
   * Wakes the callers that wait for job `id`, after a local worker has settled an attempt of it.
   *
   * @param status How the job has finished, if the worker knows that.
   */
  notify(id: string, status?: Status): void {
    for (const waiter of this.#byJob.get(id) ?? []) {
      waiter.status = status;
      waiter.pacer.wake();
    }
  }

  /**
   * Waits for a job to complete, and returns its stored result as JSON text. Rejects if the job is dead-lettered,
   * cancelled or missing, or after `waitMaxMs`.
   */
  async wait(request: ResultRequest): Promise<string | undefined> {
    const { queue, id, storedIds = [id], waitMaxMs, signal } = request;
    const job = `job ${id} of queue ${queue}`;
    const pacing = { signal, gapMaxMs: GAP_MAX_MS, skippingFraction: SKIPPING_FRACTION };
    using pacer = new ReadPacer(this.#context, this.#endingsOf(queue), pacing);
    const waiter: Waiter = { pacer };
    using _ = this.#register(storedIds, waiter);
    for (;;) {
      let status: Status | 'unknown' | undefined = waiter.status?.state === 'completed' ? waiter.status : undefined;
      for (const storedId of storedIds) status ??= await this.#read(request, storedId, waiter);
      status ??= waiter.status;
      if (status === undefined) throw new EngineError('refused', `${job} does not exist`, { reason: 'not-found' });
      if (status !== 'unknown') {
        if (status.state === 'completed') return status.result;
        if (status.state === 'cancelled') throw cancellation(queue, id);
        if (status.state === 'dead') throw failure(this.#context.values, job, status);
        waiter.payloadDigest = status.payloadDigest;
      }
      if (hasAnnouncedResult(waiter)) return waiter.announced!.result;
      const isSkipping = this.#context.sandbox?.isSkipping === true;
      const leftMs = isSkipping && request.isDefaultWait === true ? Infinity : waitMaxMs - pacer.waitedMs;
      if (leftMs <= 0) throw new EngineError('timed-out', `${job} has not finished within ${waitMaxMs} ms`);
      await pacer.pause(status !== 'unknown', leftMs);
      if (hasAnnouncedResult(waiter)) return waiter.announced!.result;
      if (waiter.status?.state !== 'completed') this.#context.shutdown.closing.throwIfAborted();
    }
  }

  #register(ids: readonly string[], waiter: Waiter): Disposable {
    for (const id of ids) this.#byJob.set(id, (this.#byJob.get(id) ?? new Set<Waiter>()).add(waiter));
    return {
      [Symbol.dispose]: () => {
        for (const id of ids)
          if (this.#byJob.get(id)!.delete(waiter) && this.#byJob.get(id)!.size === 0) this.#byJob.delete(id);
      },
    };
  }

  #endingsOf(queue: string): Announcements {
    const endings =
      this.#byQueue.get(queue) ??
      new Announcements(this.#context, {
        open: (signal) => this.#context.backend.queues?.endings?.(queue, signal),
        onNamed: (named) => {
          for (const ending of named)
            for (const waiter of this.#byJob.get(typeof ending === 'string' ? ending : ending.id) ?? []) {
              if (typeof ending !== 'string') waiter.announced = ending;
              if (hasAnnouncedResult(waiter)) waiter.skipRead?.('unknown');
              waiter.pacer.wake();
            }
        },
        gapPerListenerMs: GAP_PER_CALLER_MS,
        onUnused: () => this.#byQueue.delete(queue),
      });
    this.#byQueue.set(queue, endings);
    return endings;
  }

  /**
   * Reads the status of a job. Returns undefined if the job does not exist, and `unknown` during an outage or after
   * `waiter.skipRead()`.
   */
  #read(request: ResultRequest, id: string, waiter: Waiter): Promise<Status | 'unknown' | undefined> {
    const { queue, waitMaxMs, signal, read } = request;
    const { env, shutdown } = this.#context;
    return new Promise((resolve, reject) => {
      waiter.skipRead = resolve;
      signal?.throwIfAborted();
      this.#wanted.set(queue, (this.#wanted.get(queue) ?? new Set<string>()).add(id));
      const reading = this.#reads.join(queue, () => this.#readWanted(queue, read));
      // Stop waiting for this read when the `Coordinator` starts to close. If it is already closing, wait for the read.
      const closing = shutdown.closing.aborted ? undefined : shutdown.closing;
      new PendingRequest(
        env,
        { what: queue, timeoutMs: Math.min(READ_MAX_MS, Math.max(READ_MIN_MS, waitMaxMs - waiter.pacer.waitedMs)) },
        () => orAborted(orAborted(reading, closing), signal),
        (found) => resolve(found.get(id)),
        (error) => (signal?.aborted === true || !isTransient(error) ? reject(error) : resolve('unknown')),
      ).start();
    });
  }

  async #readWanted(queue: string, read: ResultRequest['read']): Promise<Map<string, Status>> {
    const ids = [...this.#wanted.get(queue)!];
    this.#wanted.delete(queue);
    const found = new Map<string, Status>();
    /**
     * Reads jobs into `found`. Returns the ids of the completed jobs whose payload or result exceeds `valueMaxBytes`.
     */
    const take = async (some: readonly string[], valueMaxBytes?: number): Promise<string[]> => {
      const abridged: string[] = [];
      for (const { id, state, data, result, error, options, isAbridged } of await read(some, valueMaxBytes)) {
        const payloadDigest = isAbridged === true || state === 'completed' ? undefined : payloadDigestOf(data);
        if (isAbridged === true && state === 'completed') abridged.push(id);
        else found.set(id, { state, result, error, options: state === 'dead' ? options : undefined, payloadDigest });
      }
      return abridged;
    };
    for (let start = 0; start < ids.length; start += PAGE_MAX) {
      const page = ids.slice(start, start + PAGE_MAX);
      let left = await take(page, Math.max(POLLED_MAX_BYTES, Math.floor(POLL_MAX_BYTES / ids.length)));
      if (left.length > 1) left = await take(left, BATCHED_MAX_BYTES);
      for (const id of left) await take([id]);
    }
    return found;
  }
}
