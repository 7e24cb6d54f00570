import { Instant } from '@quorate/patterns/base';
import { ServiceRegistry } from '@quorate/patterns/discovery';
import type { RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { boundOption, checkAbove } from '../../runtime/validation/arguments.ts';
import { outsideAll } from '../lock/scopes.ts';
import { follow, tell, untilClosed } from './follow.ts';
import { checkService, type Registered, signsOf, valuesOf } from './registration.ts';

/** Options of `shared.instances()`. */
export interface InstancesOptions<V> {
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
  sign: bigint;
  /** Since that sign. `excused`: the engine has taken no write. `hidden`: it is gone, and this process may not remove it. */
  state?: 'excused' | 'hidden' | undefined;
}

/** More than so many times the usual time between two looks was no looking. */
const SLACK = 2;
/** So many slow looks in a row are the usual thing. */
const LOOKS_KEPT = 3;
/** Side by side; more in one look only while that is quick, since the list stands still meanwhile. */
const REMOVALS_MAX = 32;
const LAST_SIGN = new TextEncoder().encode('{}');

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
  readonly #onChange: InstancesOptions<V>['onChange'];
  readonly #pollMs: number;
  readonly #closing = new AbortController();
  readonly #seen = new Map<string, Seen<V>>();
  /** Counts their time. The engine has what they say of themselves, whatever that is. */
  readonly #registry = new ServiceRegistry({
    faultOf: () => undefined,
    instancesMax: Number.POSITIVE_INFINITY,
    removeCriticalMs: Number.POSITIVE_INFINITY,
    changesMax: 0,
    // It finds a tenth of these with each look.
    expiriesPerSecondMax: 100_000,
  });
  #lookedAt: number | undefined;
  /** How long the last looks took. */
  #tookMs: readonly number[] = [];
  /** The time of the registry: it stands still while this process cannot look. */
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
    await instances.#look();
    const { signal } = instances.#closing;
    void outsideAll(() =>
      follow(context, valuesOf(service), instances.#pollMs, signal, (unwanted) => instances.#look(unwanted)),
    );
    return instances;
  }

  private constructor(context: Context<unknown>, service: string, options: InstancesOptions<V>) {
    this.service = checkService(service);
    this.#env = context.env;
    this.#records = withTimeouts(context.env, context.backend.records);
    this.#onChange = untilClosed(boundOption(options, 'onChange'), this.#closing.signal, context.shutdown.closing);
    this.#pollMs = checkAbove('pollMs', options.pollMs ?? 1000, 0);
    this.#registry.watch(service, 0, ({ kind }) => {
      if (kind === 'events') this.#hasNews = true;
    });
  }

  /** The current instances, sorted by id. Each change produces a new array. */
  get all(): readonly Instance<V>[] {
    return this.#all;
  }

  /** Stops watching for changes. Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  /** Calls `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async #look(unwanted?: AbortSignal): Promise<void> {
    const begunAt = this.#env.clock.monotonic();
    const [values, signs] = [valuesOf(this.service), signsOf(this.service)];
    const found = new Map(
      (await this.#records.list(values)).map(({ key, revision }) => [key.slice(values.length), revision]),
    );
    const alive = new Map(
      (await this.#records.list(signs)).map(({ key, revision }) => [key.slice(signs.length), revision]),
    );
    const blindMs = this.#count(begunAt);
    const now = this.#looked;
    for (const [id, revision] of found) {
      const [before, sign] = [this.#seen.get(id), alive.get(id) ?? 0n];
      if (before?.state === 'hidden' && (before.sign !== sign || before.revision !== revision)) this.#seen.delete(id);
      if (this.#seen.get(id)?.revision !== revision) await this.#read(id, revision, now);
      const seen = this.#seen.get(id);
      if (seen === undefined || seen.state === 'hidden') continue;
      if (seen.sign !== sign) seen.state = undefined;
      // After a long outage it may have lost its lease, and needs its whole time to show itself again.
      if (seen.sign !== sign || blindMs > seen.ttlMs / 2) this.#step('renew', id, now);
      seen.sign = sign;
    }
    for (const id of this.#seen.keys()) if (!found.has(id)) this.#forget(id, now);
    this.#registry.step({ kind: 'tick' }, now, []);
    const lost = this.#registry.catalog.instancesOf(this.service).filter(({ isLost }) => isLost);
    do await Promise.all(lost.splice(0, REMOVALS_MAX).map(({ id }) => this.#giveUp(id, now)));
    while (lost.length > 0 && this.#env.clock.monotonic() - begunAt < this.#pollMs / 2);
    if (!unwanted?.aborted) this.#tell();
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

  /** Unless it shows itself at this moment: then the revision is another one. It would not notice that its value is gone, as long as its sign is as it left it. */
  async #remove(id: string, { sign, revision, state, ttlMs }: Seen<V>): Promise<boolean> {
    const key = signsOf(this.service) + id;
    const askedAt = this.#env.clock.monotonic();
    // An etcd that is full takes no sign of life, and still removes them.
    const proof = await this.#records.put(key, LAST_SIGN, sign);
    // The engine may take writes again only since a moment: with that sign the count begins anew, for all who follow.
    if (state === 'excused') return false;
    // Where writes had to wait, so had its own.
    await sleepUnlessAborted(
      this.#env,
      Math.min(this.#env.clock.monotonic() - askedAt, ttlMs / 2),
      this.#closing.signal,
    );
    const removal = proof.stored ? await this.#records.put(key, undefined, proof.revision) : proof;
    if (!removal.stored && removal.revision !== 0n) return false;
    await this.#records.put(valuesOf(this.service) + id, undefined, revision);
    return true;
  }

  /** Adds the time up to a look that has been answered. Gives how much of it does not count. */
  #count(begunAt: Instant): number {
    const now = this.#env.clock.monotonic();
    this.#tookMs = [...this.#tookMs, now - begunAt].slice(-LOOKS_KEPT);
    const [sinceMs, usualMs] = [now - (this.#lookedAt ?? now), this.#pollMs + Math.min(...this.#tookMs)];
    const lookedMs = sinceMs > SLACK * usualMs ? usualMs : sinceMs;
    this.#lookedAt = now;
    this.#looked = Instant.add(this.#looked, lookedMs);
    return sinceMs - lookedMs;
  }

  /** What an instance says of itself is new, and as good as a sign of life. */
  async #read(id: string, revision: bigint, now: Instant): Promise<void> {
    const stored = await this.#records.get(valuesOf(this.service) + id);
    const registered = stored && registeredIn<V>(stored);
    // Removed meanwhile, or written by hand.
    if (registered === undefined) return;
    const { value, ttlMs } = registered;
    const before = this.#seen.get(id);
    const isSame = before !== undefined && JSON.stringify(before.instance.value) === JSON.stringify(value);
    const instance = isSame ? before.instance : { id, value };
    this.#seen.set(id, { instance, revision, ttlMs, sign: before?.sign ?? -1n });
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

  #tell(): void {
    while (this.#registry.flush());
    if (!this.#hasNews) return;
    this.#hasNews = false;
    const all = this.#registry.catalog.instancesOf(this.service).map(({ id }) => this.#seen.get(id)!.instance);
    // One that was lost and has shown itself again before anybody was told.
    if (all.length === this.#all.length && all.every((instance, i) => instance === this.#all[i])) return;
    this.#all = Object.freeze(all);
    tell(this.#onChange, this.#all);
  }
}

function registeredIn<V>({ value }: StoredRecord): Registered<V> | undefined {
  try {
    const found = JSON.parse(new TextDecoder().decode(value)) as Registered<V> | null;
    return found !== null && found.ttlMs > 0 ? found : undefined;
  } catch {
    return undefined;
  }
}
