/**
 * Tracks requests that wait for responses from several nodes (Joshi, "Patterns of Distributed Systems", 2023, Request
 * Waiting List). Each has a condition, usually a quorum, and completes exactly once.
 *
 *     add -> waiting -- responses meet the condition -----------> 'met'
 *                    -- the condition can no longer be met -----> 'impossible'
 *                    -- timeoutMs ------------------------------> 'timed-out'
 *
 * `lost` records a failure from one node for all requests. Responses after completion are ignored, so do not reuse an
 * id while they can still arrive.
 *
 * Pure: no clock, no timers. O(1) per response, and O(log n) to add or complete a request.
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { DeadlineHeap, type Due } from '../leases/deadline-heap.ts';
import type { WaitCondition } from './wait-condition.ts';

export interface RequestWaitingListOptions {
  /** Maximum number of waiting requests. Default 100,000. */
  readonly waitingMax?: number;
}

export interface Answer<N, V> {
  readonly from: N;
  readonly isGood: boolean;
  /** Undefined if the node was lost. */
  readonly value: V | undefined;
}

export interface WaitEnd<K, N, V> {
  readonly kind: 'met' | 'impossible' | 'timed-out';
  readonly id: K;
  /** The responses received so far, in arrival order. */
  readonly answers: readonly Answer<N, V>[];
}

interface Waiting<K, N, V> extends Due {
  readonly id: K;
  readonly condition: WaitCondition<N>;
  readonly answers: Answer<N, V>[];
}

/**
 * `K` is the request id type, `N` the node id type, and `V` the response type.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/transport/pending-requests.ts.
 */
export class RequestWaitingList<K, N, V> {
  readonly #waitingMax: number;
  readonly #waiting = new Map<K, Waiting<K, N, V>>();
  readonly #heap = new DeadlineHeap<Waiting<K, N, V>>();

  constructor(options: RequestWaitingListOptions = {}) {
    this.#waitingMax = options.waitingMax ?? 100_000;
    assert(this.#waitingMax >= 1, `waitingMax must be >= 1, not ${options.waitingMax}`);
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** When to call `tick` next, or undefined if no request is waiting. */
  get deadline(): Instant | undefined {
    const { earliest } = this.#heap;
    return earliest === undefined ? undefined : Instant.of(earliest.dueAt);
  }

  /**
   * Adds a request, or returns false if the list is full. `id` must not be in the list, and `condition` must not be
   * shared.
   */
  add(id: K, condition: WaitCondition<N>, timeoutMs: number, now: Instant): boolean {
    assert(!this.#waiting.has(id), `request ${String(id)} is already waiting; request ids must be unique`);
    assert(timeoutMs > 0, `timeoutMs must be > 0, not ${timeoutMs}`);
    expectTime(now);
    if (this.#waiting.size >= this.#waitingMax) return false;
    const waiting: Waiting<K, N, V> = { id, condition, answers: [], dueAt: now + timeoutMs, gone: false };
    this.#waiting.set(id, waiting);
    this.#heap.add(waiting);
    return true;
  }

  /** Records a node's successful or failed response to request `id`. */
  answer(id: K, from: N, isGood: boolean, value: V, out: WaitEnd<K, N, V>[]): void {
    const waiting = this.#waiting.get(id);
    if (waiting !== undefined) this.#answered(waiting, from, isGood, value, out);
  }

  /** Records a failed response from this node for every waiting request. O(n). */
  lost(from: N, out: WaitEnd<K, N, V>[]): void {
    for (const waiting of this.#waiting.values()) this.#answered(waiting, from, false, undefined, out);
  }

  /** Completes the requests that have timed out. */
  tick(now: Instant, out: WaitEnd<K, N, V>[]): void {
    for (let due = this.#heap.earliest; due !== undefined && due.dueAt <= now; due = this.#heap.earliest) {
      this.#heap.take();
      this.#waiting.delete(due.id);
      out.push({ kind: 'timed-out', id: due.id, answers: due.answers });
    }
  }

  /** Removes a request without reporting a result. Returns false if it was not waiting. */
  cancel(id: K): boolean {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return false;
    this.#remove(waiting);
    return true;
  }

  #answered(waiting: Waiting<K, N, V>, from: N, isGood: boolean, value: V | undefined, out: WaitEnd<K, N, V>[]): void {
    // Only a node's first response counts, even if the node is later lost.
    for (const answer of waiting.answers) if (answer.from === from) return;
    waiting.answers.push({ from, isGood, value });
    const verdict = waiting.condition.answered(from, isGood);
    if (verdict === 'pending') return;
    this.#remove(waiting);
    out.push({ kind: verdict, id: waiting.id, answers: waiting.answers });
  }

  #remove(waiting: Waiting<K, N, V>): void {
    this.#waiting.delete(waiting.id);
    this.#heap.remove(waiting);
  }
}
