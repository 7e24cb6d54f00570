/**
 * Checks that, with a core, partition ownership has a single history: all processes use the same placement for a given
 * partition and epoch, and only committed placements.
 */
import type { DataNode, PartitionAssignment } from '@quorate/cluster/store';
import type { Violations } from '../core/violations.ts';

export class PlacementCheck {
  readonly #violations: Violations;
  /** The first placement seen for each partition and epoch. */
  readonly #first: Map<string, { readonly who: string; readonly said: string }> = new Map();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  watch(who: string, { ring }: DataNode): void {
    for (const kept of ring.partitions) this.#saw(who, kept);
    ring.onChange((kept) => this.#saw(who, kept));
  }

  #saw(who: string, { partition, epoch, owners, next, isCommitted }: PartitionAssignment): void {
    const [which, said] = [`partition ${partition} in epoch ${epoch}`, `${owners} → ${next}`];
    const first = this.#first.get(which) ?? { who, said };
    this.#first.set(which, first);
    if (first.said !== said)
      this.#violations.report('placement', `${which} is ${said} for ${who}, and ${first.said} for ${first.who}`);
    if (!isCommitted) this.#violations.report('commitment', `${who} uses ${which}, which the core has not committed`);
  }
}
