/**
 * Tracks pending asks (requests that await a reply), each with a deadline. Every ask completes exactly once, and a
 * failure reports whether the request may have taken effect. See Hohpe and Woolf, "Enterprise Integration Patterns",
 * 2003 (Request-Reply, Correlation Identifier), and gRPC's deadline propagation.
 *
 *     ask ──> waiting ── reply ────────────────────> answered
 *       │        ├────── refused ──────────────────> failed, not applied
 *       │        └────── deadline, lost, cancel ───> failed, unknown: it may have run, or may still run
 *       └── no time left, too many pending ────────> failed, not applied: it was never sent
 *
 * An ask's deadline is never later than that of the turn that makes it. To avoid comparing clocks, the request carries
 * the remaining time minus `marginMs`. If transit takes no longer than that margin, the callee times out before the
 * caller. Late replies are counted and ignored.
 *
 * Pure. O(log n) per ask; `lost` is O(n).
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { DeadlineHeap, type Due } from '../leases/deadline-heap.ts';

export interface AsksOptions {
  /** Maximum number of pending asks. Default 100,000. */
  readonly waitingMax?: number;
  /** Allowance for transit, subtracted from the callee's time. Default 0, which suits a single process. */
  readonly marginMs?: number;
}

/** `M` is the request type, `R` the reply type, and `T` a tag by which the caller identifies its ask. */
export type AskInput<M, R, T> =
  /** `callerDeadline` is the deadline of the calling turn, if any. */
  | {
      readonly kind: 'ask';
      readonly to: string;
      readonly message: M;
      readonly tag: T;
      readonly timeoutMs: number;
      readonly callerDeadline?: Instant | undefined;
    }
  | { readonly kind: 'reply'; readonly id: number; readonly reply: R }
  /** The callee has not executed the request and never will. */
  | { readonly kind: 'refused'; readonly id: number; readonly why: string }
  /** The callee will send no more replies, because its connection or process is gone. */
  | { readonly kind: 'lost'; readonly to: string }
  /** The caller no longer needs the reply. */
  | { readonly kind: 'cancel'; readonly id: number }
  | { readonly kind: 'tick' };

export type AskFailure =
  | { readonly outcome: 'unknown'; readonly why: 'timed-out' | 'lost' | 'cancelled' }
  | { readonly outcome: 'not-applied'; readonly why: 'no-time-left' | 'too-many' }
  | { readonly outcome: 'not-applied'; readonly why: 'refused'; readonly because: string };

export type AskEffect<M, R, T> =
  /** Use `deadline` within this process, and `remainingMs` (always positive) for another process. */
  | {
      readonly kind: 'send';
      readonly id: number;
      readonly to: string;
      readonly message: M;
      readonly deadline: Instant;
      readonly remainingMs: number;
    }
  | { readonly kind: 'answered'; readonly tag: T; readonly reply: R }
  | { readonly kind: 'failed'; readonly tag: T; readonly failure: AskFailure };

interface Waiting<T> extends Due {
  readonly id: number;
  readonly to: string;
  readonly tag: T;
}

export interface AskCounts {
  readonly asked: number;
  readonly answered: number;
  readonly failed: number;
  /** Replies and refusals that arrived after their ask had completed. */
  readonly late: number;
}

/** Converts the remaining time of a request that arrived at `arrivedAt` into a deadline on the local clock. */
export function deadlineOnArrival(arrivedAt: Instant, remainingMs: number): Instant {
  return Instant.add(arrivedAt, Math.max(0, remainingMs));
}

/** Tracks requests that await a reply, each with a deadline. */
export class Asks<M, R, T> {
  readonly #waitingMax: number;
  readonly #marginMs: number;
  readonly #waiting = new Map<number, Waiting<T>>();
  readonly #heap = new DeadlineHeap<Waiting<T>>();
  readonly #counts = { asked: 0, answered: 0, failed: 0, late: 0 };
  #lastId = 0;

  constructor(options: AsksOptions = {}) {
    this.#waitingMax = options.waitingMax ?? 100_000;
    this.#marginMs = options.marginMs ?? 0;
    assert(this.#waitingMax >= 1, `waitingMax must be >= 1, not ${options.waitingMax}`);
    assert(this.#marginMs >= 0, `marginMs must be >= 0, not ${options.marginMs}`);
  }

  get size(): number {
    return this.#waiting.size;
  }

  get counts(): AskCounts {
    return this.#counts;
  }

  get deadline(): Instant | undefined {
    const { earliest } = this.#heap;
    return earliest === undefined ? undefined : Instant.of(earliest.dueAt);
  }

  step(input: AskInput<M, R, T>, now: Instant, out: AskEffect<M, R, T>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'ask':
        return this.#ask(input, now, out);
      case 'reply': {
        const waiting = this.#take(input.id);
        if (waiting === undefined) return;
        this.#counts.answered += 1;
        return void out.push({ kind: 'answered', tag: waiting.tag, reply: input.reply });
      }
      case 'refused':
        return this.#end(input.id, { outcome: 'not-applied', why: 'refused', because: input.why }, out);
      case 'cancel':
        // Cancelling an ask that has just completed is allowed, and does not count as late.
        if (this.#waiting.has(input.id)) this.#end(input.id, { outcome: 'unknown', why: 'cancelled' }, out);
        return;
      case 'lost':
        for (const { id, to } of [...this.#waiting.values()])
          if (to === input.to) this.#end(id, { outcome: 'unknown', why: 'lost' }, out);
        return;
      case 'tick':
        for (let due = this.#heap.earliest; due !== undefined && due.dueAt <= now; due = this.#heap.earliest)
          this.#end(due.id, { outcome: 'unknown', why: 'timed-out' }, out);
    }
  }

  #ask(input: AskInput<M, R, T> & { kind: 'ask' }, now: Instant, out: AskEffect<M, R, T>[]): void {
    const { to, message, tag, timeoutMs, callerDeadline } = input;
    this.#counts.asked += 1;
    const deadline = Instant.of(Math.min(now + timeoutMs, callerDeadline ?? Number.POSITIVE_INFINITY));
    const remainingMs = deadline - now - this.#marginMs;
    // The negated comparison also catches NaN.
    if (!(remainingMs > 0)) return this.#fail(tag, { outcome: 'not-applied', why: 'no-time-left' }, out);
    if (this.#waiting.size >= this.#waitingMax)
      return this.#fail(tag, { outcome: 'not-applied', why: 'too-many' }, out);
    this.#lastId += 1;
    const id = this.#lastId;
    const waiting: Waiting<T> = { id, to, tag, dueAt: deadline, gone: false };
    this.#waiting.set(id, waiting);
    this.#heap.add(waiting);
    out.push({ kind: 'send', id, to, message, deadline, remainingMs });
  }

  #take(id: number): Waiting<T> | undefined {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) {
      this.#counts.late += 1;
      return undefined;
    }
    this.#waiting.delete(id);
    this.#heap.remove(waiting);
    return waiting;
  }

  #end(id: number, failure: AskFailure, out: AskEffect<M, R, T>[]): void {
    const waiting = this.#take(id);
    if (waiting !== undefined) this.#fail(waiting.tag, failure, out);
  }

  #fail(tag: T, failure: AskFailure, out: AskEffect<M, R, T>[]): void {
    this.#counts.failed += 1;
    out.push({ kind: 'failed', tag, failure });
  }
}
