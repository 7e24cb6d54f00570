import type { GroupStatus, RaftCounters, RaftGroup } from '../../raft/index.ts';
import { DirectoryLeader, type DirectoryLeaderParts } from '../directory/directory-leader.ts';
import { DirectoryMachine } from '../directory/directory-machine.ts';
import { RangeLeader } from '../leader/range-leader.ts';
import { RangeMachine } from '../machine/range-machine.ts';
import { DIRECTORY_GROUP, type Directory, FIRST_RANGE } from '../protocol/directory.ts';
import type { GroupReport, Sync } from '../protocol/messages.ts';
import { ALL_KEYS, NO_KEYS } from '../protocol/spans.ts';
import type { ReplicaSummary } from '../protocol/status.ts';
import type { Leadership } from '../support/leadership.ts';
import { loadManifest, type ReplicaRecord } from './manifest.ts';
import { Replica } from './replica.ts';
import { ReplicaStorage, type ReplicaStorageParts } from './replica-storage.ts';

export type ReplicasParts = ReplicaStorageParts & Omit<DirectoryLeaderParts, 'env' | 'leadership' | 'machine'>;

/** The groups that this node should host, each with the founders to start it with if it is new here. */
interface Assignment {
  readonly version: number;
  readonly groups: ReadonlyMap<number, readonly number[]>;
}

/** Creates and removes this node's replicas as the directory says. */
export class Replicas {
  readonly #parts: ReplicasParts;
  readonly #running = new Map<number, Replica>();
  readonly #ranges = new Map<number, RangeMachine>();
  #storage: ReplicaStorage | undefined;
  /** The latest assignment, until `#reconcile` takes it. */
  #assigned: Assignment | undefined;
  #reconciling: Promise<void> | undefined;
  #sizeBytes = 0;
  #isClosed = false;

  constructor(parts: ReplicasParts) {
    this.#parts = parts;
  }

  get isOpen(): boolean {
    return this.#storage !== undefined;
  }

  get counters(): RaftCounters | undefined {
    return this.#storage?.counters;
  }

  /** The size of all replicas at the last tick. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  *statuses(): Generator<readonly [number, GroupStatus], void> {
    for (const [id, { status }] of this.#running) yield [id, status];
  }

  summaries(): readonly ReplicaSummary[] {
    return Array.from(this.#running, ([range, { status }]) => {
      const state = this.#ranges.get(range)?.state;
      return {
        range,
        isLeader: status.role === 'leader',
        isCatchingUp: status.damaged || status.commitIndex === 0,
        appliedIndex: status.appliedIndex,
        lastIndex: status.lastIndex,
        sizeBytes: state?.versions.usage.sizeBytes ?? 0,
        keys: state?.versions.usage.keys ?? 0,
        locks: state?.locks.size ?? 0,
        decisions: state?.outcomes.decisions.size ?? 0,
        aborts: state?.outcomes.aborts ?? 0,
      };
    });
  }

  get(group: number): Replica | undefined {
    return this.#running.get(group);
  }

  /** Starts the replicas on the disk. Without any, it writes nothing. */
  async open(): Promise<void> {
    const manifest = await loadManifest(this.#parts.env.disk, this.#parts.path);
    if (manifest === undefined) return;
    const storage = await ReplicaStorage.open(this.#parts, manifest);
    this.#storage = storage;
    for (const record of manifest.replicas) await this.#start(storage, record);
    const used = new Set(manifest.replicas.map(({ slot }) => slot));
    for (let slot = 1; slot < manifest.nextSlot; slot++) if (!used.has(slot)) await storage.erase(slot);
  }

  /** Creates the directory's group. Any directory overrides this, so a late request does nothing. */
  found(founders: readonly number[]): void {
    if (this.#parts.router.directory !== undefined) return;
    this.#assign({ version: 0, groups: new Map([[DIRECTORY_GROUP, founders]]) });
  }

  follow({ version, groups }: Directory): void {
    const { self } = this.#parts.peers;
    const own = groups.filter(({ hosts }) => hosts.includes(self));
    this.#assign({
      version,
      groups: new Map(own.map(({ id, isFounding, replicas }) => [id, isFounding ? replicas : []])),
    });
  }

  sync(sync: Sync): readonly GroupReport[] {
    return [...this.#running].flatMap(([id, replica]) => {
      const entry = this.#parts.router.group(id);
      return (entry && replica.sync(entry, sync)) ?? [];
    });
  }

  tick(): void {
    for (const replica of this.#running.values()) replica.tick();
    this.#sizeBytes = 0;
    for (const { state } of this.#ranges.values()) this.#sizeBytes += state.versions.usage.sizeBytes;
  }

  async handOver(): Promise<void> {
    await Promise.all(Array.from(this.#running.values(), (replica) => replica.handOver()));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#reconciling?.catch(() => {});
    for (const replica of this.#running.values()) replica.stop();
    await this.#storage?.close();
  }

  #assign(assignment: Assignment): void {
    this.#assigned = assignment;
    if (this.#reconciling !== undefined) return;
    this.#reconciling = Promise.resolve().then(() => this.#reconcile());
    this.#parts.spawn(this.#reconciling);
  }

  async #reconcile(): Promise<void> {
    while (this.#assigned !== undefined && !this.#isClosed) {
      const assignment = this.#assigned;
      this.#assigned = undefined;
      if (assignment.groups.size > 0) this.#storage ??= await ReplicaStorage.open(this.#parts, undefined);
      if (this.#storage !== undefined) await this.#adopt(this.#storage, assignment);
    }
    this.#reconciling = undefined;
  }

  async #adopt(storage: ReplicaStorage, { version, groups }: Assignment): Promise<void> {
    const { manifest } = storage;
    // A deposed leader of the directory can send a version from before this node's restart.
    if (version < manifest.version) return;
    const kept = manifest.replicas.filter(({ group }) => groups.has(group));
    const removed = manifest.replicas.filter(({ group }) => !groups.has(group));
    const added = [...groups]
      .filter(([group]) => !this.#running.has(group))
      .map(([group, founders], i) => ({ group, slot: manifest.nextSlot + i, founders }));
    if (added.length + removed.length === 0) return;
    await storage.save({
      ...manifest,
      version,
      nextSlot: manifest.nextSlot + added.length,
      replicas: [...kept, ...added],
    });
    for (const record of added) {
      const group = await this.#start(storage, record);
      if (record.founders[0] === this.#parts.peers.self) group.campaign();
    }
    for (const { group, slot } of removed) {
      this.#running.get(group)!.stop();
      this.#running.delete(group);
      this.#ranges.delete(group);
      await storage.stop(group);
      await storage.erase(slot);
    }
  }

  async #start(storage: ReplicaStorage, record: ReplicaRecord): Promise<RaftGroup> {
    const { env, spawn, router, settings, rollCall } = this.#parts;
    const id = record.group;
    const machine =
      id === DIRECTORY_GROUP
        ? new DirectoryMachine()
        : new RangeMachine(id === FIRST_RANGE ? ALL_KEYS : NO_KEYS, storage.spaceOf(record.slot));
    const group = await storage.start(record, machine);
    const isFull = (): boolean => this.#sizeBytes > settings.quotaBytes;
    const lead = (leadership: Leadership): RangeLeader | DirectoryLeader =>
      machine instanceof RangeMachine
        ? new RangeLeader({ ...this.#parts, leadership, state: machine.state, isFull })
        : new DirectoryLeader({ ...this.#parts, leadership, machine });
    const onLeader = (node: number, term: number): void => router.learnLeader({ group: id, node, term });
    this.#running.set(id, new Replica({ env, id, group, spawn, rollCall, lead, onLeader }));
    if (machine instanceof RangeMachine) this.#ranges.set(id, machine);
    return group;
  }
}
