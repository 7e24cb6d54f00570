/**
 * Outbox messages in a table. The relay assigns positions to committed messages, and delivers by position.
 *
 * New messages are found by a non-locking read, because an update with a search would wait for open transactions that
 * have sent messages. For the same reason, rows are changed only through `#each`.
 *
 * A relay opens no transaction. If it were paused inside one, the server would keep its locks for hours, and no other
 * process could take over.
 */

import type { Fence } from '../../ports/backend.ts';
import type {
  AsideMessage,
  NumberedMessage,
  OutboxMessage,
  OutboxStatus,
  OutboxStore,
} from '../../ports/outbox-store.ts';
import { countFitting, cutAt } from '../../ports/outbox-store.ts';
import type { Transactions } from '../../ports/transactions.ts';
import { readFitting } from './bounded-read.ts';
import { repeatOnConflict } from './client.ts';
import { underCounter } from './counter-update.ts';
import { ZERO_IF_WITHIN } from './driver/in-transaction.ts';
import { ALL, bytes, INSERT, SELECT_BY_KEYS, withoutSafeUpdates } from './expressions.ts';

type Row = Readonly<Record<string, unknown>>;
type Query = (
  sql: string,
  values?: readonly unknown[],
) => Promise<{ readonly rows: readonly Row[]; readonly count: number }>;

export interface MysqlOutboxParts<Tx> {
  /** The tables of messages, of each outbox's last position, and of fencing tokens. */
  readonly tables: { readonly outbox: string; readonly number: string; readonly fence: string };
  readonly query: Query;
  /** Returns the query function for a transaction of the application. */
  within(tx: Tx): Query;
  writeWithin(tx: Tx, sql: string, values: readonly unknown[]): Promise<void>;
  readonly transactions: Transactions<Tx>;
  /** Throws for a single connection, on which a relay would read the application's uncommitted messages. */
  expectPool(): void;
  /** Rejects if the lease is lost. */
  check(under: Fence): Promise<void>;
}

/** The maximum number of rows that one statement addresses. */
const ROWS_MAX = 250;

/** Yields derived tables of `numbers`. The column `wanted` has the number, and `place` its index, counting from 1. */
function* listsOf(numbers: readonly number[]): Generator<string> {
  const selects = numbers.map((wanted, at) => `select ${at + 1} as place, ${wanted} as wanted`);
  for (let at = 0; at < selects.length; at += ROWS_MAX)
    yield `(${selects.slice(at, at + ROWS_MAX).join(' union all ')}) list`;
}

const messageOf = ({ id, word, body }: Row): OutboxMessage => ({
  id: String(id),
  key: String(word),
  body: String(body),
});

const numberedOf = (row: Row): NumberedMessage => ({ ...messageOf(row), position: Number(row['pos']) });

const fenceValues = ({ name, token }: Fence): unknown[] => [bytes(name), Number(token)];

export class MysqlOutboxes<Tx> implements OutboxStore<Tx> {
  readonly #parts: MysqlOutboxParts<Tx>;
  /**
   * An outbox's messages whose keys are not held. Without the index hints, the server reads and sorts the whole
   * backlog.
   */
  readonly #free: string;
  /**
   * A derived table with one row unless the lease has had a later holder. It blocks acquisitions until the statement
   * ends. `fenceValues` returns its parameters.
   */
  readonly #fenced: string;

  constructor(parts: MysqlOutboxParts<Tx>) {
    this.#parts = parts;
    const { outbox, fence } = parts.tables;
    this.#fenced = `(select 1 as held from ${fence} where name = ? and token = ? limit 1 lock in share mode) fenced`;
    this.#free = `${outbox} o force index (next) where name = ?
and (select 1 from ${outbox} h force index (held) where h.name = o.name and h.holds = 1 and h.word = o.word limit 1) is null`;
  }

  async append(tx: Tx, outbox: string, messages: readonly OutboxMessage[]): Promise<void> {
    const rows = messages.map(({ id, key, body }) => [bytes(outbox), bytes(id), bytes(key), bytes(body)]);
    const { tables, writeWithin } = this.#parts;
    const list = rows.map((_, at) => `(?, ${at === 0 ? ZERO_IF_WITHIN : 0})`).join();
    await writeWithin(tx, `${INSERT} into ${tables.outbox} (name, id, word, body, holds) values ${list}`, rows);
  }

  async read(
    outbox: string,
    position: number,
    limit: number,
    under: Fence,
    key: string | undefined,
    readTo: number = 0,
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]> {
    const { query, tables } = this.#parts;
    const fresh = `select seq, (select last from ${tables.number} where name = ?) as last
from ${this.#free} and pos is null order by seq limit ?`;
    const { rows: found } = await query(fresh, [bytes(outbox), bytes(outbox), limit]);
    if (found.length > 0) await this.#number(outbox, under, found, readTo);
    return this.readOf(outbox, position, limit, key === undefined ? undefined : [key], sizeMax);
  }

  async readOf(
    outbox: string,
    position: number,
    limit: number,
    keys: readonly string[] | undefined,
    sizeMax: number = Number.MAX_SAFE_INTEGER,
  ): Promise<readonly NumberedMessage[]> {
    // `is true` keeps MariaDB from turning a long list into a join.
    const ofKeys = keys === undefined ? '' : 'and (word in (?)) is true';
    const values = [bytes(outbox), position, ...(keys === undefined ? [] : [keys.map(bytes)])];
    const read = async (columns: string, most: number): Promise<readonly Row[]> => {
      const next = `select pos, id, word, ${columns} from ${this.#free} and pos > ? and why is null ${ofKeys} order by pos limit ?`;
      return (await this.#parts.query(next, [...values, most])).rows;
    };
    const { rows, isCut } = await readFitting(read, limit, sizeMax);
    return isCut ? cutAt(rows.map(numberedOf), rows.length) : rows.map(numberedOf);
  }

  /**
   * Each batch applies only if the counter is unchanged. A statement that timed out may still be running, and a
   * failover may have lost the previous batch.
   */
  async #number(outbox: string, under: Fence, found: readonly Row[], readTo: number): Promise<void> {
    const { tables, query, check, expectPool } = this.#parts;
    const name = bytes(outbox);
    expectPool();
    let last = Number(found[0]!['last'] ?? 0);
    if (last === 0) await query(`${INSERT} ignore into ${tables.number} (name, last) values (?, 0)`, [name]);
    const number = (rows: string): string => `update ${this.#fenced} straight_join ${underCounter(tables.number, rows)}
set n.last = ?, pos = ? + place where pos is null`;
    for (let at = 0; at < found.length; at += ROWS_MAX) {
      const [part, from] = [found.slice(at, at + ROWS_MAX), Math.max(last, readTo)];
      const values = [...fenceValues(under), name, last, from + part.length, from];
      if ((await this.#each(query, part, number, values)).count === 0) return check(under);
      last = from + part.length;
    }
  }

  async remove(outbox: string, positions: readonly number[], ids?: readonly string[]): Promise<void> {
    const delivered = ids && new Set(ids);
    const found = (await this.#at(outbox, positions)).filter(({ id }) => delivered?.has(String(id)) ?? true);
    await this.#delete(this.#parts.query, found);
  }

  async park(outbox: string, position: number, holdsKey: boolean, why: string, under: Fence): Promise<boolean> {
    const { tables, query, check, expectPool } = this.#parts;
    expectPool();
    const found = await this.#at(outbox, [position]);
    // Advancing the counter invalidates numberings that timed out. They could otherwise number this key after a retry.
    const park = (rows: string): string => `update ${this.#fenced} straight_join ${rows}
left join ${tables.number} n force index (primary) on n.name = ? set n.last = n.last + 1, why = ?, holds = ? where pos = ?`;
    const values = [...fenceValues(under), bytes(outbox), bytes(why), holdsKey ? 1 : 0, position];
    const isFound = (await this.#each(query, found, park, values)).count > 0;
    if (!isFound) await check(under);
    return isFound;
  }

  /**
   * Runs a statement on `rows`, reaching each by its primary key. The column `place` is the row's index, counting from
   * 1.
   *
   * For `where seq in (…)` the server scans a small table, and a search locks gaps. Either would wait for application
   * transactions that have sent a message, and would block or deadlock them when they send another.
   */
  async #each(
    query: Query,
    rows: readonly Row[],
    about: (rows: string) => string,
    values?: readonly unknown[],
  ): ReturnType<Query> {
    const all = { rows: [] as Row[], count: 0 };
    for (const list of listsOf(rows.map(({ seq }) => Number(seq)))) {
      const joined = `${list} straight_join ${this.#parts.tables.outbox} force index (primary) on seq = wanted`;
      const answer = await query(withoutSafeUpdates(about(joined)), values);
      all.rows.push(...answer.rows);
      all.count += answer.count;
    }
    return all;
  }

  /**
   * Finds rows by range, or one by one if the positions are sparse. For `pos in (…)` the server reads the whole
   * backlog.
   */
  async #at(outbox: string, positions: readonly number[]): Promise<readonly Row[]> {
    const { tables, query } = this.#parts;
    const wanted = new Set(positions);
    const sorted = [...wanted].sort((a, b) => a - b);
    const [first, last] = [sorted[0] ?? 0, sorted.at(-1) ?? 0];
    const table = `${tables.outbox} force index (next)`;
    if (last - first <= 4 * sorted.length) {
      const among = `select seq, pos, id from ${table} where name = ? and pos between ? and ? ${ALL}`;
      const { rows } = await query(among, [bytes(outbox), first, last]);
      return rows.filter(({ pos }) => wanted.has(Number(pos)));
    }
    const found: Row[] = [];
    for (const list of listsOf(sorted)) {
      const each = `${SELECT_BY_KEYS} seq, pos, id from ${list} straight_join ${table} on name = ? and pos = wanted ${ALL}`;
      found.push(...(await query(each, [bytes(outbox)])).rows);
    }
    return found;
  }

  async #delete(query: Query, rows: readonly Row[]): Promise<void> {
    await this.#each(query, rows, (joined) => `delete ${this.#parts.tables.outbox} from ${joined} where why is null`);
  }

  async list(): Promise<readonly OutboxStatus[]> {
    const { query, tables } = this.#parts;
    const list = `select name, sum(why is null) as waiting, count(why) as parked, min(unix_timestamp(sent_at)) as since
from ${tables.outbox} group by name order by name ${ALL}`;
    const { rows } = await query(list);
    return rows.map((row) => ({
      name: String(row['name']),
      waiting: Number(row['waiting']),
      parked: Number(row['parked']),
      since: Number(row['since']) * 1000,
    }));
  }

  async parked(
    outbox: string,
    limit: number,
    sizeMax: number = Infinity,
    after: number = 0,
  ): Promise<readonly AsideMessage[]> {
    const { tables, query } = this.#parts;
    const parked = `from ${tables.outbox} where name = ? and why is not null and pos > ? order by pos limit ?`;
    const sizes = await query(`select length(body) as size ${parked}`, [bytes(outbox), after, Math.ceil(limit)]);
    const count = countFitting(
      sizes.rows.map((row) => Number(row['size'])),
      sizeMax,
    );
    const { rows } = await query(`select id, word, body, pos, why, holds ${parked}`, [bytes(outbox), after, count]);
    return rows.map((row) => ({
      ...messageOf(row),
      position: Number(row['pos']),
      why: String(row['why']),
      holdsKey: Number(row['holds']) === 1,
    }));
  }

  /** This can deadlock with the relay, which locks the same rows in a different order. It is then repeated. */
  unpark(outbox: string, key: string, drops: boolean, through: number = Number.MAX_SAFE_INTEGER): Promise<number> {
    return repeatOnConflict(() => this.#unpark(outbox, key, drops, through));
  }

  async #unpark(outbox: string, key: string, drops: boolean, through: number): Promise<number> {
    const { tables, within, transactions } = this.#parts;
    const ofKey = `select seq from ${tables.outbox} force index (held) where name = ? and holds in (0, 1) and word = ?`;
    const values = [bytes(outbox), bytes(key)];
    const { rows: found } = await this.#parts.query(`${ofKey} and why is not null ${ALL}`, values);
    if (found.length === 0) return 0;
    return transactions.run(async (tx) => {
      const query = within(tx);
      const lock = (rows: string): string =>
        `select seq, holds, pos from ${rows} where why is not null ${ALL} for update`;
      const { rows: aside } = await this.#each(query, found, lock);
      if (aside.some(({ pos }) => Number(pos) > through)) return 0;
      // Messages behind a dead letter that held their key have positions but were never read, so they get new ones.
      const isHeld = aside.some(({ holds }) => Number(holds) === 1);
      const again = isHeld ? (await query(`${ofKey} and pos is not null ${ALL}`, values)).rows : aside;
      await this.#each(query, again, (rows) => `update ${rows} set pos = null, why = null, holds = 0`);
      if (drops) await this.#delete(query, aside);
      return aside.length;
    });
  }
}
