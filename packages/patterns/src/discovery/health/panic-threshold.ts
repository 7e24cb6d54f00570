/**
 * Panic mode ignores health when so few endpoints are healthy that they would be overloaded. The health data may be
 * wrong, and at worst some requests fail instead of all (Envoy, "Panic threshold").
 */

/** Envoy's default: panic when fewer than half are healthy. */
export const PANIC_SHARE_DEFAULT = 0.5;

/** Whether the healthy fraction is below `panicShare`. Always false if `panicShare` or `total` is 0. */
export function isPanic(healthy: number, total: number, panicShare: number): boolean {
  return total > 0 && healthy < total * panicShare;
}
