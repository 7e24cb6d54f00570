/**
 * A lock is a queue of keys, one per attempt, each attached to a lease. The oldest key holds the lock, and its create
 * revision is the token. Waiters are therefore served in order, and a deleted key never returns with the same token.
 */

import { createHash } from 'node:crypto';
import { queuePosition, type RevisionEntry } from '@quorate/patterns/leases';
import { LruMap } from '@quorate/patterns/resilience';
import type { AcquireRequest, AcquireResult, Fence, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { RENEWAL_TIMEOUT_FRACTION } from '../support/leases/renewal-timeout.ts';
import { type Keyspace, type KeyValue, NOTHING, one, type Range } from './keyspace.ts';

/** A queue entry is renewed as often as a held lease. */
const RENEWALS_PER_TTL = 3;
const ATTEMPTS_MAX = 10_000;

interface Line {
  readonly mine?: KeyValue;
  readonly first?: KeyValue;
}

/** Leases with a fair wait queue, on etcd or a Quorate cluster. */
export class KeyspaceLeases implements LeaseStore {
  readonly isTimeFixed = true;
  readonly maxConcurrentAcquires = 64;
  readonly #keyspace: Keyspace;
  readonly #prefix: string;
  /**
   * The last lease of each key. It is kept after a release, because an attempt may be retried. An attempt that is
   * evicted here starts with its first lease id again.
   */
  readonly #granted = new LruMap<bigint>(ATTEMPTS_MAX);
  #replaced = 0;
  /**
   * Attempts that lost a race and sent a revocation without getting a response. It may still take effect, so they must
   * not acquire the lock.
   */
  readonly #withdrawn = new LruMap<true>(ATTEMPTS_MAX);

  constructor(keyspace: Keyspace, prefix: string) {
    this.#keyspace = keyspace;
    this.#prefix = prefix;
  }

  async acquire({ name, attempt, ttlMs, waits, isNewWork }: AcquireRequest): Promise<AcquireResult> {
    const line = this.#line(name);
    const own = line + attempt;
    const busy = { kind: 'busy', retryAfterMs: ttlMs / RENEWALS_PER_TTL } as const;
    if (this.#withdrawn.get(own) === true) return this.#withdraw(name, attempt).then(() => busy);
    // A waiter needs a queue entry anyway, so skip the read.
    let { mine, first }: Line = waits && this.#granted.get(own) === undefined ? {} : await this.#look(line, own);
    let fresh: bigint | undefined;
    if (mine === undefined) {
      if (first !== undefined && !waits) return busy;
      fresh = await this.#freshLease(own, ttlMs);
      if (fresh === undefined) return { ...busy, retryAfterMs: 0 };
      ({ mine, first } = await this.#look(line, own, fresh, isNewWork));
    }
    const { lease } = mine!;
    this.#granted.set(own, lease);
    if (lease !== fresh && !(await this.#keepAlive(lease, ttlMs))) return { ...busy, retryAfterMs: 0 };
    if (first?.key === own) return { kind: 'taken', token: first.createRevision };
    if (!waits) await this.#withdraw(name, attempt);
    return busy;
  }

  /**
   * Returns a lease with its full TTL. The id of an ended lease is never reused: a lagging server may repeat the
   * revocation, which would silently end the new lease.
   */
  async #freshLease(own: string, ttlMs: number): Promise<bigint | undefined> {
    const before = this.#granted.get(own);
    if (before !== undefined && (await this.#keepAlive(before, ttlMs))) return before;
    const lease = leaseOf(before === undefined ? own : `${own} ${++this.#replaced}`);
    this.#granted.set(own, lease);
    const isGranted = await this.#keyspace.grant(lease, Math.ceil(ttlMs / 1000));
    return isGranted || (await this.#keepAlive(lease, ttlMs)) ? lease : undefined;
  }

  async #withdraw(name: string, attempt: string): Promise<void> {
    const own = this.#line(name) + attempt;
    this.#withdrawn.set(own, true);
    await this.release(name, attempt);
    this.#withdrawn.delete(own);
  }

  /**
   * Reads the attempt's key and the oldest in the queue. With `lease`, first creates the attempt's key if it is
   * missing.
   */
  async #look(line: string, own: string, lease?: bigint, isNewWork: boolean = false): Promise<Line> {
    const look = [one(own), oldestOf(line)];
    const isNew = { key: own, target: 'create', result: 'equal', revision: 0n } as const;
    const put = { kind: 'put', key: own, value: NOTHING, isNewWork } as const;
    const { found } = await (lease === undefined
      ? this.#keyspace.txn([], look)
      : this.#keyspace.txn([isNew], [{ ...put, lease }, ...look], look));
    const [mine, first] = found.map(([each]) => each);
    return { ...(mine && { mine }), ...(first && { first }) };
  }

  async renew(name: string, token: bigint, ttlMs: number, _mayShorten?: boolean, attempt?: string): Promise<boolean> {
    const held = await this.#first(name, ttlMs * RENEWAL_TIMEOUT_FRACTION);
    if (attempt !== undefined && held?.key !== this.#line(name) + attempt) return false;
    return held?.createRevision === token && this.#keepAlive(held.lease, ttlMs);
  }

  async release(name: string, attempt: string): Promise<boolean> {
    const own = this.#line(name) + attempt;
    const [first, last] = [leaseOf(own), this.#granted.get(own)];
    const wasThere = await this.#keyspace.revoke(last ?? first);
    if (last === first) return wasThere;
    // The attempt had several leases, or belongs to another process. Its key says which lease is current.
    const [left] = (await this.#keyspace.txn([], [one(own)])).found[0]!;
    return (left !== undefined && (await this.#keyspace.revoke(left.lease))) || wasThere;
  }

  /** Watches the wait queue, and yields only when `attempt` has reached its front or has lost its position. */
  async *released(name: string, signal: AbortSignal, attempt: string = ''): AsyncGenerator<void, void> {
    const line = this.#line(name);
    const own = line + attempt;
    const { revision, found } = await this.#keyspace.txn([], [keysOf(line)]);
    const entries = new Map<string, RevisionEntry>(found[0]!.map((entry) => [entry.key, entry]));
    const position = () => queuePosition(entries.values(), entries.get(own)?.createRevision ?? 0n).kind;
    if (position() === 'admitted') yield;
    for await (const batch of this.#keyspace.changes(line, revision + 1n, signal)) {
      if (batch === undefined) return yield;
      for (const { key, revision } of batch.changes)
        if (revision === undefined) entries.delete(key);
        else if (!entries.has(key)) entries.set(key, { createRevision: revision });
      if (batch.changes.some((change) => change.revision === undefined) && position() !== 'waiting') yield;
    }
  }

  async holder(name: string): Promise<bigint | undefined> {
    return (await this.#first(name))?.createRevision;
  }

  async held(prefix: string): Promise<readonly HeldLease[]> {
    const start = `${this.#prefix}/lock/`;
    const held = new Map<string, { name: string; token: bigint; waiting: number }>();
    for (const { key, createRevision } of (await this.#keyspace.txn([], [keysOf(start + encodeURIComponent(prefix))]))
      .found[0]!) {
      const name = decodeURIComponent(key.slice(start.length, key.lastIndexOf('/')));
      const first = held.get(name);
      if (first !== undefined) first.waiting += 1;
      else held.set(name, { name, token: createRevision, waiting: 0 });
    }
    return [...held.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns the key that exists for as long as the lease is held. */
  async find({ name, token }: Fence): Promise<KeyValue | undefined> {
    const first = await this.#first(name);
    return first?.createRevision === token ? first : undefined;
  }

  async #first(name: string, timeoutMs?: number): Promise<KeyValue | undefined> {
    return (await this.#keyspace.txn([], [oldestOf(this.#line(name))], [], timeoutMs)).found[0]?.[0];
  }

  async #keepAlive(lease: bigint, ttlMs: number): Promise<boolean> {
    const seconds = await this.#keyspace.keepAlive(lease, ttlMs * RENEWAL_TIMEOUT_FRACTION);
    if (seconds === 0 || seconds * 1000 >= ttlMs) return seconds > 0;
    throw new EngineError(
      'unsupported',
      `the duration of a ${seconds} s lease cannot be increased: use the same ttlMs each time`,
    );
  }

  #line(name: string): string {
    return `${this.#prefix}/lock/${encodeURIComponent(name)}/`;
  }
}

const keysOf = (start: string): Range => ({
  kind: 'range',
  from: start,
  within: start,
  sortBy: 'create',
  keysOnly: true,
});

const oldestOf = (line: string): Range => ({ kind: 'range', from: line, within: line, sortBy: 'create', limit: 1 });

/** Derives a lease id from a key. The client can then revoke the lease even if the response to its grant was lost. */
export function leaseOf(key: string): bigint {
  return (createHash('sha256').update(key).digest().readBigUInt64BE() >> 12n) + 1n;
}
