import { Instant } from '@quorate/patterns/base';
import { ServiceRegistry } from '@quorate/patterns/discovery';
import type { RecordStore, StoredRecord } from '../../ports/backend.ts';
import { readRecords } from '../../runtime/async/read-records.ts';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import type { StopOptions } from '../../runtime/stop-signal.ts';
import { boundOption, checkAbove } from '../../runtime/validation/arguments.ts';
import { EncodedValue } from '../../runtime/values/codec.ts';
import { isSameValue } from '../../runtime/values/compare.ts';
import { forReader } from '../../runtime/values/shared-copy.ts';
import type { Values } from '../../runtime/values/values.ts';
import { pollChanges, untilClosed } from './polling.ts';
import { checkService, heartbeatsOf, registeredIn, valuesOf } from './registration.ts';

/** Options of `shared.instances()`. */
export interface InstancesOptions<V> extends StopOptions {
  /** Receives all instances after each change. If there are any, it is also called before `instances()` resolves. */
  readonly onChange?: ((all: readonly Instance<V>[]) => void) | undefined;
  /** Polling interval in milliseconds. Default 1,000. */
  readonly pollMs?: number;
}

/** A registered instance of a service. */
export interface Instance<V = unknown> {
  /** Its id, unique within the service. */
  readonly id: string;
  /** The value that it registered. */
  readonly value: V;
}

interface Seen<V> {
  readonly instance: Instance<V>;
  readonly revision: bigint;
  readonly ttlMs: number;
  heartbeat: bigint;
  /**
   * What happened since that heartbeat. `excused`: the backend accepted no writes. `hidden`: the instance is gone, but
   * this process may not delete its records.
   */
  state?: 'excused' | 'hidden' | undefined;
}

/** A gap between polls longer than this multiple of the usual one is treated as time without observation. */
const SLACK = 2;
/** After this many slow polls in a row, slow counts as usual. */
const POLLS_KEPT = 3;
/**
 * Concurrent removals. A poll starts another batch only if it is still fast, because the list is not updated meanwhile.
 */
const REMOVALS_MAX = 32;
const PROBE_HEARTBEAT = new TextEncoder().encode('{}');

/**
 * A live list of the instances of a service. Create it with `shared.instances()`.
 *
 * An instance is removed when this process has seen no heartbeat from it for its `ttlMs`. Clock skew has no effect.
 */
export class Instances<V> implements AsyncDisposable {
  /** The name of the service. */
  readonly service: string;
  readonly #env: EngineEnv;
  readonly #records: RecordStore;
  readonly #values: Values;
  readonly #onChange: (all: readonly Instance<V>[]) => void;
  readonly #pollMs: number;
  readonly #closing = new AbortController();
  readonly #seen = new Map<string, Seen<V>>();
  /** Tracks the instances' TTLs. Their values stay in the backend and are not validated here. */
  readonly #registry = new ServiceRegistry({
    faultOf: () => undefined,
    instancesMax: Number.POSITIVE_INFINITY,
    removeCriticalMs: Number.POSITIVE_INFINITY,
    changesMax: 0,
    // Each poll then expires up to a tenth of this number.
    expiriesPerSecondMax: 100_000,
  });
  #lookedAt: number | undefined;
  /** The durations of the last polls. */
  #tookMs: readonly number[] = [];
  /** The registry's clock. It stops while this process cannot poll. */
  #looked = Instant.of(0);
  #hasNews = false;
  #all: readonly Instance<V>[] = [];

  /** Reads the current instances and starts watching for changes. @internal */
  static async open<Tx, V>(
    context: Context<Tx>,
    service: string,
    options: InstancesOptions<V> = {},
  ): Promise<Instances<V>> {
    const instances = new Instances<V>(context as unknown as Context<unknown>, service, options);
    await instances.#poll();
    const { signal } = instances.#closing;
    void outsideAll(() =>
      pollChanges(context, valuesOf(service), instances.#pollMs, signal, (stopped) => instances.#poll(stopped)),
    );
    return instances;
  }

  private constructor(context: Context<unknown>, service: string, options: InstancesOptions<V>) {
    this.service = checkService(service);
    this.#env = context.env;
    this.#values = context.values;
    this.#records = withTimeouts(context.env, context.backend.records);
    this.#onChange = untilClosed(
      context,
      `onChange of service ${service}`,
      boundOption(options, 'onChange'),
      this.#closing.signal,
    );
    this.#pollMs = checkAbove('pollMs', options.pollMs ?? 1000, 0);
    this.#registry.watch(service, 0, ({ kind }) => {
      if (kind === 'events') this.#hasNews = true;
    });
  }

  /** The current instances, sorted by id and frozen. Each change produces a new array. */
  get all(): readonly Instance<V>[] {
    return forReader(this.#all);
  }

  /** Stops watching for changes. Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  /** Calls `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async #poll(stopped?: AbortSignal): Promise<void> {
    const begunAt = this.#env.clock.monotonic();
    const [values, heartbeats] = [valuesOf(this.service), heartbeatsOf(this.service)];
    const found = new Map(
      (await this.#records.list(values)).map(({ key, revision }) => [key.slice(values.length), revision]),
    );
    const alive = new Map(
      (await this.#records.list(heartbeats)).map(({ key, revision }) => [key.slice(heartbeats.length), revision]),
    );
    const unobservedMs = this.#count(begunAt);
    const now = this.#looked;
    const changed: string[] = [];
    for (const [id, revision] of found) {
      const before = this.#seen.get(id);
      if (before?.state === 'hidden' && (before.heartbeat !== (alive.get(id) ?? 0n) || before.revision !== revision))
        this.#seen.delete(id);
      // The codec may have failed only for a moment.
      const isUnread = this.#values.hasCodec && before?.instance.value instanceof EncodedValue;
      if (isUnread || this.#seen.get(id)?.revision !== revision) changed.push(values + id);
    }
    const stored = await readRecords(this.#records, changed);
    for (const [id, revision] of found) {
      const heartbeat = alive.get(id) ?? 0n;
      this.#update(id, revision, stored.get(values + id), now);
      const seen = this.#seen.get(id);
      if (seen === undefined || seen.state === 'hidden') continue;
      if (seen.heartbeat !== heartbeat) seen.state = undefined;
      // After a long outage the instance may have lost its lease, and needs a full TTL to send a heartbeat again.
      if (seen.heartbeat !== heartbeat || unobservedMs > seen.ttlMs / 2) this.#step('renew', id, now);
      seen.heartbeat = heartbeat;
    }
    for (const id of this.#seen.keys()) if (!found.has(id)) this.#forget(id, now);
    this.#registry.step({ kind: 'tick' }, now, []);
    const lost = this.#registry.catalog.instancesOf(this.service).filter(({ isLost }) => isLost);
    do await Promise.all(lost.splice(0, REMOVALS_MAX).map(({ id }) => this.#giveUp(id, now)));
    while (lost.length > 0 && this.#env.clock.monotonic() - begunAt < this.#pollMs / 2);
    if (!stopped?.aborted) this.#notify();
  }

  async #giveUp(id: string, now: Instant): Promise<void> {
    const seen = this.#seen.get(id)!;
    try {
      if (await this.#remove(id, seen)) return this.#forget(id, now);
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      seen.state = error.code === 'refused' ? 'hidden' : 'excused';
    }
    this.#step(seen.state === 'hidden' ? 'deregister' : 'renew', id, now);
  }

  /**
   * Deletes an instance's records, unless a new heartbeat changes the revision meanwhile. The heartbeat record goes
   * first: the instance would not notice a missing value while its heartbeat record is intact.
   */
  async #remove(id: string, { heartbeat, revision, state, ttlMs }: Seen<V>): Promise<boolean> {
    const key = heartbeatsOf(this.service) + id;
    const sentAt = this.#env.clock.monotonic();
    // First prove that writes work. A full etcd rejects heartbeats but still accepts deletions.
    const proof = await this.#records.put(key, PROBE_HEARTBEAT, heartbeat);
    // The backend may have only just begun to accept writes again. This write restarts the TTL for all observers.
    if (state === 'excused') return false;
    // If this write was delayed, so were the instance's heartbeats.
    await sleepUnlessAborted(
      this.#env,
      Math.min(this.#env.clock.monotonic() - sentAt, ttlMs / 2),
      this.#closing.signal,
    );
    const removal = proof.stored ? await this.#records.put(key, undefined, proof.revision) : proof;
    if (!removal.stored && removal.revision !== 0n) return false;
    await this.#records.put(valuesOf(this.service) + id, undefined, revision);
    return true;
  }

  /** Advances the registry's clock after a successful poll. Returns the time that was not counted. */
  #count(begunAt: Instant): number {
    const now = this.#env.clock.monotonic();
    this.#tookMs = [...this.#tookMs, now - begunAt].slice(-POLLS_KEPT);
    const [sinceMs, usualMs] = [now - (this.#lookedAt ?? now), this.#pollMs + Math.min(...this.#tookMs)];
    const observedMs = sinceMs > SLACK * usualMs ? usualMs : sinceMs;
    this.#lookedAt = now;
    this.#looked = Instant.add(this.#looked, observedMs);
    return sinceMs - observedMs;
  }

  /** Reads a changed value. The change also counts as a heartbeat. */
  #update(id: string, revision: bigint, stored: StoredRecord | undefined, now: Instant): void {
    const registered = stored && registeredIn<V>(this.#values, stored);
    // It is unchanged, was deleted meanwhile, or was edited by hand.
    if (registered === undefined) return;
    const { value, ttlMs } = registered;
    const before = this.#seen.get(id);
    const isSame = before !== undefined && isSameValue(before.instance.value, value);
    // Reading the same record again is no sign of life.
    if (isSame && before.revision === revision) return;
    const instance = isSame ? before.instance : { id, value };
    this.#seen.set(id, { instance, revision, ttlMs, heartbeat: before?.heartbeat ?? -1n });
    if (isSame && before.ttlMs === ttlMs) return this.#step('renew', id, now);
    const registration = { service: this.service, id, addresses: [], ports: [], ttlMs: ttlMs + this.#pollMs };
    this.#registry.step({ kind: 'register', registration }, now, []);
  }

  #forget(id: string, now: Instant): void {
    this.#seen.delete(id);
    this.#step('deregister', id, now);
  }

  #step(kind: 'renew' | 'deregister', id: string, now: Instant): void {
    this.#registry.step({ kind, service: this.service, id }, now, []);
  }

  #notify(): void {
    while (this.#registry.flush());
    if (!this.#hasNews) return;
    this.#hasNews = false;
    const all = this.#registry.catalog.instancesOf(this.service).map(({ id }) => this.#seen.get(id)!.instance);
    // An instance expired and came back before any listener was notified.
    if (all.length === this.#all.length && all.every((instance, i) => instance === this.#all[i])) return;
    this.#all = all;
    this.#onChange(this.all);
  }
}
