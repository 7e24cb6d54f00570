/**
 * Groups requests into batches, because a round (a system call, disk write or consensus round) costs about the same for
 * one request as for many (Joshi, "Patterns of Distributed Systems", 2023, Request Batch). A batch is sent:
 *
 * - Immediately, if none is in flight. Items that arrive meanwhile form the next batch, so batches grow with load and
 *   add no delay when idle. This default is almost always enough.
 * - When it reaches `itemsMax` or `bytesMax`.
 * - `lingerMs` after its first item, if set. Use this only if saving rounds matters more than latency.
 *
 * Call `take` until it returns undefined: after each event-loop turn, when a batch completes, and at `deadline`. Pure.
 * O(1) per item.
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface RequestBatchOptions {
  /** Maximum items per batch. Default 1,000. */
  readonly itemsMax?: number;
  /** Maximum size of a batch, in the unit passed to `add`. A larger item is sent alone. Default 1 MiB. */
  readonly bytesMax?: number;
  /** How long a partial batch waits for more items. Default 0. */
  readonly lingerMs?: number;
  /**
   * Maximum batches in flight. More improve throughput on high-latency links, but stay ordered only if the transport
   * preserves order. Default 1.
   */
  readonly inFlightMax?: number;
  /** Maximum number of queued items. Beyond it, `add` returns false. Default 10,000. */
  readonly queuedMax?: number;
}

/** Groups queued items into batches by size, time or availability. */
export class RequestBatch<T> {
  readonly #itemsMax: number;
  readonly #bytesMax: number;
  readonly #lingerMs: number;
  readonly #inFlightMax: number;
  readonly #queuedMax: number;
  #queue: T[] = [];
  #sizes: number[] = [];
  /** Arrival time of each item. Recorded only if `lingerMs` is set. */
  #times: number[] = [];
  /** Index of the first item not yet taken. */
  #from = 0;
  #bytes = 0;
  #inFlight = 0;

  constructor(options: RequestBatchOptions = {}) {
    this.#itemsMax = options.itemsMax ?? 1_000;
    this.#bytesMax = options.bytesMax ?? 1 << 20;
    this.#lingerMs = options.lingerMs ?? 0;
    this.#inFlightMax = options.inFlightMax ?? 1;
    this.#queuedMax = options.queuedMax ?? 10_000;
    assert(this.#itemsMax >= 1, `itemsMax must be >= 1, not ${options.itemsMax}`);
    assert(this.#bytesMax > 0, `bytesMax must be > 0, not ${options.bytesMax}`);
    assert(this.#lingerMs >= 0, `lingerMs must be >= 0, not ${options.lingerMs}`);
    assert(this.#inFlightMax >= 1, `inFlightMax must be >= 1, not ${options.inFlightMax}`);
    assert(this.#queuedMax >= 1, `queuedMax must be >= 1, not ${options.queuedMax}`);
  }

  /** Number of queued items. */
  get queued(): number {
    return this.#queue.length - this.#from;
  }

  get queuedBytes(): number {
    return this.#bytes;
  }

  /** Number of batches in flight. */
  get inFlight(): number {
    return this.#inFlight;
  }

  /** When a lingering batch becomes due, or undefined if none is waiting for a timer. */
  get deadline(): Instant | undefined {
    if (this.#lingerMs === 0 || this.queued === 0 || this.#inFlight >= this.#inFlightMax) return undefined;
    return Instant.of(this.#times[this.#from]! + this.#lingerMs);
  }

  /** Queues an item. Returns false if the queue is full, in which case the sender should slow down. */
  add(item: T, sizeBytes: number, now: Instant): boolean {
    assert(sizeBytes >= 0 && sizeBytes < Infinity, `sizeBytes must be >= 0, not ${sizeBytes}`);
    if (this.#lingerMs > 0) expectTime(now);
    if (this.queued >= this.#queuedMax) return false;
    this.#queue.push(item);
    this.#sizes.push(sizeBytes);
    if (this.#lingerMs > 0) this.#times.push(now);
    this.#bytes += sizeBytes;
    return true;
  }

  /** Returns the next batch in arrival order and marks it as in flight. Returns undefined if none is ready at `now`. */
  take(now: Instant): readonly T[] | undefined {
    const { queued } = this;
    if (queued === 0 || this.#inFlight >= this.#inFlightMax) return undefined;
    if (this.#lingerMs > 0 && !this.#isFull() && now < this.#times[this.#from]! + this.#lingerMs) return undefined;
    this.#inFlight += 1;
    if (queued <= this.#itemsMax && this.#bytes <= this.#bytesMax) return this.#takeAll();
    return this.#takeSome();
  }

  /** Marks one batch as complete, whatever its outcome. */
  answered(): void {
    assert(this.#inFlight > 0, 'answered() was called with no batch in flight');
    this.#inFlight -= 1;
  }

  /** Removes and returns all queued items, so that the caller can reject them. */
  clear(): readonly T[] {
    return this.#takeAll();
  }

  #isFull(): boolean {
    return this.queued >= this.#itemsMax || this.#bytes >= this.#bytesMax;
  }

  #takeAll(): T[] {
    const batch = this.#from === 0 ? this.#queue : this.#queue.slice(this.#from);
    this.#queue = [];
    this.#sizes = [];
    this.#times = [];
    this.#from = 0;
    this.#bytes = 0;
    return batch;
  }

  #takeSome(): T[] {
    const last = Math.min(this.#queue.length, this.#from + this.#itemsMax);
    let to = this.#from + 1;
    let bytes = this.#sizes[this.#from]!;
    while (to < last && bytes + this.#sizes[to]! <= this.#bytesMax) {
      bytes += this.#sizes[to]!;
      to += 1;
    }
    const batch = this.#queue.slice(this.#from, to);
    this.#from = to;
    this.#bytes -= bytes;
    // Compact only when half the array is consumed, so that a long queue is not copied for every batch.
    if (this.#from * 2 >= this.#queue.length) this.#cut();
    return batch;
  }

  #cut(): void {
    this.#queue = this.#queue.slice(this.#from);
    this.#sizes = this.#sizes.slice(this.#from);
    this.#times = this.#times.slice(this.#from);
    this.#from = 0;
  }
}
