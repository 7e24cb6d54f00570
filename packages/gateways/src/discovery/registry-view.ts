/**
 * A node's copy of the service registry, which the Consul gateway, the DNS gateway and the health checker share.
 *
 * It follows the instance records and their lease keys. A leased instance is lost when it has no lease key and no
 * recent heartbeat. The second condition covers the moment after an outage in which a live instance replaces its lease.
 */
import { toText } from '@quorate/cluster/client';
import type { Core, KeyValue, WatchEvent } from '@quorate/cluster/core';
import type { Env, Metric } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import {
  decodeInstanceRecord,
  type Freshness,
  type InstanceRecord,
  type InstanceRecordName,
  instanceStatus,
} from '@quorate/patterns/discovery';
import { InstanceTable, type RegistryEntry, type Topic } from './instance-table.ts';
import { INSTANCE_KEYS, siblingOf } from './keys.ts';
import { PrefixFeed } from './prefix-feed.ts';

/** The parts of `Env` that service discovery needs. */
export type DiscoveryEnv = Pick<Env, 'clock' | 'timers' | 'tasks' | 'random' | 'log'>;

/** Receives the changes of a {@link RegistryView}. */
export interface RegistryListener {
  /** The entries with these keys were added, replaced or removed, which changed the topics. */
  changed(keys: ReadonlySet<string>, topics: ReadonlySet<Topic>): void;
  /** An instance reported on a TTL check. Without `checkId`, it may have reported on any. */
  reported?(key: string, checkId: string | undefined): void;
}

interface StoredInstance {
  readonly name: InstanceRecordName;
  readonly text: string;
  readonly record: InstanceRecord;
  readonly createRevision: number;
  /** The revision at which `text` last changed. */
  readonly modRevision: number;
  /** The key's current revision. */
  revision: number;
  reportRevision: number;
  heartbeatAt: number;
  /** Set while only a recent heartbeat keeps the instance alive. */
  graceTimer?: Disposable | undefined;
}

/**
 * A heartbeat counts as recent for this fraction of the TTL. Instances send four per TTL, and renew leases three times.
 */
const GRACE_FRACTION = 0.6;
const FRESHNESS_INTERVAL_MS = 1000;
const STALE_AFTER_MS = 5000;
const SYNC_TIMEOUT_MS = 5000;

/** A live copy of the cluster's service registry. Dispose of it after the gateways that use it. */
export class RegistryView implements Disposable {
  /** The instances. Do not use them until `isLoaded`. */
  readonly table: InstanceTable = new InstanceTable();
  readonly #env: DiscoveryEnv;
  readonly #core: Core;
  readonly #feeds: readonly PrefixFeed[];
  readonly #listeners = new Set<RegistryListener>();
  readonly #stored = new Map<string, StoredInstance>();
  /** The lease keys of each record. */
  readonly #leases = new Map<string, Set<string>>();
  readonly #unloaded = new Set(['records', 'leases']);
  #nextSync: Promise<number> | undefined;
  #currentAt: Instant;
  #freshnessTimer: Disposable | undefined;

  /** Starts loading in the background. `core` must not be restricted to a user's permissions. */
  constructor(env: DiscoveryEnv, core: Core) {
    this.#env = env;
    this.#core = core;
    this.#currentAt = env.clock.monotonic();
    this.#feeds = [
      new PrefixFeed(env, core, INSTANCE_KEYS.records, {
        loaded: (entries, revision) => this.#loadRecords(entries, revision),
        changed: (events) => this.#changeRecords(events),
      }),
      new PrefixFeed(env, core, INSTANCE_KEYS.leases, {
        loaded: (entries, revision) => this.#loadLeases(entries, revision),
        changed: (events) => this.#changeLeases(events),
      }),
    ];
    this.#trackFreshness();
  }

  /** Whether the registry has been read from a majority since this node started. */
  get isLoaded(): boolean {
    return this.#unloaded.size === 0;
  }

  /** How long ago this node was last known to be up to date, to within a second. */
  get freshness(): Freshness {
    const ageMs = Math.max(0, this.#env.clock.monotonic() - this.#currentAt - FRESHNESS_INTERVAL_MS);
    return { ageMs, isStale: ageMs > STALE_AFTER_MS };
  }

  /** The number of instances by status. */
  get metrics(): Metric[] {
    const counts = { passing: 0, warning: 0, draining: 0, critical: 0 };
    for (const { status } of this.table.all) counts[status] += 1;
    const samples = Object.entries(counts).map(([status, value]) => ({ labels: { status }, value }));
    const help = 'Registered service instances, by status.';
    return [{ name: 'quorate_registry_instances', help, type: 'gauge', samples: this.isLoaded ? samples : [] }];
  }

  /** Returns the current revisions of a record and of its TTL report, for conditional writes. 0 means absent. */
  revisionsOf(key: string): { readonly record: number; readonly report: number } {
    const stored = this.#stored.get(key);
    return { record: stored?.revision ?? 0, report: stored?.reportRevision ?? 0 };
  }

  /** Adds a listener, until the result is disposed of. */
  subscribe(listener: RegistryListener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /**
   * Resolves with the cluster's revision once the copy contains every change that was acknowledged before the call.
   * Rejects with `CoreError` if there is no leader. All calls of one event loop turn share one round trip.
   */
  sync(): Promise<number> {
    this.#nextSync ??= new Promise<void>((resolve) => this.#env.tasks.defer(resolve)).then(async () => {
      this.#nextSync = undefined;
      await this.#core.barrier?.('read the service registry', { timeoutMs: SYNC_TIMEOUT_MS });
      const { revision } = this.#core.status;
      await Promise.all(this.#feeds.map((feed) => feed.reach(revision)));
      return revision;
    });
    return this.#nextSync;
  }

  /** Stops following the registry. */
  [Symbol.dispose](): void {
    for (const feed of this.#feeds) feed[Symbol.dispose]();
    for (const { graceTimer } of this.#stored.values()) graceTimer?.[Symbol.dispose]();
    this.#freshnessTimer?.[Symbol.dispose]();
  }

  #trackFreshness(): void {
    const now = this.#env.clock.monotonic();
    if (this.#core.status.raft.leader !== undefined && this.#core.isCurrent !== false) this.#currentAt = now;
    this.#freshnessTimer = this.#env.timers.at(Instant.add(now, FRESHNESS_INTERVAL_MS), () => this.#trackFreshness());
  }

  #loadRecords(entries: readonly KeyValue[], revision: number): void {
    const present = new Map(entries.map((kv) => [toText(kv.key), kv]));
    const touched = new Set([...this.#stored.keys(), ...present.keys()]);
    for (const key of touched) this.#store(key, present.get(key));
    for (const [key, { modRevision }] of present) {
      const sibling = siblingOf(key);
      const stored = sibling?.kind === 'report' ? this.#stored.get(sibling.record) : undefined;
      if (stored !== undefined) stored.reportRevision = modRevision;
    }
    this.#loaded('records', touched, revision);
    for (const key of this.#stored.keys()) for (const listener of this.#listeners) listener.reported?.(key, undefined);
  }

  #loadLeases(entries: readonly KeyValue[], revision: number): void {
    this.#leases.clear();
    for (const { key } of entries) this.#setLease(toText(key), true);
    this.#loaded('leases', this.#stored.keys(), revision);
  }

  #loaded(part: string, touched: Iterable<string>, revision: number): void {
    this.#publish(touched, revision);
    this.#unloaded.delete(part);
    this.#currentAt = this.#env.clock.monotonic();
    this.table.raiseFloor(revision);
  }

  #changeRecords(events: readonly WatchEvent[]): void {
    const touched = new Set<string>();
    const reports: [record: string, checkId: string][] = [];
    for (const { type, kv } of events) {
      const key = toText(kv.key);
      const sibling = siblingOf(key);
      touched.add(sibling?.record ?? key);
      if (sibling === undefined) {
        this.#store(key, type === 'put' ? kv : undefined, this.#env.clock.monotonic());
        continue;
      }
      const stored = this.#stored.get(sibling.record);
      if (stored === undefined || type === 'delete') continue;
      if (sibling.kind === 'report') {
        stored.reportRevision = kv.modRevision;
        reports.push([sibling.record, toText(kv.value)]);
      } else if (this.table.get(sibling.record)?.isLost !== true) {
        // An observer that is about to delete a lost instance writes its heartbeat first, which must not revive it.
        stored.heartbeatAt = this.#env.clock.monotonic();
      }
    }
    this.#publish(touched, events.at(-1)?.kv.modRevision ?? 0);
    for (const [key, checkId] of reports) for (const listener of this.#listeners) listener.reported?.(key, checkId);
  }

  #changeLeases(events: readonly WatchEvent[]): void {
    const touched = events.flatMap(({ type, kv }) => this.#setLease(toText(kv.key), type === 'put') ?? []);
    this.#publish(touched, events.at(-1)?.kv.modRevision ?? 0);
  }

  /** A new record counts as a heartbeat at `writtenAt`, because it can arrive before its lease key. */
  #store(key: string, kv: KeyValue | undefined, writtenAt: number = Number.NEGATIVE_INFINITY): void {
    const name = INSTANCE_KEYS.nameOfRecord(key);
    if (name === undefined) return;
    const before = this.#stored.get(key);
    const text = kv === undefined ? '' : toText(kv.value);
    if (kv !== undefined && before?.text === text && before.createRevision === kv.createRevision) {
      before.revision = kv.modRevision;
      return;
    }
    before?.graceTimer?.[Symbol.dispose]();
    const record = decodeInstanceRecord(text);
    // The record must be under the key of its own service, to which the writer's permissions were limited.
    if (kv === undefined || record?.instance.service.toLowerCase() !== name.service)
      return void this.#stored.delete(key);
    const { createRevision, modRevision } = kv;
    const revisions = {
      createRevision,
      modRevision,
      revision: modRevision,
      reportRevision: before?.reportRevision ?? 0,
    };
    this.#stored.set(key, { name, text, record, ...revisions, heartbeatAt: writtenAt });
  }

  /** Returns the key of the record that the lease key belongs to. */
  #setLease(leaseKey: string, exists: boolean): string | undefined {
    const name = INSTANCE_KEYS.nameOfLease(leaseKey);
    if (name === undefined) return undefined;
    const key = INSTANCE_KEYS.record(name);
    const leases = this.#leases.get(key) ?? new Set();
    if (exists) this.#leases.set(key, leases.add(leaseKey));
    else if (leases.delete(leaseKey) && leases.size === 0) this.#leases.delete(key);
    return key;
  }

  /** Brings the table up to date for these keys, and notifies the listeners if that changes anything. */
  #publish(keys: Iterable<string>, revision: number): void {
    const [changed, topics] = [new Set<string>(), new Set<Topic>()];
    for (const key of keys) {
      const [before, entry] = [this.table.get(key), this.#entryOf(key)];
      if (before?.instance === entry?.instance && before?.isLost === entry?.isLost) continue;
      changed.add(key);
      for (const topic of this.table.set(key, entry)) topics.add(topic);
    }
    if (changed.size === 0) return;
    if (this.isLoaded) this.table.advance(topics, revision);
    else this.table.raiseFloor(revision);
    for (const listener of this.#listeners) listener.changed(changed, topics);
  }

  #entryOf(key: string): RegistryEntry | undefined {
    const stored = this.#stored.get(key);
    if (stored === undefined) return undefined;
    const { name, record, createRevision, modRevision } = stored;
    const isLost = !this.#isAlive(key, stored);
    const status = isLost ? 'critical' : instanceStatus(record.instance);
    return { key, name, ...record, isLost, status, createRevision, modRevision };
  }

  #isAlive(key: string, stored: StoredInstance): boolean {
    stored.graceTimer?.[Symbol.dispose]();
    const { ttlMs } = stored.record;
    if (ttlMs === undefined || this.#leases.has(key)) return true;
    const until = stored.heartbeatAt + ttlMs * GRACE_FRACTION;
    if (this.#env.clock.monotonic() >= until) return false;
    stored.graceTimer = this.#env.timers.at(Instant.of(until), () => this.#publish([key], this.#core.status.revision));
    return true;
  }
}
