/**
 * Rate limits on etcd and Quorate clusters. A limit is one key, which is updated by compare-and-set and attached to a
 * lease, so that it expires when it is idle. All sliding windows are counted in buckets.
 *
 * These servers have no clock that a client can read, so the time is that of the callers' wall clocks. It never goes
 * backwards within one limit. A clock that is ahead therefore frees capacity early once, rather than on every call.
 *
 * A process that writes continuously would win every conflict. So a process that keeps losing leaves a marker key, and
 * the next winner that finds it pauses before its own next write.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import {
  type Bucket,
  CONFLICTS_MAX,
  consumeInWindow,
  tokenBucketUsage,
  tooManyConflicts,
  type WindowResult,
} from '../support/bucketed-window.ts';
import type { ExpiryLeases } from './expiry-leases.ts';
import { type Keyspace, type KeyValue, one, type Step } from './keyspace.ts';

/** The number of limits whose last state is remembered, which saves a read before the next write. */
const CACHED_MAX = 1000;
/** A key outlives its state by at least this much, which covers the difference between the callers' clocks. */
const LEASE_MARGIN_MS = 30_000;
const ROUNDING_MS = 0.001;
const MARKER_TTL_MS = 60_000;
/** The pause in favour of a losing process, in round trips of a write, and its upper bound. */
const YIELD_ROUND_TRIPS = 2;
const YIELD_MAX_MS = 500;

/** The JSON value of a key. Times are milliseconds since the Unix epoch. */
interface Stored<State> {
  readonly version: 1;
  readonly writtenAt: number;
  /** The key's lease lasts at least until then. */
  readonly leasedUntil: number;
  readonly state: State;
}

interface Snapshot<State> {
  readonly revision: bigint;
  readonly stored: Stored<State> | undefined;
  /** Until when this process lets others write, by the monotonic clock. */
  readonly yieldUntil?: number;
}

/** Returns the result of a call at the time `now`, and the state to store, if any. */
type Transition<State> = (state: State | undefined, now: number) => { result: WindowResult; next?: State | undefined };

const ABSENT: Snapshot<never> = { revision: 0n, stored: undefined };

export class KeyspaceMeters implements RateLimitStore {
  readonly #keyspace: Keyspace;
  readonly #expiries: ExpiryLeases;
  readonly #prefix: string;
  readonly #env: EngineEnv;
  readonly #cache = new LruMap<Snapshot<unknown>>(CACHED_MAX);

  constructor(keyspace: Keyspace, expiries: ExpiryLeases, prefix: string, env: EngineEnv) {
    this.#keyspace = keyspace;
    this.#expiries = expiries;
    this.#prefix = prefix;
    this.#env = env;
  }

  /** The generic cell rate algorithm. The state is the time at which the bucket is full again. */
  consume(name: string, amount: number, limit: TokenBucket, ahead: boolean = false): Promise<ConsumeResult> {
    const [costMs, burstMs] = [(amount / limit.perSecond) * 1000, (limit.burst / limit.perSecond) * 1000];
    return this.#update<number>(this.#rateKey(name), (fullAt = 0, now) => {
      // The debt exceeds two bursts only if the rate has been raised.
      const isCapped = fullAt - now > 2 * burstMs + ROUNDING_MS;
      const debtMs = isCapped ? burstMs : Math.max(0, fullAt - now);
      const waitMs = debtMs + costMs - burstMs;
      const charged = tokenBucketUsage(limit, debtMs + costMs);
      if (waitMs < ROUNDING_MS) return { result: { waitMs: 0, ...charged }, next: now + debtMs + costMs };
      if (ahead && debtMs < burstMs + ROUNDING_MS)
        return { result: { waitMs, isAhead: true, ...charged }, next: now + debtMs + costMs };
      const result = { waitMs: Math.max(1, waitMs), ...tokenBucketUsage(limit, debtMs) };
      return { result, next: isCapped ? now + debtMs : undefined };
    });
  }

  consumeWithin(name: string, amount: number, quota: Quota, again?: () => void): Promise<ConsumeResult> {
    return this.consumeBucketed(name, amount, quota, again);
  }

  consumeBucketed(name: string, amount: number, quota: Quota, again?: () => void): Promise<WindowResult> {
    const transition: Transition<readonly Bucket[]> = (stored = [], now) => {
      const { buckets, result } = consumeInWindow(stored, amount, quota, now);
      return { result, next: amount > 0 && result.waitMs === 0 ? buckets : undefined };
    };
    return this.#update(this.#windowKey(name), transition, again);
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    if ('max' in limit) return (await this.consumeBucketed(name, 0, limit)).remaining;
    const read: Transition<number> = (fullAt = 0, now) => ({
      result: { waitMs: 0, ...tokenBucketUsage(limit, fullAt - now) },
    });
    return (await this.#update(this.#rateKey(name), read)).remaining;
  }

  async reset(name: string): Promise<void> {
    const keys = [this.#rateKey(name), this.#windowKey(name)];
    await this.#keyspace.txn(
      [],
      keys.map((key) => ({ kind: 'delete', key })),
    );
    for (const key of keys) this.#cache.delete(key);
  }

  resetBucketed(name: string): Promise<void> {
    return this.reset(name);
  }

  #rateKey(name: string): string {
    return `${this.#prefix}/rate/${name}`;
  }

  #windowKey(name: string): string {
    return `${this.#prefix}/window/${name}`;
  }

  async #update<State>(key: string, transition: Transition<State>, again?: () => void): Promise<WindowResult> {
    // A write validates the cached state through its condition. Any other result needs the current one.
    let snapshot = this.#cache.get(key) as Snapshot<State> | undefined;
    let isCurrent = false;
    const { clock } = this.#env;
    const yieldMs = (snapshot?.yieldUntil ?? Number.NEGATIVE_INFINITY) - clock.monotonic();
    if (yieldMs > 0) await sleep(this.#env, yieldMs);
    const marker = `${this.#prefix}/contended${key.slice(this.#prefix.length)}`;
    let onConflict: Step[] = [one(key)];
    let conflicts = 0;
    for (let attempt = 0; attempt < CONFLICTS_MAX; attempt++) {
      again?.();
      if (snapshot === undefined) {
        snapshot = this.#remember<State>(key, (await this.#keyspace.txn([], [one(key)])).found[0]?.[0]);
        isCurrent = true;
      }
      const { stored, revision }: Snapshot<State> = snapshot;
      const now = Math.max(clock.wall(), stored?.writtenAt ?? 0);
      const { result, next } = transition(stored?.state, now);
      if (next === undefined) {
        if (isCurrent) return result;
        snapshot = undefined;
        continue;
      }
      // A new lease lasts up to four times as long as needed, so that most writes keep it and many keys share it.
      const neededMs = result.resetMs + LEASE_MARGIN_MS;
      const keepsLease = stored !== undefined && stored.leasedUntil >= now + neededMs;
      const leaseMs = 2 ** Math.ceil(Math.log2(2 * neededMs));
      const lease = keepsLease ? { keepsLease } : { lease: await this.#expiries.ending(leaseMs) };
      const leasedUntil = keepsLease ? stored.leasedUntil : now + leaseMs;
      const written: Stored<State> = { version: 1, writtenAt: now, leasedUntil, state: next };
      const value = new TextEncoder().encode(JSON.stringify(written));
      const sentAt = clock.monotonic();
      const response = await this.#keyspace.txn(
        [{ key, target: 'mod', result: 'equal', revision }],
        [{ kind: 'put', key, value, ...lease }, one(marker), { kind: 'delete', key: marker }],
        onConflict,
      );
      if (response.succeeded) {
        const isContended = response.found[0]!.length > 0;
        const pauseMs = isContended ? Math.min(YIELD_MAX_MS, YIELD_ROUND_TRIPS * (clock.monotonic() - sentAt)) : 0;
        this.#cache.set(key, { revision: response.revision, stored: written, yieldUntil: clock.monotonic() + pauseMs });
        return result;
      }
      if (++conflicts === 2) {
        const markerLease = await this.#expiries.ending(MARKER_TTL_MS);
        onConflict = [one(key), { kind: 'put', key: marker, value: new Uint8Array(0), lease: markerLease }];
      }
      snapshot = this.#remember<State>(key, response.found[0]?.[0]);
      isCurrent = true;
    }
    throw tooManyConflicts();
  }

  #remember<State>(key: string, found: KeyValue | undefined): Snapshot<State> {
    const snapshot: Snapshot<State> =
      found === undefined
        ? ABSENT
        : { revision: found.modRevision, stored: JSON.parse(new TextDecoder().decode(found.value)) };
    this.#cache.set(key, snapshot);
    return snapshot;
  }
}
