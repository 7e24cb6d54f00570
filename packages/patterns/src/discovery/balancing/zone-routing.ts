/**
 * Zone-aware routing keeps as much traffic as possible in the caller's zone while balancing load across endpoints
 * (Envoy, "Zone aware routing").
 *
 * If the zone's share of the capacity is at least its share of the callers, all traffic stays local. Otherwise the
 * fraction capacity share / caller share stays, and the rest goes to other zones in proportion to their spare capacity.
 *
 * Unhealthy endpoints reduce their zone's capacity, so traffic spills over. If all callers follow this rule, every
 * endpoint gets equal load. Pure; O(zones).
 */
import { expectFinite } from '../../base/numbers.ts';

/** A quantity per zone, in any unit. Missing zones count as 0. */
export type ZoneAmounts = ReadonlyMap<string, number>;

export interface ZonePlan {
  /** The fraction of requests that stay in the local zone, in [0, 1]. */
  readonly localShare: number;
  /** The fraction sent to each other zone. These sum to 1 − `localShare`. */
  readonly others: readonly { readonly zone: string; readonly share: number }[];
}

/**
 * Computes a routing plan. `callers` counts the calling instances per zone, and `capacity` sums the weights of the
 * available endpoints per zone.
 */
export function planZoneRouting(localZone: string, callers: ZoneAmounts, capacity: ZoneAmounts): ZonePlan {
  const callerShare = shareOf(callers, localZone);
  const capacityShare = shareOf(capacity, localZone);
  if (capacityShare >= callerShare && capacityShare > 0) return { localShare: 1, others: [] };
  const localShare = callerShare === 0 ? 0 : capacityShare / callerShare;
  const over = [...capacity.keys()]
    .filter((zone) => zone !== localZone)
    .map((zone) => ({ zone, share: Math.max(0, shareOf(capacity, zone) - shareOf(callers, zone)) }));
  const total = over.reduce((sum, { share }) => sum + share, 0);
  // If no zone has spare capacity, as when there are no callers, distribute by total capacity.
  const rest = total > 0 ? over : over.map(({ zone }) => ({ zone, share: shareOf(capacity, zone) }));
  const sum = total > 0 ? total : rest.reduce((whole, { share }) => whole + share, 0);
  const others = rest
    .filter(({ share }) => share > 0)
    .map(({ zone, share }) => ({ zone, share: ((1 - localShare) * share) / sum }));
  return { localShare, others };
}

/** Picks the zone for one request, given a uniform random number in [0, 1). O(zones), with no allocation. */
export function pickZone(plan: ZonePlan, localZone: string, uniform: number): string {
  let left = uniform - plan.localShare;
  if (left < 0 || plan.others.length === 0) return localZone;
  for (let at = 0; at < plan.others.length - 1; at++) {
    left -= plan.others[at]!.share;
    if (left < 0) return plan.others[at]!.zone;
  }
  return plan.others[plan.others.length - 1]!.zone;
}

function shareOf(amounts: ZoneAmounts, zone: string): number {
  let total = 0;
  for (const amount of amounts.values()) total += amount;
  expectFinite('the total over all zones', total);
  return total === 0 ? 0 : (amounts.get(zone) ?? 0) / total;
}
