/**
 * Checks partition ownership in a cluster with a consistent core. All processes must use the same placement (list of
 * owners) for a given partition and epoch, and only placements that the core has committed.
 */
import type { DataNode, PartitionAssignment } from '@quorate/cluster/store';
import type { Violations } from '../core/violations.ts';

export class PlacementCheck {
  readonly #violations: Violations;
  /** The first placement seen for each partition and epoch. */
  readonly #first: Map<string, { readonly observer: string; readonly placement: string }> = new Map();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  watch(observer: string, { ring }: DataNode): void {
    for (const assignment of ring.partitions) this.#saw(observer, assignment);
    ring.onChange((assignment) => this.#saw(observer, assignment));
  }

  #saw(observer: string, { partition, epoch, owners, next, isCommitted }: PartitionAssignment): void {
    const [which, placement] = [`partition ${partition} in epoch ${epoch}`, `${owners} → ${next}`];
    const first = this.#first.getOrInsertComputed(which, () => ({ observer, placement }));
    if (first.placement !== placement)
      this.#violations.report(
        'placement',
        `${which} is ${placement} for ${observer}, and ${first.placement} for ${first.observer}`,
      );
    if (!isCommitted)
      this.#violations.report('commitment', `${observer} uses ${which}, which the core has not committed`);
  }
}
