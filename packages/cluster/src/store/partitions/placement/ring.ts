/**
 * Who keeps which partitions, as far as is known here. It is data of its own, which all processes have: each partition has an entry that anybody can replace by one of a later epoch.
 * Where there is a consistent core, only by one that this has committed.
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

/** For all time: a key never changes its partition. */
export const PARTITIONS = 128;

const NOTHING: PartitionTable<Placement> = PartitionTable.empty(PARTITIONS);
const NOBODY: readonly string[] = [];

/** A process that can be a replica of partitions. */
export interface StorageNode {
  /** The process's address. */
  readonly name: string;
  /** Its failure domain, if it has one. */
  readonly zone?: string;
}

/** What is known of one that takes part; all but `whole`, `stops` and `wants` only when it has a disk. */
export interface NodeStatus {
  /** Another text for each time that it has started, and now and then while it runs. */
  readonly run?: string | undefined;
  /** What it was called before. */
  readonly was?: string | undefined;
  /** For a while, the last `run` of another that had this name, and may be about to come back under a new one. */
  readonly before?: string | undefined;
  /** The number of its run as a member, once that has all of what it keeps. */
  readonly whole?: number | undefined;
  /** The number of its run as a member, once that is about to stop: it is asked to write only where no other owner is. */
  readonly stops?: number | undefined;
  /** Numbers of copies that it uses, and for which it found no partitions: who plans may use none of them. */
  readonly wants?: readonly number[] | undefined;
}

interface Stored extends Owners {
  readonly epoch: number;
  readonly by: string;
  /** See `Ring.earlier`: for those who never see the placement that has lost. */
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
  readonly #keepers: MetadataMap;
  readonly #core: CoreLink;
  readonly #proposals: Proposals;
  /** By how many copies. */
  readonly #tables: Map<number, PartitionTable<Placement>> = new Map();
  readonly #listeners: Set<(place: Place) => void> = new Set();
  /** By place. Invariant: none is empty. */
  readonly #earlier: Map<string, Set<string>> = new Map();
  readonly #earlierListeners: Set<() => void> = new Set();
  #hasCommitted = false;
  /** Until a placement changes. */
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
    this.#keepers = new MetadataMap(host, KEEPERS);
    this.#placements.onChange((key) => this.#read(key));
    for (const key of this.#placements.names) this.#read(key);
    this.#keepers.onChange((name) => this.#readKeeper(name));
    for (const name of this.#keepers.names) this.#readKeeper(name);
  }

  at({ replicas, partition }: Place): Placement | undefined {
    return this.#tables.get(replicas)?.entries[partition];
  }

  /** By partition; undefined where nobody keeps it yet. */
  all(replicas: number): readonly (Placement | undefined)[] {
    return (this.#tables.get(replicas) ?? NOTHING).entries;
  }

  /** Who is that of any partition. */
  named(role: 'owners' | 'writers'): ReadonlySet<string> {
    const namesIn = (replicas: number): string[] => this.all(replicas).flatMap((placed) => placed?.[role] ?? []);
    this.#named[role] ??= new Set(this.replicas.flatMap(namesIn));
    return this.#named[role];
  }

  /** What that one keeps, or is to keep. */
  heldBy(name: string): Place[] {
    return [...this.#tables].flatMap(([replicas, table]) =>
      table.heldBy(name).map((partition) => ({ replicas, partition })),
    );
  }

  /** For how many copies there are partitions. */
  get replicas(): number[] {
    return [...this.#tables.keys()];
  }

  /** Grows with each change of a placement. */
  get version(): number {
    return [...this.#tables.values()].reduce((sum, { epoch }) => sum + epoch, 0);
  }

  /** Changes go through a core. For good, once one has: who cannot reach it must not take that for leave to decide alone. */
  get hasCore(): boolean {
    return this.#hasCommitted || this.#core.isKnown;
  }

  /** Changes that were asked for here are on their way to the core. */
  get isProposing(): boolean {
    return this.#proposals.isBusy;
  }

  /** Keeps the later one, and returns it. */
  adopt(place: Place, placement: Placement): Placement {
    const known = this.at(place);
    const before = this.#tables.get(place.replicas) ?? NOTHING;
    const table = before.adopt(place.partition, placement);
    const [later, lost] = table.entries[place.partition] === placement ? [placement, known] : [known!, placement];
    // After a move each owner has heard those before it. Here one may not have.
    if (lost !== undefined && !later.owners.every((owner) => lost.writers.includes(owner)))
      this.#addPreviousOwners(place, lost.writers);
    if (table === before) return known!;
    this.#tables.set(place.replicas, table);
    this.#named = {};
    this.#hasCommitted ||= placement.isCommitted;
    for (const listener of [...this.#listeners]) listener(place);
    return placement;
  }

  /** Tells all that it is so from now on. With a core that is later, and not at all when it is away or somebody else was first: look again. */
  change(place: Place, owners: Owners): void {
    const epoch = (this.at(place)?.epoch ?? 0) + 1;
    // Another process of this name may have made another one of this epoch, of which nobody had heard.
    const by = `${this.#self} ${hashKey(JSON.stringify([owners.owners, owners.next])).toString(36)}`;
    if (this.hasCore) this.#proposals.add(place, new Placement(epoch, COMMITTED + this.#self, owners));
    else this.#publish(place, new Placement(epoch, by, owners));
  }

  onChange(listener: (place: Place) => void): void {
    this.#listeners.add(listener);
  }

  /** Who has kept it by another placement than the one that counts, and may have what its owners lack: see `earlier-owners.ts`. */
  earlier(place: Place): readonly string[] {
    return this.#earlier.size === 0 ? NOBODY : [...(this.#earlier.get(keyOf(place)) ?? NOBODY)];
  }

  /** The places of which there are such. */
  get contested(): Place[] {
    return [...this.#earlier.keys()].map(placeOf);
  }

  /** It has the disk of `was`. Those who go by that name now may have nothing, and take themselves for whole once they have heard each other. */
  noteRenamed(name: string, was: string): void {
    for (const place of this.heldBy(was)) this.#addPreviousOwners(place, [name]);
  }

  removePreviousOwner(place: Place, member: string): void {
    const earlier = this.#earlier.get(keyOf(place));
    earlier?.delete(member);
    if (earlier?.size === 0) this.#earlier.delete(keyOf(place));
  }

  onPreviousOwners(listener: () => void): void {
    this.#earlierListeners.add(listener);
  }

  get keepers(): StorageNode[] {
    return this.#keepers.names.map((name) => {
      const { zone } = this.#keepers.all(name)[0] as Pick<StorageNode, 'zone'>;
      return zone === undefined ? { name } : { name, zone };
    });
  }

  statusOf(name: string): NodeStatus {
    return (this.#keepers.all(name)[0] ?? {}) as NodeStatus;
  }

  join({ name, ...about }: NodeStatus & { readonly name: string; readonly zone: string | undefined }): void {
    const known = Object.entries(about).filter(([, value]) => value !== undefined);
    this.#keepers.set(name, Object.fromEntries(known) as Json);
  }

  /** Of this process, while it takes part. */
  want(wants: readonly number[]): void {
    if (!wants.every((replicas) => this.statusOf(this.#self).wants?.includes(replicas))) this.say({ wants });
  }

  /** The same. */
  say(changeLog: NodeStatus): void {
    const keeper = this.keepers.find(({ name }) => name === this.#self);
    if (keeper !== undefined)
      this.join({ ...this.statusOf(this.#self), name: keeper.name, zone: keeper.zone, ...changeLog });
  }

  leave(name: string): void {
    this.#keepers.remove(name);
  }

  #publish(place: Place, placement: Placement): void {
    if (this.adopt(place, placement) !== placement) return;
    const { epoch, by, owners, next } = placement;
    const earlier = this.earlier(place);
    const stored: Stored = { epoch, by, owners, next, ...(earlier.length === 0 ? {} : { earlier }) };
    this.#placements.set(keyOf(place), stored as unknown as Json);
  }

  #addPreviousOwners(place: Place, members: readonly string[]): void {
    if (members.length === 0) return;
    this.#earlier.set(keyOf(place), new Set([...this.earlier(place), ...members]));
    for (const listener of this.#earlierListeners) listener();
  }

  #readKeeper(name: string): void {
    const { was, whole } = this.statusOf(name);
    if (was !== undefined && whole === undefined) this.noteRenamed(name, was);
  }

  #read(key: string): void {
    for (const value of this.#placements.all(key)) {
      const { epoch, by, owners, next, earlier = NOBODY } = value as unknown as Stored;
      this.#addPreviousOwners(placeOf(key), earlier);
      this.adopt(placeOf(key), new Placement(epoch, by, { owners, next }));
    }
  }
}
