import { KvError } from '@quorate/cluster/kv';
import { offAbort, onAbort } from '@quorate/patterns/base';

const QUEUED_MAX = 65_536;

export interface BatchOptions<Request, Result> {
  readonly concurrentMax: number;
  /** A batch takes requests until their weights reach 1. */
  weight(request: Request): number;
  /** Returns a result or an error for each request. */
  run(requests: readonly Request[]): Promise<readonly (Result | KvError)[]>;
  /** The outcome of a request that is aborted after it has been sent. */
  readonly outcomeInFlight: KvError['outcome'];
}

interface Queued<Request, Result> {
  readonly request: Request;
  settle(result: Result | KvError): void;
}

/** Runs requests in batches, which grow while earlier batches are in flight. */
export class BatchQueue<Request, Result> {
  readonly #options: BatchOptions<Request, Result>;
  readonly #queued = new Set<Queued<Request, Result>>();
  #running = 0;

  constructor(options: BatchOptions<Request, Result>) {
    this.#options = options;
  }

  add(request: Request, signal: AbortSignal | undefined): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#queued.size >= QUEUED_MAX)
        throw new KvError('unavailable', `${QUEUED_MAX} requests are already waiting for PostgreSQL`, {
          retryable: true,
        });
      const settle = (result: Result | KvError): void => {
        offAbort(signal, listener);
        if (result instanceof KvError) reject(result);
        else resolve(result);
      };
      const queued = { request, settle };
      const listener = {
        handleEvent: (): void => {
          const outcome = this.#queued.delete(queued) ? 'not-applied' : this.#options.outcomeInFlight;
          settle(new KvError('aborted', 'the call was aborted', { outcome, cause: signal!.reason }));
        },
      };
      this.#queued.add(queued);
      if (signal?.aborted) return listener.handleEvent();
      onAbort(signal, listener);
      if (this.#queued.size === 1) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    if (this.#running === this.#options.concurrentMax) return;
    this.#running += 1;
    // Let the requests of this turn join the batch.
    await undefined;
    while (this.#queued.size > 0) {
      const batch = this.#take();
      if (this.#queued.size > 0) void this.#drain();
      const results = await this.#options.run(batch.map(({ request }) => request));
      for (const [index, { settle }] of batch.entries()) settle(results[index]!);
    }
    this.#running -= 1;
  }

  #take(): Queued<Request, Result>[] {
    const batch: Queued<Request, Result>[] = [];
    let weight = 0;
    for (const queued of this.#queued) {
      batch.push(queued);
      this.#queued.delete(queued);
      weight += this.#options.weight(queued.request);
      if (weight >= 1) break;
    }
    return batch;
  }
}
