/**
 * An interval that is guaranteed to contain true time, derived from a time daemon's last report, or `unknown` if no
 * guarantee is available. Callers must not guess in that case.
 *
 * Corbett et al., "Spanner", OSDI 2012, section 3 (TrueTime). The bound is NTP's root distance (RFC 5905), as used by
 * chrony and AWS ClockBound: |offset| + root dispersion + root delay / 2. It grows by the oscillator's worst-case drift
 * since it was measured.
 *
 * Times are in fractional milliseconds.
 */
import type { Instant } from '../base/index.ts';

export type ClockUncertainty =
  /** True time is in [earliestMs, latestMs], milliseconds since the epoch. */
  | { readonly kind: 'bounded'; readonly earliestMs: number; readonly latestMs: number }
  | { readonly kind: 'unknown'; readonly why: 'never-synchronized' | 'expired' | 'disrupted' | 'unreadable' };

/** A time daemon's error bound, measured at an instant of this machine's monotonic clock. */
export interface ClockErrorBound {
  readonly asOf: Instant;
  /** Half the width of the interval at `asOf`. */
  readonly boundMs: number;
  /**
   * How fast the bound grows, in parts per million. 50 is safe for a quartz oscillator. chrony's default of 1 is an
   * estimate, not a bound.
   */
  readonly driftPpm: number;
  /** The instant at which this bound expires. */
  readonly voidAfter: Instant;
}

/** Three fields of `chronyc tracking`, in seconds. */
export interface ChronyTracking {
  readonly systemTimeSeconds: number;
  readonly rootDelaySeconds: number;
  readonly rootDispersionSeconds: number;
}

/** A wall-clock reading is truncated to whole milliseconds, so it can be up to 1 ms low. */
export const WALL_RESOLUTION_MS = 1;

/** |offset| + root dispersion + root delay / 2, in milliseconds. */
export function boundOfChrony(tracking: ChronyTracking): number {
  const { systemTimeSeconds, rootDispersionSeconds, rootDelaySeconds } = tracking;
  return 1000 * (Math.abs(systemTimeSeconds) + rootDispersionSeconds + rootDelaySeconds / 2);
}

/**
 * Returns the uncertainty interval at `now`, given the wall-clock reading `wallMs` in whole milliseconds.
 *
 * The result is `unknown` if the bound is missing, expired, negative or not a number. It is also `unknown` if the bound
 * is dated in the future, which means that the monotonic clock was reset by a reboot or a VM migration.
 */
export function uncertaintyAt(bound: ClockErrorBound | undefined, wallMs: number, now: Instant): ClockUncertainty {
  if (bound === undefined) return { kind: 'unknown', why: 'never-synchronized' };
  const ageMs = now - bound.asOf;
  if (!(ageMs >= 0)) return { kind: 'unknown', why: 'disrupted' };
  if (!(now < bound.voidAfter)) return { kind: 'unknown', why: 'expired' };
  const halfMs = bound.boundMs + (ageMs * bound.driftPpm) / 1e6;
  if (!(bound.boundMs >= 0 && bound.driftPpm >= 0 && Number.isFinite(halfMs) && Number.isFinite(wallMs)))
    return { kind: 'unknown', why: 'unreadable' };
  return { kind: 'bounded', earliestMs: wallMs - halfMs, latestMs: wallMs + WALL_RESOLUTION_MS + halfMs };
}

/**
 * Returns a timestamp that is definitely not in the past (Spanner's `TT.now().latest`), or undefined if the uncertainty
 * is unknown.
 */
export function commitTimestampMs(uncertainty: ClockUncertainty): number | undefined {
  return uncertainty.kind === 'bounded' ? uncertainty.latestMs : undefined;
}

/** Returns whether `timestampMs` has definitely passed (Spanner's `TT.after`). False if the uncertainty is unknown. */
export function surelyPast(timestampMs: number, uncertainty: ClockUncertainty): boolean {
  return uncertainty.kind === 'bounded' && uncertainty.earliestMs > timestampMs;
}

/**
 * Returns whether `timestampMs` is definitely in the future (Spanner's `TT.before`). False if the uncertainty is
 * unknown.
 */
export function surelyFuture(timestampMs: number, uncertainty: ClockUncertainty): boolean {
  return uncertainty.kind === 'bounded' && uncertainty.latestMs < timestampMs;
}
