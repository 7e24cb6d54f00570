/**
 * Finds the nodes whose missing data makes partitions unavailable, and records an operator's acceptance of the loss.
 */
import type { NodeAvailability } from '../placement/node-availability.ts';
import { partitionStateOf } from '../placement/partition-state.ts';
import { majority, type Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';

/** The data that `acceptLoss()` gives up. */
export interface AcceptedLoss {
  /** The processes that are unreachable, or that restarted without their data. */
  readonly addresses: readonly string[];
  /** The number of partitions that were unavailable because of them. */
  readonly partitions: number;
  /** Whether the process also lacked fully replicated data that no reachable process has. */
  readonly wasIncomplete: boolean;
}

export interface DataLossOptions {
  readonly ring: Ring;
  readonly rpc: Pick<PartitionRpc, 'isUp'>;
  readonly nodes: NodeAvailability;
}

export class DataLoss {
  readonly #options: DataLossOptions;

  constructor(options: DataLossOptions) {
    this.#options = options;
  }

  /** Returns the remedy to append to an error message, or an empty string if the partition does not need one. */
  advice(place: Place): string {
    const missing = this.#missing(place);
    if (missing.length === 0) return '';
    return `; the data of ${missing.join(', ')} is needed: if it is lost, run "quorate store accept-loss" or node.acceptLoss()`;
  }

  /** What `accept` would give up now. */
  find(): Omit<AcceptedLoss, 'wasIncomplete'> {
    const missing = this.#places.map((place) => this.#missing(place)).filter(({ length }) => length > 0);
    return { addresses: [...new Set(missing.flat())].sort(), partitions: missing.length };
  }

  accept(): Omit<AcceptedLoss, 'wasIncomplete'> {
    const loss = this.find();
    for (const name of loss.addresses) this.#options.ring.register(name, { lost: true });
    return loss;
  }

  /**
   * Whether the loss of all the data that a partition lacks has been accepted. It is then reassigned as soon as there
   * are storage nodes, which may be never.
   */
  isAccepted(place: Place): boolean {
    const missing = this.#missing(place);
    return missing.length > 0 && missing.every((name) => this.#options.ring.statusOf(name).lost === true);
  }

  /** The number of partitions that lack data whose loss has not been accepted. */
  get unaccepted(): number {
    return this.#places.filter((place) => this.#missing(place).length > 0 && !this.isAccepted(place)).length;
  }

  get #places(): Place[] {
    const { ring } = this.#options;
    return ring.replicas.flatMap((replicas) => ring.all(replicas).map((_, partition) => ({ replicas, partition })));
  }

  /** The nodes whose data the partition is waiting for. */
  #missing(place: Place): string[] {
    const { ring, rpc, nodes } = this.#options;
    const placement = ring.at(place);
    const owners = placement?.owners ?? [];
    const present = new Set(owners.filter((name) => rpc.isUp(name)));
    const recovering = new Set(owners.filter((name) => ring.isStorageNode(name) && !nodes.isUpToDate(name)));
    const state = partitionStateOf(placement, { present, recovering, lost: new Set() });
    const absentOwners = owners.filter((name) => !present.has(name));
    const absentPrevious = ring.previousOwners(place).filter((name) => ring.isStorageNode(name) && !rpc.isUp(name));
    const missing = [
      ...(state.kind === 'unavailable' ? state.missing : []),
      // Exactly half of the owners have all writes, but cannot replace the others without a majority of the nodes.
      ...(present.size < majority(owners.length) ? absentOwners : []),
      ...(absentPrevious.length >= majority(place.replicas) ? absentPrevious : []),
    ];
    // A recovering node that never owned data has lost none.
    return [...new Set(missing)].filter((name) => !present.has(name) || ring.statusOf(name).whole !== undefined);
  }
}
