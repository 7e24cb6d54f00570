import type { Records } from '../../records/records.ts';
import type { Holdings } from '../replicas/holdings.ts';
import { majority, type Owners, type Place, type Placement } from './placement.ts';
import type { Ring, StorageNode } from './ring.ts';

/** The replicas assigned to one partition. */
export interface PartitionAssignment extends Place, Owners {
  /** Increases with each reassignment. */
  readonly epoch: number;
  /** Whether a consistent core has committed this assignment. */
  readonly isCommitted: boolean;
}

/** A partition's data in this process, held as a replica or until it has been handed over. */
export interface LocalPartition extends Place {
  /** A hash that is equal in processes with the same data. */
  readonly digest: string;
  /** False while the process is catching up after a start. */
  readonly isWhole: boolean;
}

/** This process's view of the partition assignments, for diagnostics. */
export class RingView {
  readonly #ring: Ring;
  readonly #holdings: Holdings;

  constructor(ring: Ring, holdings: Holdings) {
    this.#ring = ring;
    this.#holdings = holdings;
  }

  /** The processes that can hold partitions. */
  get storageNodes(): readonly StorageNode[] {
    return this.#ring.storageNodes;
  }

  /** The current assignment of each partition. */
  get partitions(): readonly PartitionAssignment[] {
    return this.#ring.replicas.flatMap((replicas) =>
      this.#ring
        .all(replicas)
        .flatMap((placement, partition) =>
          placement === undefined ? [] : [keptOf({ replicas, partition }, placement)],
        ),
    );
  }

  /** Calls the listener with each new assignment. */
  onChange(listener: (kept: PartitionAssignment) => void): void {
    this.#ring.onChange((place) => listener(keptOf(place, this.#ring.at(place)!)));
  }

  /** This process's records, one collection per partition. */
  get records(): readonly Records[] {
    return [...this.#holdings].map(({ records }) => records);
  }

  /** The partitions that this process holds. Recomputes the digests of those that changed. */
  get held(): readonly LocalPartition[] {
    return [...this.#holdings].map(({ place, records, level }) => ({
      ...place,
      digest: records.tree.hash(0, 0).toHex(),
      isWhole: level >= place.replicas - majority(place.replicas) + 1,
    }));
  }
}

function keptOf({ replicas, partition }: Place, { epoch, owners, next, isCommitted }: Placement): PartitionAssignment {
  return { replicas, partition, epoch, owners, next, isCommitted };
}
