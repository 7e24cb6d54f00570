/**
 * The suspicion timeout: how long a suspected member has to refute before it is declared dead. It shrinks as more
 * members confirm the suspicion.
 *
 * SWIM (DSN 2002), section 4.2; Lifeguard (DSN-W 2018), section IV.B ("dogpile"). The timeout falls from `maxMs` to
 * `minMs` with the logarithm of the number of independent confirmations. Formulas and defaults follow memberlist.
 *
 * Pure: the time is an argument. O(1).
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface SuspicionLimits {
  readonly minMs: number;
  readonly maxMs: number;
  /** The number of confirmations that reduces the timeout to `minMs`. With 0, it starts at `minMs`. */
  readonly confirmations: number;
}

export interface SuspicionScale {
  /** The cluster size, including this member. */
  readonly members: number;
  readonly periodMs: number;
  /** The minimum timeout, in probe periods, before scaling by log10 of the cluster size. Default 4. */
  readonly multiplier?: number;
  /** Ratio of the longest to the shortest timeout. 6 by default. */
  readonly maxMultiplier?: number;
}

/**
 * Returns the limits for a cluster. `minMs` is multiplier × max(1, log10 members) × period, with the logarithm
 * truncated to three decimals.
 */
export function suspicionLimits(scale: SuspicionScale): SuspicionLimits {
  const { multiplier = 4, maxMultiplier = 6 } = scale;
  assert(scale.members >= 0 && Number.isFinite(scale.members), 'members must be a finite number, not negative');
  assert(scale.periodMs > 0 && Number.isFinite(scale.periodMs), 'periodMs must be above 0 and finite');
  assert(multiplier > 0 && Number.isFinite(multiplier), 'multiplier must be above 0 and finite');
  assert(maxMultiplier >= 1 && Number.isFinite(maxMultiplier), 'maxMultiplier must be finite and 1 or more');
  const nodeScale = Math.floor(Math.max(1, Math.log10(Math.max(1, scale.members))) * 1000) / 1000;
  const minMs = multiplier * nodeScale * scale.periodMs;
  // Expect no confirmations if there are too few members besides the suspect and the accuser.
  const wanted = Math.max(0, Math.floor(multiplier) - 2);
  const confirmations = scale.members - 2 < wanted ? 0 : wanted;
  return { minMs, maxMs: minMs * maxMultiplier, confirmations };
}

/** Returns the total timeout, in whole milliseconds, after `confirmed` confirmations. */
export function suspicionTimeoutMs(limits: SuspicionLimits, confirmed: number): number {
  if (limits.confirmations < 1) return limits.minMs;
  const share = Math.log(confirmed + 1) / Math.log(limits.confirmations + 1);
  return Math.max(limits.minMs, Math.floor(limits.maxMs - share * (limits.maxMs - limits.minMs)));
}

export class Suspicion {
  readonly #limits: SuspicionLimits;
  readonly #accusers = new Set<string>();
  #startedAt: Instant;

  /** @param accuser The member that raised the suspicion. Its repeated reports do not count as confirmations. */
  constructor(accuser: string, limits: SuspicionLimits, now: Instant) {
    assert(limits.minMs > 0 && limits.maxMs >= limits.minMs, 'a suspicion needs 0 < minMs <= maxMs');
    assert(
      Number.isFinite(limits.maxMs) && limits.confirmations >= 0,
      'maxMs must be finite, and confirmations must not be negative',
    );
    expectTime(now);
    this.#limits = limits;
    this.#accusers.add(accuser);
    this.#startedAt = now;
  }

  get confirmed(): number {
    return this.#accusers.size - 1;
  }

  /** When the suspect is to be declared dead. May lie in the past after a confirmation. */
  get deadline(): Instant {
    return Instant.add(this.#startedAt, suspicionTimeoutMs(this.#limits, this.confirmed));
  }

  /**
   * Counts a confirmation. Returns true if it should be gossiped: the accuser is new, and confirmations were still
   * needed.
   */
  confirm(accuser: string): boolean {
    if (this.confirmed >= this.#limits.confirmations || this.#accusers.has(accuser)) return false;
    this.#accusers.add(accuser);
    return true;
  }

  /** Extends the deadline by a local pause, during which a refutation could not have been received. */
  excuse(durationMs: number): void {
    if (durationMs > 0 && Number.isFinite(durationMs)) this.#startedAt = Instant.add(this.#startedAt, durationMs);
  }
}
