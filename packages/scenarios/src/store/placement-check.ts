/**
 * Checks that, with a core, partition ownership has a single history: all processes use the same placement for a given
 * partition and epoch, and only committed placements.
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
    for (const kept of ring.partitions) this.#saw(observer, kept);
    ring.onChange((kept) => this.#saw(observer, kept));
  }

  #saw(observer: string, { partition, epoch, owners, next, isCommitted }: PartitionAssignment): void {
    const [which, placement] = [`partition ${partition} in epoch ${epoch}`, `${owners} → ${next}`];
    const first = this.#first.get(which) ?? { observer, placement };
    this.#first.set(which, first);
    if (first.placement !== placement)
      this.#violations.report(
        'placement',
        `${which} is ${placement} for ${observer}, and ${first.placement} for ${first.observer}`,
      );
    if (!isCommitted)
      this.#violations.report('commitment', `${observer} uses ${which}, which the core has not committed`);
  }
}
