import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { RequestBatch } from '@quorate/patterns/channels';
import { after, type TimeEnv } from './time.ts';

/** Options of a {@link Batcher}. Every limit is infinite by default. */
export interface BatcherOptions<Item, Result> {
  /** Sends one batch, and returns a result for each item. A result that is a rejected promise fails only its item. */
  send(items: readonly Item[]): Promise<readonly (Result | Promise<Result>)[]>;
  /** Whether one item may have caused this failure of its batch. Each item is then sent again by itself. */
  isolates?(error: unknown): boolean;
  /** The error for an item whose signal has aborted. Default: the signal's reason. */
  abortError?(reason: unknown, wasSent: boolean): unknown;
  /** Postpones sending, so that more items can join. By default a lone item is sent immediately. */
  readonly defer?: ((task: () => void) => void) | undefined;
  /** With this many batches in flight, items wait and form the next batch. A function is asked each time. */
  readonly concurrentMax?: number | (() => number);
  /** The maximum number of items in a batch. */
  readonly itemsMax?: number;
  /** The maximum sum of the sizes in a batch. A larger item is sent alone. */
  readonly sizeMax?: number;
  /** Lets a batch exceed `concurrentMax` once no batch has been sent for `ms()`, in case requests hang. */
  readonly waitMax?: { readonly env: TimeEnv; ms(): number };
}

interface Entry<Item, Result> {
  readonly item: Item;
  readonly size: number;
  state: 'queued' | 'sent' | 'withdrawn';
  resolve(result: Result | Promise<Result>): void;
  reject(error: unknown): void;
}

/** The kernel reads the time only for `lingerMs`, which is not used. */
const NO_TIME = Instant.of(0);

/**
 * Merges concurrent calls into batches, in the order of the calls. It drives the catalogue's `RequestBatch`: batches
 * grow with the load, and an item never joins a batch that has been sent.
 */
export class Batcher<Item, Result> {
  readonly #options: BatcherOptions<Item, Result>;
  readonly #kernel: RequestBatch<Entry<Item, Result>>;
  /** Aborted entries that are still in the kernel's queue. */
  #withdrawn = 0;
  #isDeferred = false;
  #timer: Disposable | undefined;

  constructor(options: BatcherOptions<Item, Result>) {
    const { itemsMax = Infinity, sizeMax = Infinity } = options;
    this.#options = options;
    this.#kernel = new RequestBatch({ itemsMax, bytesMax: sizeMax, inFlightMax: Infinity, queuedMax: Infinity });
  }

  /** The number of items that have not been sent. The caller bounds it. */
  get queued(): number {
    return this.#kernel.queued - this.#withdrawn;
  }

  /** The number of batches in flight. */
  get inFlight(): number {
    return this.#kernel.inFlight;
  }

  /**
   * Resolves with the item's result. If `signal` aborts, the call rejects, and an item that is queued is never sent.
   */
  add(item: Item, size: number = 0, signal?: AbortSignal): Promise<Result> {
    return new Promise((resolve, reject) => {
      const entry: Entry<Item, Result> = { item, size, state: 'queued', resolve, reject };
      this.#kernel.add(entry, size, NO_TIME);
      if (signal !== undefined) this.#watch(entry, signal);
      const { defer } = this.#options;
      if (defer === undefined) return this.#sendReady();
      if (this.#isDeferred) return;
      this.#isDeferred = true;
      defer(() => {
        this.#isDeferred = false;
        this.#sendReady();
      });
    });
  }

  /** Sends all queued items now, whatever is in flight. */
  flush(): void {
    this.#sendUpTo(Infinity);
  }

  #watch(entry: Entry<Item, Result>, signal: AbortSignal): void {
    const { resolve, reject } = entry;
    const listener = {
      handleEvent: (): void => {
        const wasSent = entry.state === 'sent';
        if (!wasSent) this.#withdraw(entry);
        entry.reject(this.#options.abortError?.(signal.reason, wasSent) ?? signal.reason);
      },
    };
    entry.resolve = (result) => {
      offAbort(signal, listener);
      resolve(result);
    };
    entry.reject = (error) => {
      offAbort(signal, listener);
      reject(error);
    };
    if (signal.aborted) listener.handleEvent();
    else onAbort(signal, listener);
  }

  /** The queue is rebuilt when half of it is withdrawn, so that it cannot grow while requests hang. */
  #withdraw(entry: Entry<Item, Result>): void {
    entry.state = 'withdrawn';
    if (++this.#withdrawn * 2 <= this.#kernel.queued) return;
    for (const each of this.#kernel.clear()) if (each.state === 'queued') this.#kernel.add(each, each.size, NO_TIME);
    this.#withdrawn = 0;
  }

  #sendReady(): void {
    const { concurrentMax = Infinity, waitMax } = this.#options;
    this.#sendUpTo(typeof concurrentMax === 'number' ? concurrentMax : concurrentMax());
    if (waitMax !== undefined && this.queued > 0) this.#timer ??= after(waitMax.env, waitMax.ms(), () => this.flush());
  }

  #sendUpTo(concurrentMax: number): void {
    while (this.#kernel.inFlight < concurrentMax) {
      this.#timer?.[Symbol.dispose]();
      this.#timer = undefined;
      const taken = this.#kernel.take(NO_TIME);
      if (taken === undefined) return;
      const batch = this.#withdrawn === 0 ? taken : taken.filter(({ state }) => state === 'queued');
      this.#withdrawn -= taken.length - batch.length;
      if (batch.length === 0) this.#kernel.answered();
      else void this.#send(batch, true);
    }
  }

  /** @param holdsSlot False for an item that is sent again by itself. */
  async #send(batch: readonly Entry<Item, Result>[], holdsSlot: boolean): Promise<void> {
    for (const entry of batch) entry.state = 'sent';
    try {
      const results = await this.#options.send(batch.map(({ item }) => item));
      for (let index = 0; index < batch.length; index++) batch[index]!.resolve(results[index]!);
    } catch (error) {
      const isolates = batch.length > 1 && this.#options.isolates?.(error) === true;
      for (const entry of batch) {
        if (isolates) void this.#send([entry], false);
        else entry.reject(error);
      }
    }
    if (!holdsSlot) return;
    this.#kernel.answered();
    if (!this.#isDeferred) this.#sendReady();
  }
}
