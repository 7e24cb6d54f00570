/**
 * The suspicion level φ is −log10 of the probability that a heartbeat arrives even later than now.
 *
 * Hayashibara, Défago, Yared, Katayama, "The φ Accrual Failure Detector", SRDS 2004, section 4.2. Suspecting at φ = 1
 * is wrong in 10% of cases, at φ = 2 in 1%, and so on. Three distributions are available:
 *
 * - `logistic`: the approximation of the normal distribution used by Akka and Pekko (Bowling et al., "A Logistic
 *   Approximation to the Cumulative Normal Distribution", JIEM 2009). The probability is accurate to 1.4e-4. Beyond
 *   four deviations it overstates φ.
 * - `normal`: the paper's distribution, with a relative error of about 1e-13 everywhere.
 * - `exponential`: needs only the mean (Lakshman and Malik, "Cassandra", LADIS 2009, section 5.5).
 *
 * Taking the logarithm of the probability yields infinity once it underflows, at 40 deviations or much earlier. These
 * functions compute the tail in log space, so φ is always finite, non-negative and non-decreasing.
 *
 * Pure and O(1). `normal` takes up to about 100 multiplications, and the others only a few.
 */
import { assert } from '../base/index.ts';

export type PhiCurve = 'logistic' | 'normal' | 'exponential';

const HALF_LOG_TWO_PI = 0.5 * Math.log(2 * Math.PI);

/**
 * Returns φ by the logistic approximation after `elapsedMs` of silence, given the intervals' mean and positive standard
 * deviation.
 */
export function phiOf(elapsedMs: number, meanMs: number, deviationMs: number): number {
  assert(deviationMs > 0, 'deviationMs must be above 0');
  return logisticPhi((elapsedMs - meanMs) / deviationMs);
}

/**
 * φ of a silence `deviations` standard deviations above the mean (below it when negative), by the logistic
 * approximation.
 */
export function logisticPhi(deviations: number): number {
  const y = deviations;
  const exponent = y * (1.5976 + 0.070566 * y * y);
  // log10(1 + e^x): for large x the 1 is below the last digit, and e^x would overflow.
  const natural = exponent > 37 ? exponent : Math.log1p(Math.exp(exponent));
  return finite(natural / Math.LN10);
}

/** φ of a silence `deviations` standard deviations above the mean, by the normal distribution itself. */
export function normalPhi(deviations: number): number {
  const y = deviations;
  if (y < 0) return finite(-Math.log1p(-upperTail(-y)) / Math.LN10);
  if (y < SERIES_BELOW) return finite(-Math.log10(upperTail(y)));
  return finite((0.5 * y * y + HALF_LOG_TWO_PI - Math.log(millsRatio(y))) / Math.LN10);
}

/** Returns φ by the exponential distribution, for a silence of `means` times the mean interval. */
export function exponentialPhi(means: number): number {
  return finite(Math.max(0, means) / Math.LN10);
}

/**
 * Returns the number of deviations above the mean at which `curve` reaches `threshold`. It uses bisection, so call it
 * during setup rather than per message.
 */
export function deviationsAtPhi(curve: 'logistic' | 'normal', threshold: number): number {
  const phi = curve === 'logistic' ? logisticPhi : normalPhi;
  let low = -40;
  let high = 1;
  while (phi(high) < threshold) high *= 2;
  // Stop when `low` and `high` are adjacent doubles. `high` is then the smallest value that reaches the threshold.
  for (let middle = (low + high) / 2; middle > low && middle < high; middle = (low + high) / 2) {
    if (phi(middle) < threshold) low = middle;
    else high = middle;
  }
  return high;
}

function finite(phi: number): number {
  return Math.min(phi, Number.MAX_VALUE);
}

const SERIES_BELOW = 2.5;

/** P(X > y) of the standard normal distribution, y not negative. Underflows to 0 beyond 38. */
function upperTail(y: number): number {
  const density = Math.exp(-0.5 * y * y - HALF_LOG_TWO_PI);
  return y < SERIES_BELOW ? 0.5 - density * lowerSeries(y) : density * millsRatio(y);
}

/** (P(X <= y) - 1/2) / density: y + y³/3 + y⁵/(3·5) + … */
function lowerSeries(y: number): number {
  let term = y;
  let sum = y;
  for (let odd = 3; term > sum * 1e-17; odd += 2) {
    term *= (y * y) / odd;
    sum += term;
  }
  return sum;
}

/** P(X > y) / density by Laplace's continued fraction 1/(y + 1/(y + 2/(y + 3/(y + …)))), from the inside out. */
function millsRatio(y: number): number {
  if (y > 1e8) return 1 / y;
  let inner = y;
  // Convergence is slower near 0: it needs about 100 terms at y = 2.5, and 12 at y = 10.
  for (let depth = Math.ceil(10 + 600 / (y * y)); depth > 0; depth--) inner = y + depth / inner;
  return 1 / inner;
}
