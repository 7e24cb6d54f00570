/**
 * This node's view of the storage nodes and of the owners of each partition. Both are fully replicated data. Any node
 * can replace a partition's placement by one with a higher epoch. If there is a Raft core, it must commit it first.
 */
import type { Env } from '@quorate/env';
import type { Json } from '@quorate/patterns/crdt';
import { hashKey, PartitionTable } from '@quorate/patterns/partitioning';
import type { DataHost } from '../../data-host.ts';
import { KEEPERS, PLACEMENTS } from '../../records/records.ts';
import type { CoreLink } from './core-link.ts';
import { MetadataMap } from './metadata-map.ts';
import { COMMITTED, keyOf, type Owners, type Place, Placement, placeOf } from './placement.ts';
import { Proposals } from './proposals.ts';

/** Must never change, because a key keeps its partition permanently. */
export const PARTITIONS = 128;

const UNASSIGNED: PartitionTable<Placement> = PartitionTable.empty(PARTITIONS);
const NO_NODES: readonly string[] = [];

/** A process that can be a replica of partitions. */
export interface StorageNode {
  /** The process's address. */
  readonly name: string;
  /** Its failure domain, if it has one. */
  readonly zone?: string;
}

/** What a storage node publishes about itself. The property names are stored and sent, so do not rename them. */
export interface NodeStatus {
  readonly zone?: string | undefined;
  /** Only with a disk: an ID that changes at each start, and periodically while the data changes. */
  readonly run?: string | undefined;
  /** Only with a disk: the address under which the disk was last used, if it differs. */
  readonly was?: string | undefined;
  /** The last `run` of the previous node at this address, kept while that node may return under a new address. */
  readonly before?: string | undefined;
  /** The node's membership epoch, set once it has caught up on all the partitions that it owns. */
  readonly whole?: number | undefined;
  /** The values of `replicas` for which it owned partitions at that time. */
  readonly owned?: readonly number[] | undefined;
  /** The node's membership epoch, set just before it exits. It then coordinates writes only if no other owner can. */
  readonly stops?: number | undefined;
  /** Values of `replicas` that it uses and that have no partitions yet. The planning node may not use them itself. */
  readonly wants?: readonly number[] | undefined;
  /** Partitions of which its disk has a copy from an earlier run. See `lifecycle/retention.ts`. */
  readonly retained?: readonly string[] | undefined;
  /** An operator has accepted the loss of the data that this node had. */
  readonly lost?: true | undefined;
}

/** A placement as it is stored and sent. */
interface StoredPlacement extends Owners {
  readonly epoch: number;
  readonly by: string;
  /** The previous owners, for nodes that never see the placement that was superseded. */
  readonly earlier?: readonly string[];
}

export interface RingOptions {
  readonly env: Pick<Env, 'tasks' | 'log'>;
  readonly host: DataHost;
  readonly self: string;
  readonly core: CoreLink;
}

export class Ring {
  readonly #self: string;
  readonly #placements: MetadataMap;
  readonly #statuses: MetadataMap;
  readonly #core: CoreLink;
  readonly #proposals: Proposals;
  /** By number of replicas. */
  readonly #tables: Map<number, PartitionTable<Placement>> = new Map();
  readonly #listeners: Set<(place: Place) => void> = new Set();
  /** By partition key. Invariant: no set is empty. */
  readonly #previousOwners: Map<string, Set<string>> = new Map();
  readonly #previousOwnersListeners: Set<() => void> = new Set();
  #hasCommitted = false;
  #isFrozen = false;
  /** Caches `named` until a placement changes. */
  #named: Partial<Record<'owners' | 'writers', ReadonlySet<string>>> = {};

  constructor({ env, host, self, core }: RingOptions) {
    this.#self = self;
    this.#core = core;
    this.#proposals = new Proposals({
      env,
      core,
      known: (place) => this.at(place),
      committed: (place, placement) => this.#publish(place, placement),
    });
    this.#placements = new MetadataMap(host, PLACEMENTS);
    this.#statuses = new MetadataMap(host, KEEPERS);
    this.#placements.onChange((key) => this.#loadPlacement(key));
    for (const key of this.#placements.names) this.#loadPlacement(key);
    this.#statuses.onChange((name) => this.#loadStatus(name));
    for (const name of this.#statuses.names) this.#loadStatus(name);
  }

  at({ replicas, partition }: Place): Placement | undefined {
    return this.#tables.get(replicas)?.entries[partition];
  }

  /** The placements by partition. An unassigned partition has none. */
  all(replicas: number): readonly (Placement | undefined)[] {
    return (this.#tables.get(replicas) ?? UNASSIGNED).entries;
  }

  /** The nodes that have this role in any partition. */
  named(role: 'owners' | 'writers'): ReadonlySet<string> {
    const namesIn = (replicas: number): string[] => this.all(replicas).flatMap((placed) => placed?.[role] ?? []);
    this.#named[role] ??= new Set(this.replicas.flatMap(namesIn));
    return this.#named[role];
  }

  /** The partitions that a node owns or is about to own. */
  heldBy(name: string): Place[] {
    return [...this.#tables].flatMap(([replicas, table]) =>
      table.heldBy(name).map((partition) => ({ replicas, partition })),
    );
  }

  /** The values of `replicas` for which partitions exist. */
  get replicas(): number[] {
    return [...this.#tables.keys()];
  }

  /** Increases with each change of a placement. */
  get version(): number {
    return [...this.#tables.values()].reduce((sum, { epoch }) => sum + epoch, 0);
  }

  /**
   * Whether changes go through a Raft core. This stays true once a core has committed one, so that a node that cannot
   * reach the core does not decide alone.
   */
  get hasCore(): boolean {
    return this.#hasCommitted || this.#core.isKnown;
  }

  /** Whether changes made here are waiting for the core. */
  get isProposing(): boolean {
    return this.#proposals.isBusy;
  }

  /** Keeps the newer of the given and the known placement, and returns it. */
  adopt(place: Place, placement: Placement): Placement {
    const known = this.at(place);
    const before = this.#tables.get(place.replicas) ?? UNASSIGNED;
    const table = before.adopt(place.partition, placement);
    const [newer, older] = table.entries[place.partition] === placement ? [placement, known] : [known!, placement];
    // After a regular move, each owner has synchronized with its predecessors. Here one may not have.
    if (older !== undefined && !newer.owners.every((owner) => older.writers.includes(owner)))
      this.#addPreviousOwners(place, older.writers);
    if (table === before) return known!;
    this.#tables.set(place.replicas, table);
    this.#named = {};
    this.#hasCommitted ||= placement.isCommitted;
    for (const listener of [...this.#listeners]) listener(place);
    return placement;
  }

  /**
   * Publishes new owners. With a core this takes effect later, or not at all if the core is unavailable or another
   * proposal wins, so the caller must check again.
   */
  change(place: Place, owners: Owners): void {
    if (this.#isFrozen) return;
    const epoch = (this.at(place)?.epoch ?? 0) + 1;
    // The hash distinguishes this from a placement that an earlier process at this address made for the same epoch.
    const by = `${this.#self} ${hashKey(JSON.stringify([owners.owners, owners.next])).toString(36)}`;
    if (this.hasCore) this.#proposals.add(place, new Placement(epoch, COMMITTED + this.#self, owners));
    else this.#publish(place, new Placement(epoch, by, owners));
  }

  /** Ignores all further calls of `change`, so that a node that is about to exit cannot make itself an owner. */
  freeze(): void {
    this.#isFrozen = true;
  }

  onChange(listener: (place: Place) => void): void {
    this.#listeners.add(listener);
  }

  /** The owners under superseded placements, which may have data that the owners lack. See `previous-owners.ts`. */
  previousOwners(place: Place): readonly string[] {
    return this.#previousOwners.size === 0 ? NO_NODES : [...(this.#previousOwners.get(keyOf(place)) ?? NO_NODES)];
  }

  /** The partitions that have previous owners. */
  get contested(): Place[] {
    return [...this.#previousOwners.keys()].map(placeOf);
  }

  /**
   * Records that `name` has the disk that was used at the address `was`. Reads must consult it, because the nodes that
   * now have the owners' addresses may all be empty.
   */
  noteRenamed(name: string, was: string): void {
    for (const place of this.heldBy(was)) this.#addPreviousOwners(place, [name]);
  }

  removePreviousOwner(place: Place, member: string): void {
    const previous = this.#previousOwners.get(keyOf(place));
    previous?.delete(member);
    if (previous?.size === 0) this.#previousOwners.delete(keyOf(place));
  }

  onPreviousOwners(listener: () => void): void {
    this.#previousOwnersListeners.add(listener);
  }

  get storageNodes(): StorageNode[] {
    return this.#statuses.names.map((name) => {
      const { zone } = this.statusOf(name);
      return zone === undefined ? { name } : { name, zone };
    });
  }

  isStorageNode(name: string): boolean {
    return this.#statuses.all(name).length > 0;
  }

  /** Empty for a process that is not a storage node. */
  statusOf(name: string): NodeStatus {
    return (this.#statuses.all(name)[0] ?? {}) as NodeStatus;
  }

  onStatusChange(listener: () => void): void {
    this.#statuses.onChange(listener);
  }

  /** Makes a process a storage node, or updates its status. Properties that are set to undefined are removed. */
  register(name: string, update: NodeStatus): void {
    const entries = Object.entries({ ...this.statusOf(name), ...update }).filter(([, value]) => value !== undefined);
    this.#statuses.set(name, Object.fromEntries(entries) as Json);
  }

  unregister(name: string): void {
    this.#statuses.remove(name);
  }

  /** Updates the status of this node, if it is a storage node. */
  announce(update: NodeStatus): void {
    if (this.isStorageNode(this.#self)) this.register(this.#self, update);
  }

  /** Asks the planning node to assign the partitions for these values of `replicas`. */
  requestPartitions(wants: readonly number[]): void {
    if (!wants.every((replicas) => this.statusOf(this.#self).wants?.includes(replicas))) this.announce({ wants });
  }

  #publish(place: Place, placement: Placement): void {
    if (this.adopt(place, placement) !== placement) return;
    const { epoch, by, owners, next } = placement;
    const earlier = this.previousOwners(place);
    const stored: StoredPlacement = { epoch, by, owners, next, ...(earlier.length === 0 ? {} : { earlier }) };
    this.#placements.set(keyOf(place), stored as unknown as Json);
  }

  #addPreviousOwners(place: Place, members: readonly string[]): void {
    if (members.length === 0) return;
    this.#previousOwners.set(keyOf(place), new Set([...this.previousOwners(place), ...members]));
    for (const listener of this.#previousOwnersListeners) listener();
  }

  #loadStatus(name: string): void {
    const { was, whole } = this.statusOf(name);
    if (was !== undefined && whole === undefined) this.noteRenamed(name, was);
  }

  #loadPlacement(key: string): void {
    for (const value of this.#placements.all(key)) {
      const { epoch, by, owners, next, earlier = NO_NODES } = value as unknown as StoredPlacement;
      this.#addPreviousOwners(placeOf(key), earlier);
      this.adopt(placeOf(key), new Placement(epoch, by, { owners, next }));
    }
  }
}
