/**
 * A local cache of a registry's catalog, kept current by a watch. If the registry is unreachable, it serves the last
 * known state and marks it as stale.
 *
 *     empty --load--> following --its revision is compacted--> needs a snapshot --load--> following
 *
 * Its age is the time since the last message from the registry. Request progress notifications periodically, or an idle
 * registry makes the cache look stale. Pure: no clock.
 */

import { assert, type Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import type { WatchNotice } from '../../leases/watcher.ts';
import type { Instance } from './instance.ts';
import { type InstanceChange, ServiceCatalog, type ServiceCatalogOptions } from './service-catalog.ts';

/** How current a catalog is. */
export interface Freshness {
  /** Time since the data was last known to be current. Infinite if it was never loaded. */
  readonly ageMs: number;
  readonly isStale: boolean;
}

export const FRESH: Freshness = { ageMs: 0, isStale: false };

export interface CatalogCopyOptions extends ServiceCatalogOptions {
  /** Age above which the cache is stale. Should span several watch heartbeats. Default 10,000. */
  readonly staleAfterMs?: number;
}

/** A client-side cache of a registry's catalog that tracks its own staleness. */
export class CatalogCopy {
  readonly catalog: ServiceCatalog;
  readonly #staleAfterMs: number;
  #heardAt = Number.NEGATIVE_INFINITY;
  #needsSnapshot = true;

  constructor(options: CatalogCopyOptions = {}) {
    this.catalog = new ServiceCatalog(options);
    this.#staleAfterMs = options.staleAfterMs ?? 10_000;
    assert(this.#staleAfterMs >= 0, `staleAfterMs must be >= 0, not ${this.#staleAfterMs}`);
  }

  /** Whether the caller must fetch a snapshot and `load` it. */
  get needsSnapshot(): boolean {
    return this.#needsSnapshot;
  }

  /** The revision from which to resume the watch. */
  get resumeFrom(): number {
    return this.catalog.revision + 1;
  }

  load(instances: Iterable<Instance>, revision: number, now: Instant): void {
    expectTime(now);
    this.catalog.load(instances, revision);
    this.#needsSnapshot = false;
    this.#heardAt = now;
  }

  /**
   * Applies a notification from a watch on all services. Duplicate changes, as from overlapping watches, are skipped.
   */
  hear(notice: WatchNotice<InstanceChange>, now: Instant): void {
    expectTime(now);
    if (notice.kind === 'canceled') {
      if (notice.why === 'compacted') this.#needsSnapshot = true;
      return;
    }
    if (this.#needsSnapshot) return;
    if (notice.kind === 'events')
      for (const change of notice.events) if (change.revision > this.catalog.revision) this.catalog.apply(change);
    this.catalog.trim();
    // A `created` notice shows that the cache is current only if it carries no newer revision.
    if (notice.kind !== 'created' || notice.revision <= this.catalog.revision) this.#heardAt = now;
  }

  freshness(now: Instant): Freshness {
    const ageMs = now - this.#heardAt;
    return { ageMs, isStale: ageMs > this.#staleAfterMs };
  }
}
