/**
 * Transfers the ownership of partitions to a node's new address, after it has restarted there with its disk.
 *
 * Another node may have the former address by now. That node receives the data by hinted handoff, but counts for reads
 * only after it has synchronized with the other owners. If one of those has changed its address too, or is absent and
 * too few are left, this node takes its place back. The displaced node does the same for its own former partitions.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { keyOf, majority, type Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holdings } from '../replicas/holdings.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';

/** Time within which the former address is found to be vacant. A node that responds there later is a different one. */
const ADDRESS_CHANGE_MS = 30_000;

interface AddressChangeOptions {
  readonly env: Pick<Env, 'clock'>;
  readonly ring: Ring;
  readonly rpc: Pick<PartitionRpc, 'self'>;
  readonly holdings: Holdings;
}

interface Peers {
  readonly present: ReadonlySet<string>;
  isUpToDate(name: string): boolean;
}

/** The state of the ring as recorded on the disk. */
export interface DiskHistory {
  readonly storageNodes: ReadonlySet<string>;
  /** The keys of the partitions that this node held. */
  readonly partitions: ReadonlySet<string>;
}

export class AddressChange {
  readonly #options: AddressChangeOptions;
  readonly #formerAddress: string;
  readonly #history: DiskHistory;
  /** The partitions that were assigned to the former address when the disk was verified. */
  readonly #assigned: ReadonlySet<string>;
  readonly #until: Instant;
  /** Whether changes are still waiting to be committed by the core. */
  #isPending = false;
  /** The former address: `occupied` until it is first seen vacant, and `reused` if a node appears there afterwards. */
  #formerState: 'occupied' | 'vacant' | 'reused' = 'occupied';

  constructor(options: AddressChangeOptions, formerAddress: string, history: DiskHistory) {
    this.#options = options;
    this.#formerAddress = formerAddress;
    this.#history = history;
    this.#assigned = new Set(options.ring.heldBy(formerAddress).map(keyOf));
    this.#until = Instant.add(options.env.clock.monotonic(), ADDRESS_CHANGE_MS);
  }

  get isOver(): boolean {
    return !this.#isPending && this.#options.env.clock.monotonic() >= this.#until;
  }

  /** Must be called repeatedly, because only one of several concurrent changes to a placement wins. */
  tick(peers: Peers): void {
    if (this.isOver) return;
    const { ring, rpc } = this.#options;
    const former = this.#formerAddress;
    const isOccupied = peers.present.has(former);
    if (this.#formerState === 'occupied' && !isOccupied) this.#formerState = 'vacant';
    else if (this.#formerState === 'vacant' && isOccupied) this.#formerState = 'reused';
    const isVacant = this.#formerState === 'vacant';
    const isDue = (place: Place): boolean =>
      isVacant ? this.#assigned.has(keyOf(place)) && !this.#hasInherited(place) : this.#isNeeded(place, peers);
    const renamed = (names: readonly string[]): readonly string[] => [
      ...new Set(names.map((name) => (name === former ? rpc.self : name))),
    ];
    for (const place of ring.heldBy(former).filter(isDue)) {
      const { owners, next } = ring.at(place)!;
      ring.change(place, { owners: renamed(owners), next: renamed(next) });
    }
    this.#isPending = ring.heldBy(former).some(isDue);
    if (isVacant && ring.isStorageNode(former) && ring.heldBy(former).length === 0) ring.unregister(former);
  }

  /** Whether both addresses are owners. Merging them would make one copy count for two. */
  #hasInherited(place: Place): boolean {
    const { ring, rpc } = this.#options;
    return this.#history.storageNodes.has(rpc.self) && ring.at(place)!.owners.includes(rpc.self);
  }

  /** Whether the partition needs this node's copy for a quorum. */
  #isNeeded(place: Place, { present, isUpToDate }: Peers): boolean {
    const { ring, rpc, holdings } = this.#options;
    const { owners } = ring.at(place)!;
    const quorum = majority(place.replicas);
    const hasCopy = this.#history.partitions.has(keyOf(place)) && (holdings.at(place)?.level ?? 0) >= quorum;
    if (!hasCopy || owners.includes(rpc.self)) return false;
    const absent = owners.filter((owner) => !present.has(owner));
    const hasMoved = (owner: string): boolean => absent.includes(ring.statusOf(owner).was!);
    const isReliable = (owner: string): boolean => isUpToDate(owner) && ring.statusOf(owner).was === undefined;
    return owners.some(hasMoved) || (absent.length > 0 && owners.filter(isReliable).length < quorum);
  }
}
