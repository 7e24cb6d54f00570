/** Who keeps what, as far as is known here: for people to look at. */
import type { Records } from '../records.ts';
import type { Holdings } from './holdings.ts';
import { majority, type Owners, type Place, type Placement } from './placement.ts';
import type { Keeper, Ring } from './ring.ts';

/** Who keeps one partition. */
export interface KeptPartition extends Place, Owners {
  /** Grows with each change. */
  readonly epoch: number;
  /** A consistent core has agreed to it. */
  readonly isCommitted: boolean;
}

/** What this process has of a partition: its own, or one that it holds for others until they have it. */
export interface HeldPartition extends Place {
  /** The same in two processes that have the same. */
  readonly digest: string;
  /** False while it catches up after a start. */
  readonly isWhole: boolean;
}

export class RingView {
  readonly #ring: Ring;
  readonly #holdings: Holdings;

  constructor(ring: Ring, holdings: Holdings) {
    this.#ring = ring;
    this.#holdings = holdings;
  }

  /** The processes that take part. */
  get keepers(): readonly Keeper[] {
    return this.#ring.keepers;
  }

  get partitions(): readonly KeptPartition[] {
    return this.#ring.replicas.flatMap((replicas) =>
      this.#ring
        .all(replicas)
        .flatMap((placement, partition) =>
          placement === undefined ? [] : [keptOf({ replicas, partition }, placement)],
        ),
    );
  }

  /** Tells of each placement that this process goes by from now on. */
  onChange(listener: (kept: KeptPartition) => void): void {
    this.#ring.onChange((place) => listener(keptOf(place, this.#ring.at(place)!)));
  }

  /** All that this process has, by partition. */
  get records(): readonly Records[] {
    return [...this.#holdings].map(({ records }) => records);
  }

  /** What this process has. Computes the digests of what has changed. */
  get held(): readonly HeldPartition[] {
    return [...this.#holdings].map(({ place, records, level }) => ({
      ...place,
      digest: Array.from(records.tree.hash(0, 0), (byte) => byte.toString(16).padStart(2, '0')).join(''),
      isWhole: level >= place.replicas - majority(place.replicas) + 1,
    }));
  }
}

function keptOf({ replicas, partition }: Place, { epoch, owners, next, isCommitted }: Placement): KeptPartition {
  return { replicas, partition, epoch, owners, next, isCommitted };
}
