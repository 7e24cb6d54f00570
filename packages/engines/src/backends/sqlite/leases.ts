/**
 * Leases as rows. All processes read the same clock. If it jumps forward, leases expire early and their holders are
 * fenced. If it jumps back, the first contender restarts the lease's TTL, so that the lease does not outlast the jump.
 */
import type { AcquireRequest, AcquireResult, Fence, HeldLease, LeaseStore } from '../../ports/backend.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';
import type { Database } from './access/database.ts';
import { nextValue } from './counters.ts';
import { type Sql, startsWith } from './driver/connection.ts';

/** The rows of crashed holders are deleted this often. */
const SWEEP_MS = 60_000;
/** Includes the last millisecond, because `renewed` was rounded down. */
const IS_LIVE = 'renewed + ttl >= ?';

interface Lease {
  readonly name: string;
  readonly attempt: string;
  readonly token: number;
  readonly since: number;
  readonly renewed: number;
  readonly ttl: number;
}

const liveLease = (sql: Sql, name: string): Lease | undefined =>
  sql.get<Lease>(`select * from quorate_lease where name = ? and ${IS_LIVE}`, name, sql.now);

export const isHeld = (sql: Sql, name: string): boolean => liveLease(sql, name) !== undefined;

/** Returns 0 for a free lease, and for one whose TTL a contender must restart because the clock was set back. */
export function leaseLeftMs(sql: Sql, name: string): number {
  const [lease, { now }] = [liveLease(sql, name), sql];
  return lease === undefined || lease.renewed > now ? 0 : lease.renewed + lease.ttl - now;
}

/** Throws `lease-lost` unless the lease is held. Under the write lock, that stays true until the commit. */
export function checkFence(sql: Sql, fence: Fence | undefined, advice?: string): void {
  if (fence !== undefined && liveLease(sql, fence.name)?.token !== Number(fence.token)) throw leaseLost(fence, advice);
}

export class SqliteLeases implements LeaseStore {
  readonly #database: Database;
  #sweptAt = 0;

  constructor(database: Database) {
    this.#database = database;
  }

  acquire({ name, attempt, ttlMs }: AcquireRequest): Promise<AcquireResult> {
    return this.#database.run((sql): AcquireResult => {
      const [present, { now }] = [liveLease(sql, name), sql];
      if (present !== undefined && present.attempt !== attempt) {
        if (present.renewed > now) sql.run('update quorate_lease set renewed = ? where name = ?', now, name);
        const retryAfterMs = Math.max(1, Math.min(present.renewed, now) + present.ttl + 1 - now);
        return { kind: 'busy', retryAfterMs, holder: BigInt(present.token) };
      }
      const { token, since } = present ?? { token: nextValue(sql, 'token'), since: now };
      sql.run('replace into quorate_lease values (?, ?, ?, ?, ?, ?)', name, attempt, token, since, now, ttlMs);
      if (Math.abs(now - this.#sweptAt) >= SWEEP_MS) {
        this.#sweptAt = now;
        sql.run(`delete from quorate_lease where not ${IS_LIVE}`, now);
      }
      return { kind: 'taken', token: BigInt(token) };
    });
  }

  renew(name: string, token: bigint, ttlMs: number): Promise<boolean> {
    const text = `update quorate_lease set renewed = ?, ttl = ? where name = ? and token = ? and ${IS_LIVE}`;
    const renew = (sql: Sql): boolean => sql.run(text, sql.now, ttlMs, name, Number(token), sql.now) > 0;
    return this.#database.write(renew, { isUrgent: true });
  }

  release(name: string, attempt: string): Promise<boolean> {
    const text = `delete from quorate_lease where name = ? and attempt = ? returning ${IS_LIVE} as isLive`;
    return this.#database.write(
      (sql) => sql.returning<{ isLive: number }>(text, name, attempt, sql.now)[0]?.isLive === 1,
    );
  }

  held(prefix: string): Promise<readonly HeldLease[]> {
    const text = `select * from quorate_lease where ${startsWith('name')} and ${IS_LIVE} order by name`;
    return this.#database.run((sql) => {
      const { now } = sql;
      return sql.all<Lease>(text, prefix, prefix, now).map(({ name, token, since, renewed, ttl }) => ({
        name,
        token: BigInt(token),
        since,
        leftMs: Math.min(renewed, now) + ttl - now,
      }));
    });
  }

  async holder(name: string): Promise<bigint | undefined> {
    const lease = await this.#database.run((sql) => liveLease(sql, name));
    return lease && BigInt(lease.token);
  }

  released(name: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#database.listen(`lease/${name}`, (sql) => !isHeld(sql, name), signal);
  }
}
