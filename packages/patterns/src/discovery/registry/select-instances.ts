/**
 * A query for the healthy instances of a service. If too few are healthy, all match and the result has `isPanic` set.
 */

import { isPanic, PANIC_SHARE_DEFAULT } from '../health/panic-threshold.ts';
import type { Instance } from './instance.ts';
import type { ServiceCatalog } from './service-catalog.ts';

export interface InstanceQuery {
  readonly service: string;
  /** Matches only instances with this tag, ignoring case. */
  readonly tag?: string;
  readonly zone?: string;
  /** Also excludes instances with status `warning`. */
  readonly onlyPassing?: boolean;
  /** If the healthy fraction falls below this, all instances are returned. 0 disables it. Default 0.5. */
  readonly panicShare?: number;
}

export interface Selection {
  /** Whether there is such a service at all. */
  readonly isKnown: boolean;
  /** Sorted by id. */
  readonly instances: readonly Instance[];
  /** Whether so few instances are healthy that health was ignored. */
  readonly isPanic: boolean;
  readonly healthy: number;
  /** Number of matching instances, regardless of health. Draining instances are not counted. */
  readonly total: number;
}

/** Returns the instances that match a query. O(instances of the service). */
export function selectInstances(catalog: ServiceCatalog, query: InstanceQuery): Selection {
  const { service, zone, onlyPassing = false, panicShare = PANIC_SHARE_DEFAULT } = query;
  const tag = query.tag?.toLowerCase();
  const asked = catalog
    .instancesOf(service)
    .filter(
      (instance) =>
        !instance.isDraining &&
        (tag === undefined || instance.tags.some((each) => each.toLowerCase() === tag)) &&
        (zone === undefined || instance.zone === zone),
    );
  const healthy = asked.filter(({ status }) => status === 'passing' || (status === 'warning' && !onlyPassing));
  const panics = isPanic(healthy.length, asked.length, panicShare);
  return {
    isKnown: catalog.has(service),
    instances: panics ? asked : healthy,
    isPanic: panics,
    healthy: healthy.length,
    total: asked.length,
  };
}
