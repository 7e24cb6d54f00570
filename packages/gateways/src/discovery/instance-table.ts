/** The registered instances in memory, with the index of each service. Pure. */
import type { InstanceRecordName, InstanceStatus, ServiceInstance } from '@quorate/patterns/discovery';
import { NODE_SERVICE, nodeRecordKey } from './nodes.ts';

/** An instance in the registry. */
export interface RegistryEntry {
  /** The key of its record. */
  readonly key: string;
  readonly name: InstanceRecordName;
  readonly instance: ServiceInstance;
  /** The duration of its lease. Undefined if it was registered through Consul's API, and therefore has none. */
  readonly ttlMs: number | undefined;
  /** Whether its lease has expired. */
  readonly isLost: boolean;
  readonly status: InstanceStatus;
  readonly createRevision: number;
  /** The revision at which the record's content last changed. */
  readonly modRevision: number;
}

/** What a blocking query can wait for: any change, a change to the names and tags of services, or one service. */
export type Topic = 'any' | 'services' | `service/${string}`;

/** Services that no longer exist keep their index, up to this many. */
const REMOVED_SERVICES_MAX = 10_000;

/** Groups entries by some property. */
class Groups {
  readonly #groups = new Map<string, Set<RegistryEntry>>();

  get names(): Iterable<string> {
    return this.#groups.keys();
  }

  get size(): number {
    return this.#groups.size;
  }

  has(name: string): boolean {
    return this.#groups.has(name);
  }

  /** Returns a group, sorted by key. */
  get(name: string): RegistryEntry[] {
    return [...(this.#groups.get(name) ?? [])].sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  add(name: string, entry: RegistryEntry): void {
    this.#groups.getOrInsertComputed(name, () => new Set()).add(entry);
  }

  delete(name: string, entry: RegistryEntry): void {
    const group = this.#groups.get(name);
    if (group?.delete(entry) === true && group.size === 0) this.#groups.delete(name);
  }
}

/** The instances of a `RegistryView`. All lists are sorted by service and id. */
export class InstanceTable {
  readonly #entries = new Map<string, RegistryEntry>();
  readonly #byService = new Groups();
  readonly #byId = new Groups();
  readonly #byCheck = new Groups();
  readonly #indexes = new Map<Topic, number>();
  /** The index of every topic that is not in `#indexes`. Invariant: none of them has changed after it. */
  #floor = 1;

  get size(): number {
    return this.#entries.size;
  }

  /** Whether any instance has a check that the cluster must run. */
  get hasChecks(): boolean {
    return this.#byCheck.size > 0;
  }

  /** The names of all services, in lower case. */
  get services(): string[] {
    return [...this.#byService.names].filter((name) => name !== NODE_SERVICE).sort();
  }

  get all(): RegistryEntry[] {
    return this.services.flatMap((service) => this.ofService(service));
  }

  /** The records of the nodes that have checks or are in maintenance. They are not part of any service. */
  get nodes(): RegistryEntry[] {
    return this.#byService.get(NODE_SERVICE);
  }

  /** Returns the record of a node, if it has one. */
  ofNode(node: string): RegistryEntry | undefined {
    return this.#entries.get(nodeRecordKey(node));
  }

  /** Whether a node is in maintenance or has a critical check. */
  isNodeDown(node: string): boolean {
    return this.ofNode(node)?.status === 'critical';
  }

  get(key: string): RegistryEntry | undefined {
    return this.#entries.get(key);
  }

  /** `service` must be in lower case. */
  ofService(service: string): RegistryEntry[] {
    return service === NODE_SERVICE ? [] : this.#byService.get(service);
  }

  /** Returns the instances without a lease that have this id. */
  withId(id: string): RegistryEntry[] {
    return this.#byId.get(id);
  }

  /** Returns the instances without a lease that have this check. */
  withCheck(checkId: string): RegistryEntry[] {
    return this.#byCheck.get(checkId);
  }

  /** Returns a number that rises whenever the topic changes, and is at least the revision of that change. */
  indexOf(topic: Topic): number {
    return this.#indexes.get(topic) ?? this.#floor;
  }

  /** Adds, replaces or removes an entry. Returns the topics that this changes; pass them to `advance`. */
  set(key: string, entry: RegistryEntry | undefined): Topic[] {
    const before = this.#entries.get(key);
    if (before !== undefined) this.#group('delete', before);
    if (entry === undefined) this.#entries.delete(key);
    else {
      this.#entries.set(key, entry);
      this.#group('add', entry);
    }
    const service = (entry ?? before)?.name.service;
    if (service === undefined) return [];
    if (service === NODE_SERVICE) {
      // The health of a service includes the checks of its nodes.
      const onNode = this.all.filter(({ instance }) => instance.node === (entry ?? before)!.instance.node);
      return ['any', ...onNode.map(({ name }): Topic => `service/${name.service}`)];
    }
    const listed = (each: RegistryEntry | undefined): string =>
      JSON.stringify([each?.instance.service, each?.instance.tags]);
    return ['any', `service/${service}`, ...(listed(before) === listed(entry) ? [] : ['services' as const])];
  }

  /** Raises the indexes of topics that changed at `revision`. */
  advance(topics: Iterable<Topic>, revision: number): void {
    // Records and leases arrive through separate watches, so a change can have a lower revision than an earlier one.
    for (const topic of topics) this.#indexes.set(topic, Math.max(revision, this.indexOf(topic) + 1));
    if (this.#indexes.size > this.#byService.size + REMOVED_SERVICES_MAX) this.#forgetRemovedServices();
  }

  /** Notes that changes up to `revision` may have been missed, such as the removal of a service's last instance. */
  raiseFloor(revision: number): void {
    this.#floor = Math.max(this.#floor, revision);
  }

  #forgetRemovedServices(): void {
    for (const [topic, index] of this.#indexes) {
      if (!topic.startsWith('service/') || this.#byService.has(topic.slice('service/'.length))) continue;
      this.raiseFloor(index);
      this.#indexes.delete(topic);
    }
  }

  #group(action: 'add' | 'delete', entry: RegistryEntry): void {
    this.#byService[action](entry.name.service, entry);
    if (entry.ttlMs !== undefined) return;
    this.#byId[action](entry.instance.id, entry);
    for (const { id } of entry.instance.checks) this.#byCheck[action](id, entry);
  }
}
