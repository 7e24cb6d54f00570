/** Synchronises a balancer's endpoints with a registry's instances. */
import type { Instant } from '../../base/index.ts';
import type { Instance } from '../registry/instance.ts';
import { type Endpoints, NO_SLOT } from './endpoints.ts';

/** The slots that changed. Use them to update per-slot state such as an `OutlierDetector`. */
export interface EndpointChanges {
  readonly joined: readonly number[];
  /** Removed slots. They may still have outstanding requests. */
  readonly left: readonly number[];
  /** Ids that were not added because `endpointsMax` is reached. */
  readonly refused: readonly string[];
}

/**
 * Updates `endpoints` to match `instances`. Changed endpoints keep their state, and missing or draining ones are
 * removed. O(endpoints + instances).
 */
export function followInstances(endpoints: Endpoints, instances: readonly Instance[], now: Instant): EndpointChanges {
  const wanted = new Map(instances.filter(({ isDraining }) => !isDraining).map((instance) => [instance.id, instance]));
  const gone = endpoints.ids.filter((id) => !wanted.has(id));
  const left = gone.map((id) => endpoints.slotOf(id));
  for (const id of gone) endpoints.remove(id);
  const joined: number[] = [];
  const refused: string[] = [];
  for (const { id, weight, zone, status } of wanted.values()) {
    const known = endpoints.slotOf(id);
    const isSame = known !== NO_SLOT && endpoints.weightOf(known) === weight && endpoints.zoneOf(known) === zone;
    const slot = isSame ? known : endpoints.add({ id, weight, zone }, now);
    if (slot === NO_SLOT) {
      refused.push(id);
      continue;
    }
    if (known === NO_SLOT) joined.push(slot);
    endpoints.setHealthy(slot, status !== 'critical', now);
  }
  return { joined, left, refused };
}
