/**
 * Clock-bound wait (commit wait): delays an acknowledgement until its timestamp is in the past on every clock, so that
 * any later operation gets a later timestamp. Corbett et al., "Spanner", OSDI 2012, section 4.1.2; Joshi, "Patterns of
 * Distributed Systems", "Clock-Bound Wait".
 *
 * Fails closed: nothing is released while the clock uncertainty is unknown. A new wait is then refused immediately, and
 * an existing one after `maxWaitMs`. Do not acknowledge a refused wait. The client must treat its outcome as unknown.
 *
 *     wait --(uncertainty known)----> waiting --(earliest possible time > timestamp)--> released
 *       |                                | maxWaitMs elapsed
 *       |                                v
 *       +----(uncertainty unknown)--> refused
 *
 * Pure: the caller passes the current uncertainty to each step. O(pending waits) per step.
 */

import { assert, Instant } from '../base/index.ts';
import { expectFinite, expectTime } from '../base/numbers.ts';
import { type ClockUncertainty, surelyPast } from './clock-bound.ts';

export interface ClockBoundWaitOptions {
  /** Maximum duration of a wait before it is refused. Default 1,000. */
  readonly maxWaitMs?: number;
  /** Maximum number of pending waits. Further ones are refused immediately. Default 65,536. */
  readonly waitsMax?: number;
}

export type ClockBoundWaitInput =
  | { readonly kind: 'wait'; readonly id: number; readonly timestampMs: number }
  /** Re-checks the pending waits, after a timer or a new clock reading. */
  | { readonly kind: 'tick' };

export type ClockBoundWaitEffect =
  | { readonly kind: 'released'; readonly id: number }
  | { readonly kind: 'refused'; readonly id: number; readonly why: 'uncertain' | 'timed-out' | 'too-many' };

interface Waiting {
  readonly id: number;
  readonly timestampMs: number;
  readonly giveUpAt: number;
}

export class ClockBoundWait {
  readonly #maxWaitMs: number;
  readonly #waitsMax: number;
  /** Ascending by timestamp. */
  #waiting: Waiting[] = [];
  #deadline: Instant | undefined;

  constructor(options: ClockBoundWaitOptions = {}) {
    this.#maxWaitMs = options.maxWaitMs ?? 1000;
    this.#waitsMax = options.waitsMax ?? 65_536;
    assert(this.#maxWaitMs > 0, `maxWaitMs must be above 0, not ${this.#maxWaitMs}`);
    assert(this.#waitsMax > 0, `waitsMax must be above 0, not ${this.#waitsMax}`);
  }

  get size(): number {
    return this.#waiting.length;
  }

  /** When to send the next `tick`, or undefined if no wait is pending. */
  get deadline(): Instant | undefined {
    return this.#deadline;
  }

  /** Handles one input. `uncertainty` must be the clock uncertainty at `now`. */
  step(input: ClockBoundWaitInput, uncertainty: ClockUncertainty, now: Instant, out: ClockBoundWaitEffect[]): void {
    expectTime(now);
    if (uncertainty.kind === 'bounded') expectFinite('earliestMs', uncertainty.earliestMs);
    if (input.kind === 'wait') this.#wait(input.id, input.timestampMs, uncertainty, now, out);
    this.#look(uncertainty, now, out);
  }

  #wait(
    id: number,
    timestampMs: number,
    uncertainty: ClockUncertainty,
    now: Instant,
    out: ClockBoundWaitEffect[],
  ): void {
    assert(Number.isFinite(timestampMs), 'timestampMs must be a finite number of milliseconds');
    if (uncertainty.kind === 'unknown') out.push({ kind: 'refused', id, why: 'uncertain' });
    else if (surelyPast(timestampMs, uncertainty)) out.push({ kind: 'released', id });
    else if (this.#waiting.length >= this.#waitsMax) out.push({ kind: 'refused', id, why: 'too-many' });
    else this.#insert({ id, timestampMs, giveUpAt: now + this.#maxWaitMs });
  }

  /** Inserts in timestamp order. O(n) at worst, but O(1) in practice because timestamps arrive nearly sorted. */
  #insert(waiting: Waiting): void {
    let at = this.#waiting.length;
    while (at > 0 && this.#waiting[at - 1]!.timestampMs > waiting.timestampMs) at -= 1;
    this.#waiting.splice(at, 0, waiting);
  }

  #look(uncertainty: ClockUncertainty, now: Instant, out: ClockBoundWaitEffect[]): void {
    let past = 0;
    while (past < this.#waiting.length && surelyPast(this.#waiting[past]!.timestampMs, uncertainty)) {
      out.push({ kind: 'released', id: this.#waiting[past]!.id });
      past += 1;
    }
    this.#waiting.splice(0, past);
    let giveUpAt = Number.POSITIVE_INFINITY;
    for (const waiting of this.#waiting) giveUpAt = Math.min(giveUpAt, waiting.giveUpAt);
    if (giveUpAt <= now) giveUpAt = this.#giveUp(now, out);
    const first = this.#waiting[0];
    if (first === undefined) this.#deadline = undefined;
    else if (uncertainty.kind === 'unknown') this.#deadline = Instant.of(giveUpAt);
    // Assume that wall time advances like monotonic time. An early tick is harmless.
    else {
      const pastAt = now + Math.max(1, Math.ceil(first.timestampMs - uncertainty.earliestMs));
      this.#deadline = Instant.of(Math.min(giveUpAt, pastAt));
    }
  }

  #giveUp(now: Instant, out: ClockBoundWaitEffect[]): number {
    let next = Number.POSITIVE_INFINITY;
    this.#waiting = this.#waiting.filter(({ id, giveUpAt }) => {
      if (giveUpAt > now) next = Math.min(next, giveUpAt);
      else out.push({ kind: 'refused', id, why: 'timed-out' });
      return giveUpAt > now;
    });
    return next;
  }
}
