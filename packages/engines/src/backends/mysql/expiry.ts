/**
 * Expiry times of records, in a table of their own.
 *
 * An expiry applies only to a record that was written before it was set. A revision is the time of its write, so the
 * test is `rev <= set_at`. A later record under the same key therefore never inherits an expiry, even if it is written
 * by a release that does not know this table.
 */
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { UPGRADE_ADVICE } from '../sql/migrations.ts';
import type { Query } from './client.ts';
import { isTableUnusable } from './errors.ts';
import { BY_KEY, bytes, INSERT, microseconds, NOW, withoutSafeUpdates } from './expressions.ts';
import type { Tables } from './schema.ts';

/** About 3,000 years, which keeps the sum within a `bigint`. */
const AFTER_MAX_MS = 1e14;
/** One sweep follows this many new expiries. It deletes ten times as many records, so that a backlog shrinks. */
const SWEEP_EVERY = 10;
const SWEEP_ROWS = 10 * SWEEP_EVERY;
/** How long a missing table is assumed to stay missing. */
const RECHECK_MS = 60_000;

export class MysqlExpiry {
  readonly #env: EngineEnv;
  readonly #warnings: Warnings;
  /** Runs statements outside any transaction of the application. */
  readonly #query: Query;
  readonly #tables: Tables;
  #missingAt = Number.NEGATIVE_INFINITY;
  /** Expiries set since the last sweep. The first one starts a sweep, because the process may be short-lived. */
  #added = SWEEP_EVERY - 1;
  #isSweeping = false;

  constructor(env: EngineEnv, warnings: Warnings, query: Query, tables: Tables) {
    this.#env = env;
    this.#warnings = warnings;
    this.#query = query;
    this.#tables = tables;
  }

  /**
   * Runs `use`, or returns `otherwise` if the schema lacks the table. Caches, sagas and registrations worked without it
   * in the first release, and must keep doing so for a user that may not upgrade the schema.
   */
  async ifAvailable<T>(use: () => Promise<T>, otherwise: T): Promise<T> {
    if (this.#env.clock.monotonic() - this.#missingAt < RECHECK_MS) return otherwise;
    try {
      return await use();
    } catch (error) {
      if (!isTableUnusable(error)) throw error;
      this.#missingAt = this.#env.clock.monotonic();
      const message = `MySQL: stored results and cached values do not expire, because ${this.#tables.expiry} is missing or not granted to this user: ${UPGRADE_ADVICE}`;
      this.#warnings.once('QUORATE_SCHEMA', message);
      return otherwise;
    }
  }

  /** Call this when the schema may have been upgraded. */
  recheck(): void {
    this.#missingAt = Number.NEGATIVE_INFINITY;
  }

  async set(query: Query, key: string, afterMs: number): Promise<void> {
    const after = microseconds(Math.min(afterMs, AFTER_MAX_MS));
    const upsert = `${INSERT} into ${this.#tables.expiry} (name, until, set_at) values (?, ${NOW} + ?, ${NOW})
on duplicate key update until = ${NOW} + ?, set_at = greatest(set_at, ${NOW})`;
    await query(upsert, [bytes(key), after, after]);
    this.#added += 1;
    // Not awaited, because the caller's transaction may be using the only free connection.
    if (!this.#isSweeping) void this.#sweepWhileDue();
  }

  /** Makes the expiry of revision `from`, if it has one, apply to revision `to`. */
  async carryOver(query: Query, key: string, from: bigint, to: bigint): Promise<void> {
    const update = `update ${this.#tables.expiry} set set_at = greatest(set_at, ?) where name = ? and set_at >= ?`;
    await query(update, [Number(to), bytes(key), Number(from)]);
  }

  /** Takes no locks. A locking read that finds no row would keep other transactions from inserting nearby. */
  async hasExpired(query: Query, key: string, revision: bigint): Promise<boolean> {
    const select = `select 1 from ${this.#tables.expiry} where name = ? and until < ${NOW} and set_at >= ? limit 1`;
    return (await query(select, [bytes(key), Number(revision)])).count > 0;
  }

  /** Deletes those of the records that have expired, and returns how many. It skips rows that are locked. */
  async removeExpired(query: Query, names: readonly unknown[]): Promise<number> {
    const { record, expiry } = this.#tables;
    const remove = `delete ${record}, ${expiry} from (
  select e.name from ${expiry} e ${BY_KEY} straight_join ${record} r ${BY_KEY} on r.name = e.name
  where e.name in (${names.map(() => '?')}) and e.until < ${NOW} and r.rev <= e.set_at limit ? for update skip locked
) s straight_join ${record} ${BY_KEY} on ${record}.name = s.name straight_join ${expiry} ${BY_KEY} on ${expiry}.name = s.name`;
    return (await query(withoutSafeUpdates(remove), [...names, names.length])).count / 2;
  }

  /** What a sweep fails to delete is left for the next one. */
  async #sweepWhileDue(): Promise<void> {
    this.#isSweeping = true;
    for (; this.#added >= SWEEP_EVERY; this.#added -= SWEEP_EVERY)
      if (!(await this.#sweep().catch(() => false))) this.#added = SWEEP_EVERY + (this.#added % SWEEP_EVERY);
    this.#isSweeping = false;
  }

  /** Returns whether more may be due. */
  async #sweep(): Promise<boolean> {
    const { record, expiry } = this.#tables;
    const due = `select name, ${NOW} as now, (select 1 from ${record} r where r.name = e.name and r.rev <= e.set_at) as applies
from ${expiry} e where until < ${NOW} order by until limit ${SWEEP_ROWS}`;
    const { rows } = await this.#query(due);
    const namesWhere = (applies: boolean): unknown[] =>
      rows.filter((row) => (Number(row['applies']) === 1) === applies).map(({ name }) => name);
    const [expired, orphans] = [namesWhere(true), namesWhere(false)];
    if (expired.length > 0) await this.removeExpired(this.#query, expired);
    if (orphans.length > 0) {
      const remove = `delete ${expiry} from (
  select name from ${expiry} ${BY_KEY} where name in (${orphans.map(() => '?')}) and until < ? limit ? for update skip locked
) s straight_join ${expiry} ${BY_KEY} on ${expiry}.name = s.name`;
      await this.#query(withoutSafeUpdates(remove), [...orphans, rows[0]!['now'], orphans.length]);
    }
    return rows.length === SWEEP_ROWS;
  }
}
