/**
 * The former names of the backend interfaces, and adapters in both directions. A backend that uses the current names is
 * never wrapped, unless a program reads it through `Coordinator.engine`.
 */
import type {
  AcquireRequest,
  Backend,
  ConsumeResult,
  LeaseStore,
  LogStore,
  PoolLimits,
  RateLimitStore,
  RecordStore,
  StoredRecord,
  TokenBucket,
  TransactionalStore,
} from './backend.ts';

/** @deprecated Use {@link AcquireRequest}. */
export type TakeRequest = AcquireRequest;

/** @deprecated Use {@link StoredRecord}. */
export type Stored = StoredRecord;

/** @deprecated Use {@link LogStore}. */
export type Logs = LogStore;

/** @deprecated Use {@link TokenBucket}. */
export type MeterLimit = TokenBucket;

/** @deprecated Use {@link ConsumeResult}. */
export type Spent = ConsumeResult;

/** @deprecated Use `AcquireResult`, in which `isTold` is called `willNotify`. */
export type Taken =
  | { readonly kind: 'taken'; readonly token: bigint }
  | { readonly kind: 'busy'; readonly retryAfterMs: number; readonly holder?: bigint; readonly isTold?: boolean };

/** @deprecated Use {@link LeaseStore}. */
export interface Leases
  extends Omit<LeaseStore, 'acquire' | 'unavailableReason' | 'maxConcurrentAcquires' | 'renewalLagMs' | 'hadWaiters'> {
  /** @deprecated Use {@link LeaseStore.acquire}. */
  take(request: AcquireRequest): Promise<Taken>;
  /** @deprecated Use {@link LeaseStore.unavailableReason}. */
  readonly obstacle?: string | undefined;
  /** @deprecated Use {@link LeaseStore.maxConcurrentAcquires}. */
  readonly takesMax?: number;
  /** @deprecated Use {@link LeaseStore.renewalLagMs}. */
  unheardMs?(token: bigint): number;
  /** @deprecated Use {@link LeaseStore.hadWaiters}. */
  awaited?(name: string): boolean;
}

/** @deprecated Use {@link RecordStore}. */
export interface Records extends Omit<RecordStore, 'put'> {
  /** Like {@link RecordStore.put}, where `setsEnd` is called `ttlApplied`. */
  put(
    ...parameters: Parameters<RecordStore['put']>
  ): Promise<{ readonly stored: boolean; readonly revision: bigint; readonly setsEnd?: true }>;
}

/** @deprecated Use {@link PoolLimits}. */
export interface PoolUse extends Omit<PoolLimits, 'minInFlight' | 'maxInFlight'> {
  /** @deprecated Use {@link PoolLimits.minInFlight}. */
  readonly questionsMin: number;
  /** @deprecated Use {@link PoolLimits.maxInFlight}. */
  questionsMax?(): number;
}

/** @deprecated Use {@link RateLimitStore}. */
export interface Meters extends Omit<RateLimitStore, 'pool' | 'consume' | 'consumeWithin'> {
  /** Like {@link RateLimitStore.pool}. */
  readonly pool?: PoolUse | undefined;
  /** @deprecated Use {@link RateLimitStore.consume}. */
  spend(name: string, amount: number, limit: TokenBucket, ahead?: boolean): Promise<ConsumeResult>;
  /** @deprecated Use {@link RateLimitStore.consumeWithin}. */
  spendWithin?(
    ...parameters: Parameters<NonNullable<RateLimitStore['consumeWithin']>>
  ): Promise<{ readonly waitMs: number }>;
}

/** @deprecated Use {@link TransactionalStore}. */
export interface Joined<Tx> extends Omit<TransactionalStore<Tx>, 'records'> {
  records(tx: Tx): Records;
}

/** @deprecated Use {@link Backend}. */
export interface Engine<Tx = never> extends Omit<Backend<Tx>, 'leases' | 'records' | 'meters' | 'joined'> {
  readonly leases: Leases;
  readonly records: Records;
  readonly meters?: Meters;
  readonly joined?: Joined<Tx>;
}

/** Maps the names that a view offers to the names that its target uses. */
type Aliases = ReadonlyMap<PropertyKey, string>;
/** Converts the members of a view, by the name under which it offers them. */
type Converters = Readonly<Record<PropertyKey, (member: never) => unknown>>;

const FORMER_TO_CURRENT = [
  ['take', 'acquire'],
  ['obstacle', 'unavailableReason'],
  ['takesMax', 'maxConcurrentAcquires'],
  ['unheardMs', 'renewalLagMs'],
  ['awaited', 'hadWaiters'],
  ['isTold', 'willNotify'],
  ['setsEnd', 'ttlApplied'],
  ['spend', 'consume'],
  ['spendWithin', 'consumeWithin'],
  ['questionsMin', 'minInFlight'],
  ['questionsMax', 'maxInFlight'],
] as const;

/** A live view of `target` with additional names. Writes reach the target, so a test can still replace a method. */
function viewOf(target: object, aliases: Aliases, converters: Converters): object {
  const resolve = (key: string | symbol): string | symbol => {
    const alias = aliases.get(key);
    return alias !== undefined && alias in target ? alias : key;
  };
  const get = (_: object, key: string | symbol): unknown => {
    const member: unknown = Reflect.get(target, resolve(key));
    const bound = typeof member === 'function' && key !== 'constructor' ? member.bind(target) : member;
    return bound !== undefined && Object.hasOwn(converters, key) ? converters[key]!(bound as never) : bound;
  };
  // The proxy wraps an empty object, because a proxy cannot change what the properties of a frozen object return.
  return new Proxy(Object.create(Object.getPrototypeOf(target)), {
    get,
    set: (_, key, value) => Reflect.set(target, resolve(key), value),
    has: (_, key) => resolve(key) in target,
    deleteProperty: (_, key) => Reflect.deleteProperty(target, resolve(key)),
    defineProperty: (_, key, descriptor) => Reflect.defineProperty(target, resolve(key), descriptor),
    ownKeys() {
      const added = [...aliases].filter(([, name]) => Object.hasOwn(target, name)).map(([alias]) => String(alias));
      return [...new Set([...Reflect.ownKeys(target), ...added])];
    },
    getOwnPropertyDescriptor(_, key) {
      const own = Reflect.getOwnPropertyDescriptor(target, resolve(key));
      return (
        own && { value: get(target, key), enumerable: own.enumerable === true, writable: true, configurable: true }
      );
    },
  });
}

/** The object behind each view. */
const targets = new WeakMap<object, object>();

/** Translates a backend in one direction. Views are cached, because other modules use the stores as map keys. */
class Translator {
  readonly #aliases: Aliases;
  readonly #views = new WeakMap<object, object>();

  constructor(aliases: Aliases) {
    this.#aliases = aliases;
  }

  backend(backend: object): object {
    const withResult =
      (method: (...parameters: unknown[]) => Promise<object>) =>
      async (...parameters: unknown[]) =>
        this.#result(await method(...parameters));
    const acquire = this.#aliases.has('take') ? 'take' : 'acquire';
    const records = (store: object) => this.#view(store, { put: withResult });
    return this.#view(backend, {
      records,
      leases: (store: object) => this.#view(store, { [acquire]: withResult }),
      meters: (store: object) => this.#view(store, { pool: (pool: object) => this.#view(pool, {}) }),
      joined: (store: object) =>
        this.#view(store, { records: (of: (tx: unknown) => object) => (tx: unknown) => records(of(tx)) }),
    });
  }

  #view(target: object, converters: Converters): object {
    const original = targets.get(target);
    // Translating a view back yields the original object, so that coordinators on one pool still share its limits.
    if (original !== undefined) return this.#views.get(original) === target ? target : original;
    let view = this.#views.get(target);
    if (view === undefined) {
      view = viewOf(target, this.#aliases, converters);
      this.#views.set(target, view);
      targets.set(view, target);
    }
    return view;
  }

  #result(result: object): object {
    const [alias, name] = [...this.#aliases].find(([, each]) => Object.hasOwn(Object(result), each)) ?? [];
    if (alias === undefined || name === undefined) return result;
    const { [name]: value, ...rest } = result as Record<string, unknown>;
    return { ...rest, [alias]: value };
  }
}

const toFormer = /* @__PURE__ */ new Translator(/* @__PURE__ */ new Map(FORMER_TO_CURRENT));
const toCurrent = /* @__PURE__ */ new Translator(
  /* @__PURE__ */ new Map(/* @__PURE__ */ FORMER_TO_CURRENT.map(([former, current]) => [current, former])),
);

function hasFormerNames<Tx>(backend: Backend<Tx> | Engine<Tx>): backend is Engine<Tx> {
  return 'take' in Object(backend.leases) || 'spend' in Object(backend.meters);
}

/**
 * Returns `backend` with the current names. If it has both names of a member, the former one is used: it is probably
 * an override on a copy of `Coordinator.engine`.
 *
 * @internal
 */
export function withCurrentNames<Tx>(backend: Backend<Tx> | Engine<Tx>): Backend<Tx> {
  return hasFormerNames(backend) ? (toCurrent.backend(backend) as Backend<Tx>) : backend;
}

/** Returns `backend` with the former names. @internal */
export function withFormerNames<Tx>(backend: Backend<Tx>): Engine<Tx> {
  return toFormer.backend(backend) as Engine<Tx>;
}

/** Replaces the stores of `backend` with views that have the former names. For the deprecated classes. @internal */
export function addFormerNames<Tx>(backend: Backend<Tx>): void {
  const { leases, records, meters, joined } = withFormerNames(backend);
  Object.assign(backend, { leases, records }, meters && { meters }, joined && { joined });
}
