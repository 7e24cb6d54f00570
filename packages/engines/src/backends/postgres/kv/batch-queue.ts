import { KvError } from '@quorate/cluster/kv';
import { Batcher, nextMicrotask } from '@quorate/env/async';

const QUEUED_MAX = 65_536;

export interface BatchOptions<Request, Result> {
  readonly concurrentMax: number;
  /** Returns the fraction of a batch that `request` fills. A request with a weight above 1 is sent alone. */
  weight(request: Request): number;
  /** Returns a result or an error for each request. */
  run(requests: readonly Request[]): Promise<readonly (Result | KvError)[]>;
  /** The outcome of a request that is aborted after it has been sent. */
  readonly outcomeInFlight: KvError['outcome'];
}

/**
 * Sends concurrent requests in batches. `add` rejects with a `KvError` if its request fails or is aborted, or if
 * `QUEUED_MAX` requests are already waiting.
 */
export class BatchQueue<Request, Result> {
  readonly #options: BatchOptions<Request, Result>;
  readonly #batcher: Batcher<Request, Result | KvError>;

  constructor(options: BatchOptions<Request, Result>) {
    this.#options = options;
    this.#batcher = new Batcher({
      concurrentMax: options.concurrentMax,
      sizeMax: 1,
      defer: nextMicrotask,
      send: options.run,
      abortError: (cause, wasSent) =>
        new KvError('aborted', 'the call was aborted', {
          outcome: wasSent ? options.outcomeInFlight : 'not-applied',
          cause,
        }),
    });
  }

  async add(request: Request, signal: AbortSignal | undefined): Promise<Result> {
    if (this.#batcher.queued >= QUEUED_MAX)
      throw new KvError('unavailable', `${QUEUED_MAX} requests are already waiting for PostgreSQL`, {
        retryable: true,
      });
    const result = await this.#batcher.add(request, this.#options.weight(request), signal);
    if (result instanceof KvError) throw result;
    return result;
  }
}
