/**
 * The holders and FIFO wait queues of a set of locks. The state depends only on the order of the calls, so it can be
 * replicated. Burrows, "The Chubby Lock Service", OSDI 2006, section 2.4; Kleppmann, "How to do distributed locking",
 * 2016 (fencing); Hunt et al., ZooKeeper, USENIX ATC 2010, section 2.4 (queueing without a thundering herd).
 *
 *     acquire --> held, with a token        (if free, or shared with no waiters)
 *             --> queued --> held           (first come, first served)
 *     release, or ended (the owner's lease) --> the next waiter, or all consecutive `shared` waiters
 *
 * A lock is held under a lease (`lease-table.ts`), so it is released if its owner stops renewing. A paused owner may
 * not know that, so the protected resource must check the fencing token (`FencedResource`), which increases with each
 * holder. Holders that share a lock have the same token.
 *
 * No request overtakes another: a `shared` request waits behind an `exclusive` one even if it could join the holders.
 * Requests are idempotent, so they can be retried.
 *
 * Acquire and release are O(1). `ended` is O(n log n) for an owner with n locks, and a waiter's retry is O(queue).
 */
import { assert, textKey } from '../base/index.ts';
import { FencingToken } from '../election/leadership.ts';

export interface LockTableOptions {
  /** Maximum number of held locks. Further requests are refused. Default 100,000. */
  readonly locksMax?: number;
  /** Maximum number of waiters per lock. Further requests are refused. Default 10,000. */
  readonly waitersMax?: number;
}

export type LockMode = 'exclusive' | 'shared';

export type LockTableInput =
  /** `owner` identifies a lease and one of its users. If `waits` is false, the request is refused instead of queued. */
  | {
      readonly kind: 'acquire';
      readonly key: string;
      readonly owner: string;
      readonly mode: LockMode;
      readonly waits: boolean;
    }
  /** Releases the lock, or leaves its queue. */
  | { readonly kind: 'release'; readonly key: string; readonly owner: string }
  /** The owner's lease has ended, which releases all its locks. */
  | { readonly kind: 'ended'; readonly owner: string };

export type LockTableEffect =
  | { readonly kind: 'granted'; readonly key: string; readonly owner: string; readonly token: FencingToken }
  /** `ahead` is the number of waiters before this one. */
  | { readonly kind: 'queued'; readonly key: string; readonly owner: string; readonly ahead: number }
  /**
   * `held`: another owner has the lock. `other-mode`: this owner holds or awaits it in the other mode, and must release
   * it first. `full`: a limit was reached, so retry later.
   */
  | {
      readonly kind: 'refused';
      readonly key: string;
      readonly owner: string;
      readonly why: 'held' | 'other-mode' | 'full';
    };

export interface FrozenLock {
  readonly key: string;
  readonly mode: LockMode;
  readonly token: number;
  readonly holders: readonly string[];
  /** In queue order. */
  readonly waiters: readonly { readonly owner: string; readonly mode: LockMode }[];
}

export interface FrozenLocks {
  readonly lastToken: number;
  readonly locks: readonly FrozenLock[];
}

interface Lock {
  readonly key: string;
  mode: LockMode;
  token: FencingToken;
  /** The owners that hold the lock. Never empty. */
  readonly holders: Set<string>;
  /** In order of arrival. */
  readonly waiters: Map<string, LockMode>;
}

/** A deterministic table of exclusive and shared locks, with FIFO queues and fencing tokens. */
export class LockTable {
  readonly #locksMax: number;
  readonly #waitersMax: number;
  readonly #locks = new Map<string, Lock>();
  /** The keys that each owner holds or waits for. */
  readonly #keysOf = new Map<string, Set<string>>();
  #lastToken = 0;

  constructor(options: LockTableOptions = {}) {
    this.#locksMax = options.locksMax ?? 100_000;
    this.#waitersMax = options.waitersMax ?? 10_000;
    assert(this.#locksMax >= 1, `locksMax must be >= 1, not ${this.#locksMax}`);
    assert(this.#waitersMax >= 0, `waitersMax must be >= 0, not ${this.#waitersMax}`);
  }

  /** The number of held locks. */
  get size(): number {
    return this.#locks.size;
  }

  /** The token under which `owner` holds the lock now, or undefined. */
  tokenOf(key: string, owner: string): FencingToken | undefined {
    const lock = this.#locks.get(textKey(key));
    return lock?.holders.has(textKey(owner, 'an owner')) === true ? lock.token : undefined;
  }

  step(input: LockTableInput, out: LockTableEffect[]): void {
    switch (input.kind) {
      case 'acquire':
        out.push(this.#acquire(textKey(input.key), textKey(input.owner, 'an owner'), input.mode, input.waits));
        return;
      case 'release':
        return this.#leave(textKey(input.key), textKey(input.owner, 'an owner'), out);
      case 'ended':
        return this.#endAll(textKey(input.owner, 'an owner'), out);
    }
  }

  freeze(): FrozenLocks {
    const locks = [...this.#locks.values()].map(({ key, mode, token, holders, waiters }) => ({
      key,
      mode,
      token,
      holders: [...holders],
      waiters: [...waiters].map(([owner, wanted]) => ({ owner, mode: wanted })),
    }));
    return { lastToken: this.#lastToken, locks };
  }

  /** Loads a snapshot from `freeze` into an empty table. */
  load({ lastToken, locks }: FrozenLocks): void {
    assert(this.#lastToken === 0, 'only an empty table can be loaded');
    // A lower `lastToken` would reissue tokens, and a former holder would pass the fencing check.
    for (const { key, token } of locks)
      assert(token <= lastToken, `lastToken must be at least the token of ${key}, ${token}, not ${lastToken}`);
    this.#lastToken = lastToken;
    for (const { key, mode, token, holders, waiters } of locks) {
      const queue = new Map(waiters.map((waiter) => [waiter.owner, waiter.mode]));
      this.#locks.set(key, { key, mode, token: FencingToken.of(token), holders: new Set(holders), waiters: queue });
      for (const owner of [...holders, ...queue.keys()]) this.#addToOwner(owner, key);
    }
  }

  #acquire(key: string, owner: string, mode: LockMode, waits: boolean): LockTableEffect {
    const lock = this.#locks.get(key);
    if (lock === undefined) {
      if (this.#locks.size >= this.#locksMax) return { kind: 'refused', key, owner, why: 'full' };
      this.#lastToken += 1;
      const token = FencingToken.of(this.#lastToken);
      this.#locks.set(key, { key, mode, token, holders: new Set([owner]), waiters: new Map() });
      this.#addToOwner(owner, key);
      return { kind: 'granted', key, owner, token };
    }
    const has = lock.holders.has(owner) ? lock.mode : lock.waiters.get(owner);
    if (has !== undefined && has !== mode) return { kind: 'refused', key, owner, why: 'other-mode' };
    if (lock.holders.has(owner)) return { kind: 'granted', key, owner, token: lock.token };
    if (lock.mode === 'shared' && mode === 'shared' && lock.waiters.size === 0) {
      lock.holders.add(owner);
      this.#addToOwner(owner, key);
      return { kind: 'granted', key, owner, token: lock.token };
    }
    return this.#queue(lock, owner, mode, waits);
  }

  #queue(lock: Lock, owner: string, mode: LockMode, waits: boolean): LockTableEffect {
    const { key, waiters } = lock;
    if (waiters.has(owner)) return { kind: 'queued', key, owner, ahead: [...waiters.keys()].indexOf(owner) };
    if (!waits) return { kind: 'refused', key, owner, why: 'held' };
    if (waiters.size >= this.#waitersMax) return { kind: 'refused', key, owner, why: 'full' };
    waiters.set(owner, mode);
    this.#addToOwner(owner, key);
    return { kind: 'queued', key, owner, ahead: waiters.size - 1 };
  }

  #leave(key: string, owner: string, out: LockTableEffect[]): void {
    const lock = this.#locks.get(key);
    if (lock === undefined) return;
    const wasHolder = lock.holders.delete(owner);
    if (!wasHolder && !lock.waiters.delete(owner)) return;
    this.#removeFromOwner(owner, key);
    if (lock.holders.size === 0) this.#grantToNext(lock, out);
    // The departed waiter may have been blocking `shared` waiters from joining the holders.
    else if (!wasHolder && lock.mode === 'shared') this.#admitShared(lock, out);
  }

  /**
   * Releases all of an owner's locks in key order. The new tokens depend on the order, so it must be the same on every
   * replica, including one restored from a snapshot.
   */
  #endAll(owner: string, out: LockTableEffect[]): void {
    for (const key of [...(this.#keysOf.get(owner) ?? [])].sort()) this.#leave(key, owner, out);
  }

  #grantToNext(lock: Lock, out: LockTableEffect[]): void {
    const [next] = lock.waiters;
    if (next === undefined) {
      this.#locks.delete(lock.key);
      return;
    }
    const [owner, mode] = next;
    this.#lastToken += 1;
    lock.mode = mode;
    lock.token = FencingToken.of(this.#lastToken);
    this.#admit(lock, owner, out);
    if (mode === 'shared') this.#admitShared(lock, out);
  }

  #admitShared(lock: Lock, out: LockTableEffect[]): void {
    for (const [owner, mode] of lock.waiters) {
      if (mode !== 'shared') return;
      this.#admit(lock, owner, out);
    }
  }

  #admit(lock: Lock, owner: string, out: LockTableEffect[]): void {
    lock.waiters.delete(owner);
    lock.holders.add(owner);
    out.push({ kind: 'granted', key: lock.key, owner, token: lock.token });
  }

  #addToOwner(owner: string, key: string): void {
    const keys = this.#keysOf.get(owner);
    if (keys === undefined) this.#keysOf.set(owner, new Set([key]));
    else keys.add(key);
  }

  #removeFromOwner(owner: string, key: string): void {
    const keys = this.#keysOf.get(owner)!;
    keys.delete(key);
    if (keys.size === 0) this.#keysOf.delete(owner);
  }
}
