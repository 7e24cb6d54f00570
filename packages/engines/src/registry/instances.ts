import type { Instant } from '@quorate/patterns/base';
import { ServiceRegistry } from '@quorate/patterns/discovery';
import { checkAbove } from '../arguments.ts';
import { inTime } from '../in-time.ts';
import type { Place } from '../lock/lock.ts';
import { outsideAll } from '../lock/scopes.ts';
import type { Records, Stored } from '../ports.ts';
import type { EngineEnv } from '../world.ts';
import { follow, tell } from './follow.ts';
import { checkService, type Registered, signsOf, valuesOf } from './registration.ts';

export interface InstancesOptions<V> {
  /** Told of all that there are after each change. */
  readonly onChange?: ((all: readonly Instance<V>[]) => void) | undefined;
  /** How often changes are looked for. Default 1,000. */
  readonly pollMs?: number;
}

export interface Instance<V = unknown> {
  readonly id: string;
  /** What it says of itself. */
  readonly value: V;
}

interface Seen<V> {
  readonly instance: Instance<V>;
  readonly revision: bigint;
  readonly ttlMs: number;
  sign: bigint;
}

/** Between two looks at `pollMs`, more than this was no looking: then nobody's silence counts. */
const SLACK = 2;

/**
 * All instances of a service that live. Who has shown no sign of life for its time is gone; no clock of another process plays a part in that, only how long this one has
 * looked in vain.
 */
export class Instances<V> implements AsyncDisposable {
  readonly service: string;
  readonly #env: EngineEnv;
  readonly #records: Records;
  readonly #options: InstancesOptions<V>;
  readonly #pollMs: number;
  readonly #closing = new AbortController();
  readonly #seen = new Map<string, Seen<V>>();
  /** Counts their time. The engine has what they say of themselves, whatever that is. */
  readonly #registry = new ServiceRegistry({
    faultOf: () => undefined,
    instancesMax: Number.POSITIVE_INFINITY,
    removeCriticalMs: Number.POSITIVE_INFINITY,
    changesMax: 0,
  });
  #lookedAt: number | undefined;
  #hasNews = false;
  #all: readonly Instance<V>[] = [];

  /** Resolves with those that there are. They are followed until `close`, or until all that is shared is closed. */
  static async open<Tx, V>(
    place: Place<Tx>,
    service: string,
    options: InstancesOptions<V> = {},
  ): Promise<Instances<V>> {
    const instances = new Instances<V>(place as unknown as Place<unknown>, service, options);
    await instances.#look();
    const { signal } = instances.#closing;
    void outsideAll(() => follow(place, valuesOf(service), instances.#pollMs, signal, () => instances.#look()));
    return instances;
  }

  private constructor(place: Place<unknown>, service: string, options: InstancesOptions<V>) {
    this.service = checkService(service);
    this.#env = place.env;
    this.#records = inTime(place.env, place.engine.records);
    this.#options = options;
    this.#pollMs = checkAbove('pollMs', options.pollMs ?? 1000, 0);
    this.#registry.watch(service, 0, ({ kind }) => {
      if (kind === 'events') this.#hasNews = true;
    });
  }

  /** By their ids; another list after each change. */
  get all(): readonly Instance<V>[] {
    return this.#all;
  }

  /** Follows changes no longer. Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async #look(): Promise<void> {
    const [values, signs] = [valuesOf(this.service), signsOf(this.service)];
    const found = new Map(
      (await this.#records.list(values)).map(({ key, revision }) => [key.slice(values.length), revision]),
    );
    const alive = new Map(
      (await this.#records.list(signs)).map(({ key, revision }) => [key.slice(signs.length), revision]),
    );
    const now = this.#env.clock.monotonic();
    const wasBlind = now - (this.#lookedAt ?? now) > SLACK * this.#pollMs;
    this.#lookedAt = now;
    for (const [id, revision] of found) {
      if (this.#seen.get(id)?.revision !== revision) await this.#read(id, revision, now);
      const seen = this.#seen.get(id);
      if (seen === undefined) continue;
      const sign = alive.get(id) ?? 0n;
      if (seen.sign !== sign || wasBlind) this.#step('renew', id, now);
      seen.sign = sign;
    }
    for (const id of this.#seen.keys()) if (!found.has(id)) this.#forget(id, now);
    this.#registry.step({ kind: 'tick' }, now, []);
    for (const { id, isLost } of this.#registry.catalog.instancesOf(this.service)) {
      if (!isLost) continue;
      // Unless it shows itself at this moment: then the revision is another one.
      const { sign, revision } = this.#seen.get(id)!;
      const removal = await this.#records.put(signs + id, undefined, sign);
      // It would not notice that its value is gone, as long as its sign is as it left it.
      if (!removal.stored && removal.revision !== 0n) {
        this.#step('renew', id, now);
        continue;
      }
      await this.#records.put(values + id, undefined, revision);
      this.#forget(id, now);
    }
    this.#tell();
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
    tell(this.#options.onChange, this.#all);
  }
}

function registeredIn<V>({ value }: Stored): Registered<V> | undefined {
  try {
    const found = JSON.parse(new TextDecoder().decode(value)) as Registered<V> | null;
    return found !== null && found.ttlMs > 0 ? found : undefined;
  } catch {
    return undefined;
  }
}
