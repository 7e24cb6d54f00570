/**
 * One change to a `ServiceCatalog`, the versioned set of all service instances that a registry keeps and caches follow.
 * Each change has its own revision. Recent changes are retained so that a watcher can resume (see `StateWatch` in
 * `leases`).
 *
 * The catalog holds at most `instancesMax` instances and retains `changesMax` changes. Pure. A change is O(log n), and
 * the service's sorted list is rebuilt on the next read.
 */
import { assert, textKey } from '../../base/index.ts';
import { RevisionLog } from '../../leases/revision-log.ts';
import type { WatchSource } from '../../leases/state-watch.ts';
import type { WatchRange } from '../../leases/watcher.ts';
import { parseIpAddress, reverseName } from '../dns/ip-address.ts';
import type { Instance } from './instance.ts';

export interface InstanceChange {
  readonly revision: number;
  readonly service: string;
  readonly id: string;
  /** The new state, or undefined if the instance was removed. */
  readonly instance: Instance | undefined;
}

export interface ServiceCatalogOptions {
  /** Maximum number of instances. Default 10,000. */
  readonly instancesMax?: number;
  /** Number of recent changes retained so that watchers can resume. Default 10,000. */
  readonly changesMax?: number;
}

interface Service {
  readonly byId: Map<string, Instance>;
  /** Cached list sorted by id, cleared on every change. */
  sorted: readonly Instance[] | undefined;
}

const NO_INSTANCES: readonly Instance[] = [];

/** Returns an instance's watch key. The keys of one service form a contiguous range. */
export function instanceKey(service: string, id: string): string {
  return `${service}/${id}`;
}

/** Returns the watch range for one service, or for all services if none is given. */
export function serviceRange(service?: string): WatchRange {
  // '0' is the character after '/'.
  return service === undefined
    ? { low: '', high: undefined, single: false }
    : { low: `${service}/`, high: `${service}0`, single: false };
}

/** Host names have no reverse name. */
function reverseNamesOf({ addresses }: Instance): string[] {
  return addresses.flatMap((address) => parseIpAddress(address) ?? []).map(reverseName);
}

/** A versioned, watchable set of service instances. */
export class ServiceCatalog implements WatchSource<InstanceChange> {
  readonly log: RevisionLog<InstanceChange> = new RevisionLog<InstanceChange>();
  readonly #instancesMax: number;
  readonly #changesMax: number;
  readonly #services = new Map<string, Service>();
  /** The instances at each address, keyed by the address's reverse DNS name. */
  readonly #byAddress = new Map<string, Set<Instance>>();
  #size = 0;
  #revision = 0;
  #compactRevision = 1;

  constructor(options: ServiceCatalogOptions = {}) {
    const { instancesMax = 10_000, changesMax = 10_000 } = options;
    assert(instancesMax > 0, `instancesMax must be > 0, not ${instancesMax}`);
    assert(changesMax >= 0, `changesMax must be >= 0, not ${changesMax}`);
    this.#instancesMax = instancesMax;
    this.#changesMax = changesMax;
  }

  get size(): number {
    return this.#size;
  }

  get isFull(): boolean {
    return this.#size >= this.#instancesMax;
  }

  /** The revision of the latest change, or 0 if there has been none. */
  get revision(): number {
    return this.#revision;
  }

  /** The oldest retained revision. A watcher that needs an earlier one must load a snapshot. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** The names of the services that have instances, in no particular order. */
  get services(): Iterable<string> {
    return this.#services.keys();
  }

  has(service: string): boolean {
    return this.#services.has(service);
  }

  get(service: string, id: string): Instance | undefined {
    return this.#services.get(service)?.byId.get(textKey(id, 'an id'));
  }

  /** Returns the service's instances, sorted by id. The array is cached until the service changes. */
  instancesOf(service: string): readonly Instance[] {
    const known = this.#services.get(service);
    if (known === undefined) return NO_INSTANCES;
    known.sorted ??= [...known.byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    return known.sorted;
  }

  /** Iterates over all instances, grouped by service. */
  *all(): Generator<Instance, void> {
    for (const { byId } of this.#services.values()) yield* byId.values();
  }

  /** Returns the instances at an address, given as its `reverseName`. */
  withReverseName(name: string): Iterable<Instance> {
    return this.#byAddress.get(name) ?? NO_INSTANCES;
  }

  /**
   * Adds or updates an instance at the next revision. Throws `RangeError` if a new instance does not fit; check
   * `isFull` first.
   */
  put(instance: Omit<Instance, 'revision' | 'createdRevision'>): Instance {
    const before = this.get(instance.service, instance.id);
    const revision = this.#revision + 1;
    const stored: Instance = { ...instance, revision, createdRevision: before?.createdRevision ?? revision };
    this.apply({ revision, service: instance.service, id: instance.id, instance: stored });
    return stored;
  }

  /** Removes the instance at the next revision, if it exists. */
  remove(service: string, id: string): void {
    if (this.get(service, id) === undefined) return;
    this.apply({ revision: this.#revision + 1, service, id, instance: undefined });
  }

  /** Applies a change from another catalog. Revisions must increase, but may have gaps. */
  apply(change: InstanceChange): void {
    const { revision, service, id, instance } = change;
    assert(
      revision > this.#revision,
      `changes must be applied in order, but revision ${revision} came after ${this.#revision}`,
    );
    const before = this.get(service, id);
    if (before === undefined && instance !== undefined && this.isFull)
      throw new RangeError(`a catalog holds at most ${this.#instancesMax} instances`);
    if (before !== undefined) this.#take(before);
    if (instance !== undefined) this.#place(instance);
    this.#revision = revision;
    this.log.append(change);
  }

  /** Replaces the contents with a snapshot taken at `revision`, and discards the change history. */
  load(instances: Iterable<Instance>, revision: number): void {
    assert(
      revision >= this.#revision,
      `the snapshot must not be older than the catalog: its revision is ${revision}, and the catalog is at ${this.#revision}`,
    );
    this.#services.clear();
    this.#byAddress.clear();
    this.#size = 0;
    for (const instance of instances) {
      if (this.isFull) throw new RangeError(`a catalog holds at most ${this.#instancesMax} instances`);
      this.#place(instance);
    }
    this.#revision = revision;
    this.log.dropBefore(this.log.end);
    this.#compactRevision = revision + 1;
  }

  /** Discards all but the last `changesMax` changes. Call it only after watchers have been flushed. */
  trim(): void {
    const from = this.log.end - this.#changesMax;
    if (from <= this.log.first) return;
    this.#compactRevision = from === this.log.end ? this.#revision + 1 : this.log.at(from).revision;
    this.log.dropBefore(from);
  }

  #place(instance: Instance): void {
    let service = this.#services.get(instance.service);
    if (service === undefined) {
      service = { byId: new Map(), sorted: undefined };
      this.#services.set(instance.service, service);
    }
    service.byId.set(textKey(instance.id, 'an id'), instance);
    service.sorted = undefined;
    this.#size += 1;
    for (const name of reverseNamesOf(instance)) {
      const there = this.#byAddress.get(name);
      if (there === undefined) this.#byAddress.set(name, new Set([instance]));
      else there.add(instance);
    }
  }

  #take(instance: Instance): void {
    const service = this.#services.get(instance.service)!;
    service.byId.delete(textKey(instance.id, 'an id'));
    service.sorted = undefined;
    this.#size -= 1;
    if (service.byId.size === 0) this.#services.delete(instance.service);
    for (const name of reverseNamesOf(instance)) {
      const there = this.#byAddress.get(name);
      there?.delete(instance);
      if (there?.size === 0) this.#byAddress.delete(name);
    }
  }
}
