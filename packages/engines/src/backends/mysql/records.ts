import type { Fence, KeyPage, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { inProgress } from '../../runtime/errors/engine-error.ts';
import { type Query, type Result, type Row, returnedId } from './client.ts';
import type { MysqlExpiry } from './expiry.ts';
import { ALL, bytes, INSERT, NEXT_VERSION, rangeOf, withoutSafeUpdates } from './expressions.ts';
import { checkHeld, conditionalWrite, whileHeld } from './fencing.ts';
import { parametersOf, tableOf } from './queues/job-table.ts';
import type { Tables } from './schema.ts';

/** How often `removeIfOver` tries a record that another transaction has locked, at intervals of 20 ms. */
const LOCKED_ATTEMPTS_MAX = 10;

/** Converts the result of `select value, rev`. A row with revision 0 is only the placeholder of a running `once()`. */
export const recordIn = ([row]: readonly Row[]): StoredRecord | undefined =>
  row === undefined || BigInt(row['rev'] as number) === 0n
    ? undefined
    : { value: new Uint8Array(row['value'] as Buffer), revision: BigInt(row['rev'] as number) };

export class MysqlRecords implements RecordStore {
  readonly #query: Query;
  readonly #tables: Tables;
  readonly #expiry: MysqlExpiry;
  readonly #isInTransaction: boolean;

  constructor(query: Query, tables: Tables, expiry: MysqlExpiry, isInTransaction: boolean = false) {
    this.#query = query;
    this.#tables = tables;
    this.#expiry = expiry;
    this.#isInTransaction = isInTransaction;
  }

  async get(key: string): Promise<StoredRecord | undefined> {
    const { rows } = await this.#query(`select value, rev from ${this.#tables.record} where name = ?`, [bytes(key)]);
    return recordIn(rows);
  }

  async getEach(keys: readonly string[]): Promise<(StoredRecord | undefined)[]> {
    if (keys.length === 0) return [];
    const select = `select name, value, rev from ${this.#tables.record} where name in (${keys.map(() => '?')}) ${ALL}`;
    const { rows } = await this.#query(select, keys.map(bytes));
    const found = new Map(rows.map((row) => [String(row['name']), recordIn([row])]));
    return keys.map((key) => found.get(key));
  }

  async deleteEach(records: readonly { key: string; revision: bigint }[]): Promise<void> {
    if (records.length === 0) return;
    const { record } = this.#tables;
    const rows = records.map(({ key, revision }) => [key, Number(revision)]);
    const given = { by: 'id', columns: ['wanted_rev'], rows } as const;
    const remove = `delete ${record} from ${tableOf(given)} straight_join ${record} force index (primary)
on name = wanted where rev = wanted_rev`;
    await this.#query(withoutSafeUpdates(remove), parametersOf(given));
  }

  async put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    expiry?: 'kept' | number,
  ): Promise<{ stored: boolean; revision: bigint }> {
    const written = await this.#write(key, value, ifRevision, under);
    if (written !== undefined && written.count > 0) {
      if (value === undefined) return { stored: true, revision: 0n };
      const revision = returnedId(written.id, this.#tables.record);
      if (expiry === 'kept' && ifRevision !== 0n)
        await this.#expiry.ifAvailable(() => this.#expiry.carryOver(this.#query, key, ifRevision, revision), undefined);
      return { stored: true, revision };
    }
    if (under !== undefined) await checkHeld(this.#query, this.#tables, under);
    const revision = (await this.get(key))?.revision ?? 0n;
    return { stored: written === undefined && revision === 0n, revision };
  }

  /** Returns undefined if there is nothing to write, because a record that must not exist is being deleted. */
  #write(key: string, value: Uint8Array | undefined, ifRevision: bigint, under?: Fence): Promise<Result> | undefined {
    const { record } = this.#tables;
    const [held, fence] = whileHeld(this.#tables, under);
    const [name, rev] = [bytes(key), Number(ifRevision)];
    if (value === undefined) {
      const remove = `delete from ${record} where name = ? and rev = ? and exists (select 1 from (${held}) h)`;
      return rev === 0 ? undefined : conditionalWrite(this.#query, remove, [name, rev, ...fence]);
    }
    if (rev === 0) {
      const insert = `${INSERT} ignore into ${record} (name, value, rev) select ?, ?, ${NEXT_VERSION('0')} from (${held}) h`;
      return conditionalWrite(this.#query, insert, [name, Buffer.from(value), ...fence]);
    }
    const update = `update (${held}) h join ${record} r set r.value = ?, r.rev = ${NEXT_VERSION('r.rev')} where r.name = ? and r.rev = ?`;
    return conditionalWrite(this.#query, update, [...fence, Buffer.from(value), name, rev]);
  }

  /** Without the expiry table, this rejects in a transaction, which can still be rolled back. Otherwise it warns. */
  expire(key: string, afterMs: number): Promise<void> {
    const set = (): Promise<void> => this.#expiry.set(this.#query, key, afterMs);
    return this.#isInTransaction ? set() : this.#expiry.ifAvailable(set, undefined);
  }

  isOver(key: string): Promise<boolean> {
    return this.#expiry.ifAvailable(async () => {
      const { rows } = await this.#query(`select rev from ${this.#tables.record} where name = ?`, [bytes(key)]);
      return rows.length > 0 && this.#expiry.hasExpired(this.#query, key, BigInt(rows[0]!['rev'] as number));
    }, false);
  }

  /**
   * Rejects with `in-progress` if another transaction keeps the expired record locked for longer than a sweep would.
   */
  async removeIfOver(key: string): Promise<boolean> {
    for (let attempt = 1; await this.isOver(key); attempt++) {
      if ((await this.#expiry.removeExpired(this.#query, [bytes(key)])) > 0) return true;
      if (attempt === LOCKED_ATTEMPTS_MAX) throw inProgress(key);
      await this.#query('do sleep(0.02)');
    }
    return false;
  }

  async firstKey(from: string): Promise<string | undefined> {
    const first = `select name from ${this.#tables.record} where name >= ? order by name limit 1`;
    return (await this.#query(first, [bytes(from)])).rows.map(({ name }) => String(name))[0];
  }

  async list(prefix: string, page?: KeyPage): Promise<readonly { key: string; revision: bigint }[]> {
    const list = `select name, rev from ${this.#tables.record} where name >= ? and name < ? order by name limit ?`;
    const [, end] = rangeOf(prefix);
    const { rows } = await this.#query(list, [
      bytes(page?.from ?? prefix),
      end!,
      page?.limit ?? Number.MAX_SAFE_INTEGER,
    ]);
    return rows.map(({ name, rev }) => ({ key: String(name), revision: BigInt(rev as number) }));
  }
}
