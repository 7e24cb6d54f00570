/**
 * MySQL 8 and MariaDB 10.6 or later. What looks needless is not:
 * - a lease stands in two tables: transactions of the application lock its fence, and renewals, which must not wait for them, write to the other;
 * - `limit 1` keeps a lock with `skip locked` from being merged into the statement around it, which would wait;
 * - `last_insert_id(…)` brings back what a statement wrote, where PostgreSQL has `returning`.
 */

import type { TypedCoordinator } from '../../api/typed-coordinator.ts';
import { Coordinator } from '../../coordinator.ts';
import type {
  AcquireRequest,
  AcquireResult,
  Fence,
  Guarantees,
  HeldLease,
  LeaseStore,
  LogStore,
  RateLimitStore,
  RecordStore,
  StoredRecord,
  TransactionalStore,
} from '../../ports/backend.ts';
import type { OutboxEngine, OutboxStore } from '../../ports/outbox-store.ts';
import type { TransactionalEngine, Transactions } from '../../ports/transactions.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { has, metered, obstacleOf, takesMaxOn } from '../sql/pool.ts';
import { LOOK_AT, UNUSED_MS, UnusedNames } from '../sql/unused-names.ts';
import { hearErrors } from '../support/error-listener.ts';
import {
  broughtBack,
  type MysqlClient,
  type MysqlPool,
  type MysqlPromiseClient,
  type Query,
  queryOf,
  type Result,
  unwrapped,
} from './client.ts';
import { queryWithin, writeWithin } from './driver/in-transaction.ts';
import { warningOfOpenTransactions } from './driver/open-transactions.ts';
import { ALL, bytes, GROWN, INSERT, microseconds, NOW, rangeOf, unchecked } from './expressions.ts';
import { checkHeld, fenceOf, guard, heldIn } from './fencing.ts';
import { MysqlMeters } from './meters.ts';
import { prepareSchema } from './migrations/prepare.ts';
import { migrationScript } from './migrations/script.ts';
import { MysqlOutboxes } from './outboxes.ts';
import { type Tables, tablesIn } from './schema.ts';
import { checkDurability, warnIfMultiPrimary } from './server-checks.ts';
import { storedIn } from './stored.ts';
import { MysqlTransactions, poolOf } from './transactions.ts';

const OPTIONS: Names<MysqlOptions> = { database: true, ...BACKEND_OPTIONS };

/** Options of {@link mysql}. */
export interface MysqlOptions extends BackendOptions {
  /** The database that holds Quorate's tables. Defaults to that of the connection. */
  readonly database?: string;
}

/** Its token is the floor. No text has these bytes. */
const FLOOR = Buffer.of(0xff);

/** A free name that is still locked after so many repetitions is being taken, or guarded by a transaction. */
const RACES_MAX = 4;

/** The time is that at which a statement began. One that has waited for a locked table may come after its own repetition, on whose answer the holder counts. */
const atLeast = (until: string): string => `greatest(${until} + 1, ${NOW} + ?)`;

class MysqlLeases implements LeaseStore {
  readonly maxConcurrentAcquires: number;
  readonly #query: Query;
  readonly #tables: Tables;
  readonly #unused = new UnusedNames((after) => this.#removeUnused(after));
  readonly #client: MysqlClient;

  constructor(query: Query, tables: Tables, client: MysqlClient) {
    this.#query = query;
    this.#tables = tables;
    this.maxConcurrentAcquires = takesMaxOn(client);
    this.#client = client;
  }

  get unavailableReason(): string | undefined {
    return obstacleOf(this.#client);
  }

  async acquire({ name, attempt, ttlMs, waits }: AcquireRequest): Promise<AcquireResult> {
    const { lease, fence } = this.#tables;
    const key = bytes(name);
    // An attempt that has the lease already lost the answer: it gets the same token.
    const token = `if(s.owner = ? and s.until >= ${NOW}, last_insert_id(s.token), ${GROWN('s.token')})`;
    const acquire = `update (
  select f.name, f.token, l.owner, l.until from ${fence} f join ${lease} l on l.name = f.name
  where f.name = ? and (l.until < ${NOW} or l.owner = ?) limit 1 for update skip locked
) s join ${fence} f on f.name = s.name join ${lease} l on l.name = s.name
set f.token = ${token}, l.token = ${token}, l.owner = ?, l.until = ${atLeast('s.until')}`;
    // Both rows: a failover between their inserts leaves the second alone.
    const look = `select l.token, l.until - ${NOW} as time_left from ${lease} l join ${fence} f on f.name = l.name where l.name = ?`;
    const owner = bytes(attempt);
    const values = [key, owner, owner, owner, owner, microseconds(ttlMs)];
    for (let isKnown = false, races = 0; ; ) {
      const { count, id } = await this.#query(acquire, values);
      if (count > 0) return { kind: 'taken', token: broughtBack(id, `${lease} and ${fence}`) };
      const { rows } = await this.#query(look, [key]);
      if (rows.length > 0 || isKnown) {
        const { token: holder = 0, time_left: left = 0 } = rows[0] ?? {};
        // It is free. Two who each found one of its rows locked by the other must not both go away.
        if (Number(left) < 0 && !waits && races++ < RACES_MAX) continue;
        return { kind: 'busy', retryAfterMs: Math.max(0, Number(left) / 1000), holder: BigInt(holder as number) };
      }
      // Once for each name, unless nobody wants it for long.
      // Two statements: reading it in the second would lock the gap in which others insert their names.
      const { rows: floors } = await this.#query(`select token from ${fence} where name = ?`, [FLOOR]);
      const floor = Number(floors[0]?.['token'] ?? 0);
      await this.#query(`insert ignore into ${fence} (name, token) values (?, greatest(${NOW}, ?))`, [key, floor]);
      await this.#query(`insert ignore into ${lease} (name, owner, token, until) values (?, null, 0, 0)`, [key]);
      this.#unused.added(name);
      isKnown = true;
    }
  }

  async #removeUnused(after: string): Promise<string | undefined> {
    const { lease, fence } = this.#tables;
    const look = `select max(name) as last, count(*) as found, ${NOW} - ? as since
from (select name from ${lease} where name > ? order by name limit ?) l`;
    const { rows } = await this.#query(look, [microseconds(UNUSED_MS), bytes(after), LOOK_AT]);
    const { last, found, since } = rows[0]!;
    if (last === null || last === undefined) return undefined;
    // Without a lock: one on a range would keep others from renewing and from adding names.
    const unused = `select f.name from ${fence} f join ${lease} l on l.name = f.name
where l.name > ? and l.name <= ? and f.token < ? and l.until < ? ${ALL}`;
    const names = (await this.#query(unused, [bytes(after), last, since, since])).rows.map(({ name }) => name);
    if (names.length > 0) await this.#remove(names, since);
    return Number(found) < LOOK_AT ? undefined : String(last);
  }

  /** Each row is reached by its key: a server that would rather read a small table whole waits there for a guarded transaction, with all other leases locked. */
  async #remove(names: readonly unknown[], since: unknown): Promise<void> {
    const { lease, fence } = this.#tables;
    // First, so that whoever does not find a name any more finds this.
    const raise = `insert into ${fence} (name, token) values (?, ?) on duplicate key update token = greatest(token, ?)`;
    await this.#query(raise, [FLOOR, since, since]);
    const byKey = 'force index (primary)';
    // By their full names: there may be no present database, in which aliases would be looked for.
    const remove = `delete ${fence}, ${lease} from (
  select f.name from ${fence} f ${byKey} straight_join ${lease} l ${byKey} on l.name = f.name
  where f.name in (${names.map(() => '?')}) and f.token < ? and l.until < ? limit ? for update skip locked
) s straight_join ${fence} ${byKey} on ${fence}.name = s.name straight_join ${lease} ${byKey} on ${lease}.name = s.name`;
    await this.#query(unchecked(remove), [...names, since, since, LOOK_AT]);
  }

  async renew(name: string, token: bigint, ttlMs: number, mayShorten: boolean = true): Promise<boolean> {
    const renew = `update ${this.#tables.lease} set until = ${mayShorten ? `${NOW} + ?` : atLeast('until')}
where name = ? and token = ? and owner is not null and until > ${NOW}`;
    return (await this.#query(renew, [microseconds(ttlMs), bytes(name), Number(token)])).count > 0;
  }

  async release(name: string, attempt: string): Promise<boolean> {
    const release = `update ${this.#tables.lease} set until = 0, owner = null where name = ? and owner = ?`;
    const isDone = (await this.#query(release, [bytes(name), bytes(attempt)])).count > 0;
    await this.#unused.tidy();
    return isDone;
  }

  async held(prefix: string): Promise<readonly HeldLease[]> {
    const list = `select name, token, until - ${NOW} as time_left from ${this.#tables.lease}
where name >= ? and name < ? and owner is not null and until > ${NOW} order by name ${ALL}`;
    const { rows } = await this.#query(list, rangeOf(prefix));
    return rows.map(({ name, token, time_left }) => ({
      name: String(name),
      token: BigInt(token as number),
      // A token is the time at which it was given.
      since: Math.floor(Number(token) / 1000),
      leftMs: Number(time_left) / 1000,
    }));
  }
}

/** When `kill query` meets a statement with `exists`, MySQL may change nothing and give no error: so one refusal is not believed. */
async function write(query: Query, sql: string, values: unknown[]): Promise<Result> {
  const result = await query(sql, values);
  return result.count === 0 && sql.includes(' exists (') ? query(sql, values) : result;
}

class MysqlRecords implements RecordStore {
  readonly #query: Query;
  readonly #tables: Tables;

  constructor(query: Query, tables: Tables) {
    this.#query = query;
    this.#tables = tables;
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    const { rows } = await this.#query(`select value, rev from ${this.#tables.record} where name = ?`, [bytes(key)]);
    return storedIn(rows);
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
  ): Promise<{ stored: boolean; revision: bigint }> {
    const { record } = this.#tables;
    const held = under === undefined ? 'select 1 as held' : heldIn(this.#tables);
    const fence = under === undefined ? [] : fenceOf(under);
    const [name, rev, isNew] = [bytes(key), Number(ifRevision), ifRevision === 0n];
    const data = value && Buffer.from(value);
    let written: Result | undefined;
    if (data !== undefined && isNew) {
      const insert = `${INSERT} ignore into ${record} (name, value, rev) select ?, ?, ${GROWN('0')} from (${held}) h`;
      written = await write(this.#query, insert, [name, data, ...fence]);
    } else if (data !== undefined) {
      const update = `update (${held}) h join ${record} r set r.value = ?, r.rev = ${GROWN('r.rev')} where r.name = ? and r.rev = ?`;
      written = await write(this.#query, update, [...fence, data, name, rev]);
    } else if (!isNew) {
      const remove = `delete from ${record} where name = ? and rev = ? and exists (select 1 from (${held}) h)`;
      written = await write(this.#query, remove, [name, rev, ...fence]);
    }
    if (written !== undefined && written.count > 0)
      return { stored: true, revision: data === undefined ? 0n : broughtBack(written.id, record) };
    if (under !== undefined) await checkHeld(this.#query, this.#tables, under);
    const revision = (await this.get(key))?.revision ?? 0n;
    return { stored: data === undefined && isNew && revision === 0n, revision };
  }

  async firstKey(from: string): Promise<string | undefined> {
    const first = `select name from ${this.#tables.record} where name >= ? order by name limit 1`;
    return (await this.#query(first, [bytes(from)])).rows.map(({ name }) => String(name))[0];
  }

  async list(prefix: string): Promise<readonly { key: string; revision: bigint }[]> {
    const list = `select name, rev from ${this.#tables.record} where name >= ? and name < ? order by name ${ALL}`;
    const { rows } = await this.#query(list, rangeOf(prefix));
    return rows.map(({ name, rev }) => ({ key: String(name), revision: BigInt(rev as number) }));
  }
}

class MysqlLogs implements LogStore {
  readonly #query: Query;
  readonly #tables: Tables;

  constructor(query: Query, tables: Tables) {
    this.#query = query;
    this.#tables = tables;
  }

  async append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean> {
    const { log: table } = this.#tables;
    const held = under === undefined ? 'select 1 as held' : heldIn(this.#tables);
    const [name, pos] = [bytes(log), Number(position)];
    const append = `insert ignore into ${table} (name, pos, entry) select ?, ?, ? from (${held}) h
where ? = 0 or exists (select 1 from ${table} b where b.name = ? and b.pos = ? - 1)`;
    const values = [name, pos, Buffer.from(entry), ...(under === undefined ? [] : fenceOf(under)), pos, name, pos];
    const isWritten = (await write(this.#query, append, values)).count > 0;
    if (!isWritten && under !== undefined) await checkHeld(this.#query, this.#tables, under);
    return isWritten;
  }

  async remove(log: string, under?: Fence): Promise<void> {
    const held = under === undefined ? 'select 1 as held' : heldIn(this.#tables);
    const remove = `delete from ${this.#tables.log} where name = ? and exists (select 1 from (${held}) h)`;
    const { count } = await write(this.#query, unchecked(remove), [
      bytes(log),
      ...(under === undefined ? [] : fenceOf(under)),
    ]);
    if (count === 0 && under !== undefined) await checkHeld(this.#query, this.#tables, under);
  }

  async read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]> {
    const read = `select entry from ${this.#tables.log} where name = ? and pos >= ? order by pos limit ?`;
    const { rows } = await this.#query(read, [bytes(log), Number(from), Math.max(0, limit)]);
    return rows.map(({ entry }) => new Uint8Array(entry as Buffer));
  }
}

/** The backend behind {@link mysql}. */
export class MysqlBackend implements TransactionalEngine<MysqlClient>, OutboxEngine<MysqlClient> {
  readonly name = 'mysql';
  readonly guarantees: Guarantees = {
    guard: 'caller-transaction',
    // A replica takes over with what has reached it.
    afterFailover: 'may-forget',
    waiters: 'unfair',
    watch: 'hint',
    ttlMinMs: 10,
  };
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly joined: TransactionalStore<MysqlClient>;
  readonly transactions: Transactions<MysqlClient>;
  readonly outboxes: OutboxStore<MysqlClient>;
  readonly migration: string;
  readonly #query: Query;
  readonly #database: string | undefined;
  readonly #warnings: Warnings;

  constructor(client: MysqlClient, options: MysqlOptions = {}) {
    checkKnown('mysql', options, OPTIONS);
    const { database } = options;
    const tables = tablesIn(database);
    this.#database = database;
    this.#warnings = new Warnings(options);
    const query = warningOfOpenTransactions(client, queryOf(client, 'client'));
    this.#query = query;
    this.migration = migrationScript(database);
    this.leases = new MysqlLeases(query, tables, client);
    this.records = new MysqlRecords(query, tables);
    this.logs = new MysqlLogs(query, tables);
    const limits = metered(client, query);
    this.meters = new MysqlMeters(limits.query, tables, limits.pool);
    this.transactions = new MysqlTransactions(options.env ?? processEnv(), client, tables);
    this.outboxes = new MysqlOutboxes({
      tables,
      ask: query,
      within: queryWithin,
      writeWithin,
      transactions: this.transactions,
      expectPool: () => poolOf(client),
      check: (under) => checkHeld(query, tables, under),
    });
    this.joined = {
      guard: (tx, name, token) => guard(queryWithin(tx), tables, { name, token }),
      records: (tx) => new MysqlRecords(queryWithin(tx), tables),
      logs: (tx) => new MysqlLogs(queryWithin(tx), tables),
    };
  }

  async now(): Promise<number> {
    return Number((await this.#query(`select ${NOW} as now`)).rows[0]!['now']) / 1000;
  }

  /** Creates or upgrades the tables. Without DDL privileges, or on a replica, it succeeds if version 1 is in place. */
  async prepare(): Promise<void> {
    await checkDurability(this.#query, this.#warnings);
    await warnIfMultiPrimary(this.#query, this.#warnings);
    await prepareSchema(this.#query, this.#database);
  }
}

/**
 * Creates a coordinator on MySQL or MariaDB, using your `mysql2` pool. It opens no connections of its own, and holds
 * none while waiting for a lock. Call `prepare()` to create its tables.
 *
 * @example
 * const shared = mysql(createPool(process.env.DATABASE_URL));
 * await shared.prepare();
 */
export function mysql<Own extends MysqlPromiseClient>(
  client: MysqlPool<Own> | { promise(): MysqlPool<Own> },
  options?: MysqlOptions,
): TypedCoordinator<MysqlClient, Own>;
export function mysql(client: MysqlClient, options?: MysqlOptions): Coordinator<MysqlClient>;
export function mysql(given: MysqlClient, options: MysqlOptions = {}): Coordinator<MysqlClient> {
  const client = unwrapped(given);
  return new Coordinator(
    new MysqlBackend(client, options),
    options.env ?? processEnv(),
    hearErrors(has(client, 'getConnection') ? client : undefined),
    options,
  );
}
