/** Records in a table. Their expiry times are in a second table, and each new expiry deletes a few expired records. */

import type { Fence, KeyPage, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type PutResult, putResult } from '../../ports/put-result.ts';
import type { RecordReplacement } from '../../ports/record-store.ts';
import { inProgress } from '../../runtime/errors/engine-error.ts';
import type { Query } from './client.ts';
import { bytesOf, hexOf } from './driver/rows.ts';
import { NEXT_VERSION, prefixCondition, TIME_AFTER, TRANSACTION_START } from './expressions.ts';
import { checkFence, fenceParams, whileHeld } from './fencing.ts';
import type { Tables } from './schema.ts';

/** Whether the expiry table exists. Early builds did not create it. Until it does, each new record checks again. */
export type HasExpiryTable = (query: Query) => Promise<boolean>;

export function expiryTableCheck({ expiry }: Tables): HasExpiryTable {
  let isThere = false;
  return async (query) => {
    isThere ||= (await query('select to_regclass($1) is not null as done', [expiry]))[0]?.['done'] === true;
    return isThere;
  };
}

/** At higher isolation levels, reading other transactions' rows can cause a serialization failure. */
const IS_READ_COMMITTED = `current_setting('transaction_isolation') like 'read %'`;

/** The number of expired records that are deleted for each new expiry. */
const SWEEP_ROWS = 10;
const BUSY_MAX = 10;

/**
 * Parts of a `with` clause that delete expired records other than `$1`. Locked rows are left for the next sweep. It
 * compares with `statement_timestamp()`, because `clock_timestamp()` cannot be used for an index scan.
 */
const sweep = ({ record, lease, expiry }: Tables, most: number | '$2::int'): string => `due as materialized (
  select key from ${expiry} where until < statement_timestamp() and key <> $1 order by until limit ${most} for update skip locked
), old as materialized (
  select key from ${record} where key = any (array(select key from due)) for update skip locked
), over as materialized (
  select name from ${lease} where name = any (array(select key from due)) and until < clock_timestamp() for update skip locked
), removed as (delete from ${record} where key = any (array(select key from old))
), ended as (delete from ${lease} where name = any (array(select name from over))
), forgotten as (delete from ${expiry} where key = any (array(select key from due))
  and (key in (select key from old) or not exists (select from ${record} r where r.key = ${expiry}.key)))`;

export class PostgresRecords implements RecordStore {
  readonly #query: Query;
  readonly #leaseQuery: Query;
  readonly #record: string;
  readonly #lease: string;
  readonly #statements: Readonly<
    Record<'insert' | 'insertClearingExpiry' | 'update' | 'remove' | 'add' | 'addClearingExpiry', string>
  >;
  /** Returns the write that also sets the expiry to `$6`. */
  readonly #writeWithExpiry: (isNew: boolean) => string;
  readonly #outside: PostgresRecords | undefined;
  readonly #expire: string;
  readonly #sweep: string;
  readonly #removeIfOver: string;
  readonly #isOver: string;
  readonly #hasExpiryTable: HasExpiryTable;
  #pendingSweeps = 0;

  /**
   * @param hasExpiryTable Shared by all stores on the same tables.
   * @param outside For a store inside a transaction: the same store on the pool.
   * @param leaseQuery Prefers the connection that leases have reserved.
   */
  constructor(
    query: Query,
    tables: Tables,
    hasExpiryTable: HasExpiryTable,
    outside?: PostgresRecords,
    leaseQuery: Query = query,
  ) {
    const { record, expiry, lockTimeout } = tables;
    this.#outside = outside;
    this.#query = query;
    this.#leaseQuery = leaseQuery;
    this.#record = record;
    this.#lease = tables.lease;
    this.#hasExpiryTable = hasExpiryTable;
    const written = (
      statement: string,
      also = '',
      may = whileHeld(tables, 4),
    ): string => `with ${may}, written as (${statement} returning rev)${also}
select exists (select from may) as may, (select rev::text from written) as rev`;
    // With a named column, the insert fails if the primary key is missing. It can also fail during `reindex
    // concurrently`, which would abort a transaction of the application, so those name no column.
    const column = outside === undefined ? '(key)' : '';
    const insert = `insert into ${record} (key, value, rev) select $1, decode($2::text, 'hex'), ${NEXT_VERSION('$3::bigint')} from may on conflict ${column} do nothing`;
    const update = `update ${record} set value = decode($2::text, 'hex'), rev = ${NEXT_VERSION('rev')} where key = $1 and rev = $3::bigint and exists (select from may)`;
    // A deleted record leaves its expiry behind, which the next one must not inherit. A locked row is being deleted
    // anyway.
    const clearExpiry = `, ended as (delete from ${expiry} where key = (
  select key from ${expiry} where key = $1 and exists (select from written) for update skip locked))`;
    const same = `may as materialized (select 1 where ${TRANSACTION_START} = $4)`;
    this.#statements = {
      add: written(insert, '', same),
      addClearingExpiry: written(insert, clearExpiry, same),
      insert: written(insert),
      insertClearingExpiry: written(insert, clearExpiry),
      update: written(update),
      remove: written(
        `delete from ${record} where key = $1 and $2::text is null and rev = $3::bigint and exists (select from may)`,
      ),
    };
    this.#removeIfOver = `with due as materialized (
  select key from ${expiry} where ${lockTimeout} and key = $1 and until < clock_timestamp() for update skip locked
), ended as (delete from ${expiry} where key = any (array(select key from due))
), removed as (delete from ${record} where key = any (array(select key from due)) returning 1)
select exists (select from removed) as done, not exists (select from due)
  and exists (select from ${expiry} where key = $1 and until < statement_timestamp()) as busy`;
    this.#isOver = `select 1 as done from ${expiry} where key = $1 and until < clock_timestamp()`;
    this.#sweep = `with ${sweep(tables, '$2::int')} select`;
    // A transaction does not sweep. It would keep other keys locked, or fail on rows deleted since its snapshot.
    const rest =
      outside === undefined
        ? `, ${sweep(tables, SWEEP_ROWS)} select true as done from noted`
        : ` select ${IS_READ_COMMITTED} and coalesce((select min(until) from ${expiry}) >= statement_timestamp(), true) as done`;
    // The statement reads this part, so it runs before the sweep. In the other order, two statements could deadlock.
    const noted = (until: string): string => `noted as (
  insert into ${expiry} (key, until) select $1, ${until}
  on conflict (key) do update set until = excluded.until returning 1
)`;
    this.#expire = `with ${noted(`${TIME_AFTER('$2')} where ${lockTimeout}`)}${rest}`;
    this.#writeWithExpiry = (isNew) => {
      const also = `, ${noted(`${TIME_AFTER('$6')} from written`)}, ${sweep(tables, SWEEP_ROWS)}`;
      return `${written(isNew ? insert : update, also)}, exists (select from noted) as done`;
    };
  }

  /** Rejects with `in-progress` if another transaction keeps the expiry locked for longer than a sweep would. */
  async removeIfOver(key: string): Promise<boolean> {
    for (let attempt = 1; ; attempt++) {
      const [row] = await this.#query(this.#removeIfOver, [key]);
      if (row?.['busy'] !== true) return row?.['done'] === true;
      if (attempt === BUSY_MAX) throw inProgress(key);
      await this.#query('select 1 as done from pg_sleep(0.02)');
    }
  }

  async isOver(key: string): Promise<boolean> {
    return (await this.#query(this.#isOver, [key])).length > 0;
  }

  /** Also deletes some expired records, so that no backlog builds up. */
  async expire(key: string, afterMs: number): Promise<void> {
    const [row] = await this.#query(this.#expire, [key, afterMs]);
    // Not awaited, because the sweep may have to wait for this transaction's connection.
    if (row?.['done'] === false) void this.#outside!.#sweepInBackground();
  }

  /** Uses one connection for all the sweeps requested meanwhile. What it fails to delete is left for the next one. */
  async #sweepInBackground(): Promise<void> {
    if (++this.#pendingSweeps > 1) return;
    while (this.#pendingSweeps > 0) {
      const pending = this.#pendingSweeps;
      await this.#query(this.#sweep, ['', SWEEP_ROWS * pending]).catch(() => {});
      this.#pendingSweeps -= pending;
    }
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    const [row] = await this.#query(`select value, rev::text as rev from ${this.#record} where key = $1`, [key]);
    return row && { value: bytesOf(row['value']), revision: BigInt(row['rev'] as string) };
  }

  async getEach(keys: readonly string[]): Promise<(StoredRecord | undefined)[]> {
    const statement = `select n::text as n, value, rev::text as rev from json_array_elements_text($1::text::json) with ordinality given (wanted, n),
  lateral (select value, rev from ${this.#record} where key = wanted offset 0) found`;
    const found = keys.map((): StoredRecord | undefined => undefined);
    for (const { n, value, rev } of await this.#query(statement, [JSON.stringify(keys)]))
      found[Number(n) - 1] = { value: bytesOf(value), revision: BigInt(rev as string) };
    return found;
  }

  /**
   * `$1` has the position, the value, the revision and the fence for each key. A join could be planned as a quadratic
   * loop.
   */
  async replaceEach(writes: readonly RecordReplacement[]): Promise<(bigint | undefined)[]> {
    const given = (index: number): string => `((select $1::text::jsonb) -> key ->> ${index})`;
    const statement = `update ${this.#record} set value = decode(${given(1)}, 'hex'), rev = ${NEXT_VERSION('rev')}
where key = any (array(select key from ${this.#record} where key = any (array(select jsonb_object_keys($1::text::jsonb))) for update skip locked))
  and rev = ${given(2)}::bigint and (${given(3)} is null or exists (
    select from ${this.#lease} where name = ${given(3)} and token = ${given(4)}::bigint and owner is not null for key share skip locked))
returning ${given(0)} as n, rev::text as rev`;
    const entries = writes.map(({ key, value, ifRevision, under }, n) => [
      key,
      [n, hexOf(value), String(ifRevision), ...fenceParams(under)],
    ]);
    const revisions = writes.map((): bigint | undefined => undefined);
    // The leases have just taken what may be the only open connection. This statement never blocks it.
    const query = writes.some(({ under }) => under !== undefined) ? this.#leaseQuery : this.#query;
    for (const { n, rev } of await query(statement, [JSON.stringify(Object.fromEntries(entries))]))
      revisions[Number(n)] = BigInt(rev as string);
    return revisions;
  }

  async deleteEach(records: readonly { key: string; revision: bigint }[]): Promise<void> {
    const statement = `delete from ${this.#record} where key = any (array(select jsonb_object_keys($1::text::jsonb)))
  and rev = ((select $1::text::jsonb) ->> key)::bigint`;
    const revisions = Object.fromEntries(records.map(({ key, revision }) => [key, String(revision)]));
    await this.#query(statement, [JSON.stringify(revisions)]);
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    expiry?: 'kept' | number,
  ): Promise<PutResult> {
    const isNew = ifRevision === 0n;
    // Inside a transaction, a separate `expire` is atomic with the write anyway.
    const setsExpiry = typeof expiry === 'number' && value !== undefined && this.#outside === undefined;
    const end = setsExpiry && (await this.#hasExpiryTable(this.#query)) ? [expiry] : [];
    // Deleting a record that must not exist changes nothing, so only a fence needs the statement.
    if (!(isNew && value === undefined) || under !== undefined) {
      const statement = end.length > 0 ? this.#writeWithExpiry(isNew) : await this.#writeStatement(value, isNew);
      const parameters = [key, value ? hexOf(value) : null, String(ifRevision), ...fenceParams(under), ...end];
      const { rev } = checkFence(await this.#query(statement, parameters), under);
      if (typeof rev === 'string') return putResult(true, value === undefined ? 0n : BigInt(rev), end[0]);
    }
    const revision = (await this.get(key))?.revision ?? 0n;
    return putResult(isNew && value === undefined && revision === 0n, revision, end[0]);
  }

  async #writeStatement(value: Uint8Array | undefined, isNew: boolean): Promise<string> {
    const { insert, insertClearingExpiry, update, remove } = this.#statements;
    return value === undefined
      ? remove
      : !isNew
        ? update
        : (await this.#hasExpiryTable(this.#query))
          ? insertClearingExpiry
          : insert;
  }

  /**
   * Returns whether a new record was stored. Stores nothing and returns undefined unless the transaction began at
   * `begun`.
   */
  async addWithin(begun: string, key: string, value: Uint8Array): Promise<boolean | undefined> {
    const { add, addClearingExpiry } = this.#statements;
    const [row] = await this.#query((await this.#hasExpiryTable(this.#query)) ? addClearingExpiry : add, [
      key,
      hexOf(value),
      '0',
      begun,
    ]);
    return row?.['may'] === true ? typeof row['rev'] === 'string' : undefined;
  }

  async firstKey(from: string): Promise<string | undefined> {
    const [row] = await this.#query(`select key from ${this.#record} where key >= $1 order by key limit 1`, [from]);
    return row?.['key'] as string | undefined;
  }

  async list(prefix: string, page?: KeyPage): Promise<readonly { key: string; revision: bigint }[]> {
    const [begins, bounds] = prefixCondition('key', prefix);
    const from = `$${bounds.length + 1}`;
    const limit = `$${bounds.length + 2}`;
    const rows = await this.#query(
      `select key, rev::text as rev from ${this.#record} where ${begins} and key >= ${from} order by key limit ${limit}::bigint`,
      [...bounds, page?.from ?? prefix, page?.limit ?? Number.MAX_SAFE_INTEGER],
    );
    return rows.map(({ key, rev }) => ({ key: key as string, revision: BigInt(rev as string) }));
  }
}
