/** Records with compare-and-set. The functions serve both the private connection and the application's transactions. */
import type { Fence, KeyPage, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { type PutResult, putResult } from '../../ports/put-result.ts';
import type { Database } from './access/database.ts';
import { nextValue } from './counters.ts';
import { BLOB, bytesOf, type Sql, startsWith } from './driver/connection.ts';
import { checkFence } from './leases.ts';

/** Each write of an expiry deletes up to this many expired records. */
const SWEEP_MAX = 100;

type Listed = { readonly key: string; readonly revision: bigint };
type Change = { readonly key: string; readonly revision: bigint | undefined };

/** Runs a store's function in some transaction. */
export type Runner = <T>(work: (sql: Sql) => T) => Promise<T>;

export function getRecord(sql: Sql, key: string): StoredRecord | undefined {
  const text = 'select value, revision from quorate_record where key = ?';
  const row = sql.get<{ value: Uint8Array; revision: number }>(text, key);
  return row && { value: bytesOf(row.value), revision: BigInt(row.revision) };
}

export function putRecord(
  sql: Sql,
  ...[key, value, ifRevision, under, expiry]: Parameters<RecordStore['put']>
): PutResult {
  checkFence(sql, under);
  const row = sql.get<{ revision: number }>('select revision from quorate_record where key = ?', key);
  const present = BigInt(row?.revision ?? 0);
  if (present !== ifRevision) return putResult(false, present, expiry);
  if (value === undefined) {
    sql.run('delete from quorate_record where key = ?', key);
    return putResult(true, 0n, expiry);
  }
  const revision = nextValue(sql, 'revision');
  const text = `insert into quorate_record (key, revision, value) values (?, ?, ${BLOB})
    on conflict (key) do update set revision = excluded.revision, value = excluded.value`;
  sql.run(text, key, revision, value);
  if (typeof expiry === 'number') expireRecord(sql, key, expiry);
  return putResult(true, BigInt(revision), expiry);
}

function expireRecord(sql: Sql, key: string, afterMs: number): void {
  const { now } = sql;
  sql.run('update quorate_record set expires = ? where key = ?', now + Math.ceil(afterMs), key);
  const expired = `select rowid from quorate_record where expires < ? limit ${SWEEP_MAX}`;
  sql.run(`delete from quorate_record where rowid in (${expired})`, now);
}

const isOver = (sql: Sql, key: string): boolean =>
  sql.get('select 1 from quorate_record where key = ? and expires < ?', key, sql.now) !== undefined;

export const removeIfOver = (sql: Sql, key: string): boolean =>
  isOver(sql, key) && sql.run('delete from quorate_record where key = ?', key) > 0;

export function listRecords(sql: Sql, prefix: string, limit: number = -1, from: string = prefix): Listed[] {
  const text = `select key, revision from quorate_record where ${startsWith('key')} order by key limit ?`;
  const rows = sql.all<{ key: string; revision: number }>(text, from, prefix, limit);
  return rows.map(({ key, revision }) => ({ key, revision: BigInt(revision) }));
}

export class SqliteRecords implements RecordStore {
  readonly #read: Runner;
  readonly #write: Runner;

  constructor(read: Runner, write: Runner) {
    this.#read = read;
    this.#write = write;
  }

  get(key: string): Promise<StoredRecord | undefined> {
    return this.#read((sql) => getRecord(sql, key));
  }

  getEach(keys: readonly string[]): Promise<(StoredRecord | undefined)[]> {
    return this.#read((sql) => keys.map((key) => getRecord(sql, key)));
  }

  put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    expiry?: 'kept' | number,
  ): Promise<PutResult> {
    return this.#write((sql) => putRecord(sql, key, value, ifRevision, under, expiry));
  }

  list(prefix: string, page?: KeyPage): Promise<readonly Listed[]> {
    return this.#read((sql) => listRecords(sql, prefix, page?.limit, page?.from));
  }

  firstKey(from: string): Promise<string | undefined> {
    const text = 'select key from quorate_record where key >= ? order by key limit 1';
    return this.#read((sql) => sql.get<{ key: string }>(text, from)?.key);
  }

  expire(key: string, afterMs: number): Promise<void> {
    return this.#write((sql) => expireRecord(sql, key, afterMs));
  }

  removeIfOver(key: string): Promise<boolean> {
    return this.#read((sql) => removeIfOver(sql, key));
  }

  isOver(key: string): Promise<boolean> {
    return this.#read((sql) => isOver(sql, key));
  }
}

/** The records on the private connection, which can also be watched. */
export class WatchedRecords extends SqliteRecords {
  readonly #database: Database;

  constructor(database: Database) {
    super(
      (work) => database.run(work),
      (work) => database.write(work),
    );
    this.#database = database;
  }

  /** Compares listings. Any change alters the number of records or their highest revision. */
  async *watch(prefix: string, signal: AbortSignal): AsyncGenerator<Change, void> {
    const text = `select count(*) || ' ' || ifnull(max(revision), 0) as state from quorate_record where ${startsWith('key')}`;
    const probe = (sql: Sql): string => sql.get<{ state: string }>(text, prefix, prefix)!.state;
    let known = new Map<string, bigint>();
    for await (const _ of this.#database.listen(`record/${prefix}`, probe, signal)) {
      const [before, present] = [known, await this.list(prefix)];
      known = new Map(present.map(({ key, revision }) => [key, revision]));
      const changed = present.filter(({ key, revision }) => before.get(key) !== revision);
      yield* changed.sort((a, b) => Number(a.revision - b.revision));
      for (const key of before.keys()) if (!known.has(key)) yield { key, revision: undefined };
    }
  }
}
