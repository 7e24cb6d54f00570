/**
 * Sends requests without waiting for earlier responses, up to a window (Joshi, "Patterns of Distributed Systems", 2023,
 * Request Pipeline). The window protects the receiver, and excess requests wait in a bounded FIFO queue. Responses may
 * arrive in any order and are matched by id.
 *
 * An id combines a reusable slot and a generation. Lookup is an array access, and a late response cannot match the
 * slot's next request.
 *
 * Pure: no socket, no clock. O(1).
 */
import { assert } from '../base/index.ts';

export interface RequestPipelineOptions {
  /** Maximum requests in flight, at most 65,536. Default 256. */
  readonly windowMax?: number;
  /** Maximum bytes in flight. A larger request is sent alone. Default 1 MiB. */
  readonly windowBytesMax?: number;
  /** Maximum number of queued requests. Default 10,000. */
  readonly queuedMax?: number;
}

export interface Outgoing<T> {
  /** The correlation id, in [0, 2^31). The response must echo it. */
  readonly id: number;
  readonly request: T;
}

const SLOT_BITS = 16;
const SLOTS_MAX: number = 1 << SLOT_BITS;
const GENERATION_MASK = 0x7fff;

/**
 * Keeps a window of requests in flight, and matches responses by id.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/transport/pending-requests.ts.
 */
export class RequestPipeline<T> {
  readonly #windowMax: number;
  readonly #windowBytesMax: number;
  readonly #queuedMax: number;
  #queue: T[] = [];
  #queueSizes: number[] = [];
  #from = 0;
  readonly #slots: (T | undefined)[] = [];
  readonly #ids: number[] = [];
  readonly #sizes: number[] = [];
  /** The send sequence number of each slot's request. */
  readonly #sentOrder: number[] = [];
  readonly #free: number[] = [];
  #left = 0;
  #inFlight = 0;
  #inFlightBytes = 0;

  constructor(options: RequestPipelineOptions = {}) {
    this.#windowMax = options.windowMax ?? 256;
    this.#windowBytesMax = options.windowBytesMax ?? 1 << 20;
    this.#queuedMax = options.queuedMax ?? 10_000;
    assert(
      this.#windowMax >= 1 && this.#windowMax <= SLOTS_MAX,
      `windowMax must be in [1, ${SLOTS_MAX}], not ${options.windowMax}`,
    );
    assert(this.#windowBytesMax >= 1, `windowBytesMax must be >= 1, not ${options.windowBytesMax}`);
    assert(this.#queuedMax >= 1, `queuedMax must be >= 1, not ${options.queuedMax}`);
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  get inFlightBytes(): number {
    return this.#inFlightBytes;
  }

  get queued(): number {
    return this.#queue.length - this.#from;
  }

  /** Queues a request. Returns false if the queue is full. */
  add(request: T, sizeBytes: number): boolean {
    assert(sizeBytes >= 0 && sizeBytes < Infinity, `sizeBytes must be >= 0, not ${sizeBytes}`);
    assert(request !== undefined, 'a request must not be undefined');
    if (this.queued >= this.#queuedMax) return false;
    this.#queue.push(request);
    this.#queueSizes.push(sizeBytes);
    return true;
  }

  /** Returns the next request to send if the window allows it. Call it until it returns undefined. */
  next(): Outgoing<T> | undefined {
    if (this.queued === 0 || this.#inFlight >= this.#windowMax) return undefined;
    const sizeBytes = this.#queueSizes[this.#from]!;
    if (this.#inFlight > 0 && this.#inFlightBytes + sizeBytes > this.#windowBytesMax) return undefined;
    const request = this.#queue[this.#from]!;
    this.#from += 1;
    if (this.#from * 2 >= this.#queue.length) this.#cut();
    return { id: this.#enter(request, sizeBytes), request };
  }

  /**
   * Completes and returns the request with this id, freeing its place in the window. Returns undefined for an unknown
   * or stale id.
   */
  answered(id: number): T | undefined {
    const slot = id & (SLOTS_MAX - 1);
    const request = this.#slots[slot];
    if (request === undefined || this.#ids[slot] !== id) return undefined;
    this.#slots[slot] = undefined;
    this.#free.push(slot);
    this.#inFlight -= 1;
    this.#inFlightBytes -= this.#sizes[slot]!;
    return request;
  }

  /**
   * Clears the pipeline after a connection failure. `sent` requests have an unknown outcome, and `unsent` requests had
   * no effect. Both lists are in order. All earlier ids become invalid.
   */
  reset(): { readonly sent: readonly T[]; readonly unsent: readonly T[] } {
    const slots = [...this.#slots.keys()].filter((slot) => this.#slots[slot] !== undefined);
    slots.sort((a, b) => this.#sentOrder[a]! - this.#sentOrder[b]!);
    const sent = slots.map((slot) => this.answered(this.#ids[slot]!)!);
    const unsent = this.#queue.slice(this.#from);
    this.#queue = [];
    this.#queueSizes = [];
    this.#from = 0;
    return { sent, unsent };
  }

  #enter(request: T, sizeBytes: number): number {
    const slot = this.#free.pop() ?? this.#slots.length;
    const generation = (((this.#ids[slot] ?? 0) >>> SLOT_BITS) + 1) & GENERATION_MASK;
    const id = (generation << SLOT_BITS) | slot;
    this.#slots[slot] = request;
    this.#ids[slot] = id;
    this.#sizes[slot] = sizeBytes;
    this.#sentOrder[slot] = this.#left;
    this.#left += 1;
    this.#inFlight += 1;
    this.#inFlightBytes += sizeBytes;
    return id;
  }

  #cut(): void {
    this.#queue = this.#queue.slice(this.#from);
    this.#queueSizes = this.#queueSizes.slice(this.#from);
    this.#from = 0;
  }
}
