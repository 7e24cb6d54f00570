/**
 * Messages in a table, of which one relay at a time numbers what has been committed. What is new is found by a read that locks nothing: a statement that changes what it
 * finds would wait for transactions that have not ended.
 */
import type { Transactions } from '../once/transactions.ts';
import type {
  AsideMessage,
  NumberedMessage,
  OutboxMessage,
  OutboxStatus,
  OutboxStore,
} from '../outbox/outbox-store.ts';
import type { Fence } from '../ports.ts';
import { untilDone } from './client.ts';

type Row = Readonly<Record<string, unknown>>;
type Ask = (
  sql: string,
  values?: readonly unknown[],
) => Promise<{ readonly rows: readonly Row[]; readonly count: number; readonly id: bigint }>;

export interface MysqlOutboxParts<Tx> {
  /** Of messages, and of the last number that each outbox has given. */
  readonly tables: { readonly outbox: string; readonly number: string };
  readonly ask: Ask;
  /** In a transaction of the application. */
  within(tx: Tx): Ask;
  readonly transactions: Transactions<Tx>;
  /** Keeps others from taking the lease until the transaction ends; rejects when it is lost. */
  guard(tx: Tx, under: Fence): Promise<void>;
}

/** Text as bytes: whatever the connection's character set. */
export const outboxStatements = ({ outbox, number }: MysqlOutboxParts<never>['tables']): string[] => [
  `create table if not exists ${outbox} (
  seq bigint primary key auto_increment, name varbinary(600) not null, id binary(24) not null, word varbinary(600) not null,
  body longblob not null, sent_at timestamp not null default current_timestamp, pos bigint, why longblob, holds tinyint not null default 0,
  index next (name, pos), index held (name, holds, word)) engine = InnoDB`,
  `create table if not exists ${number} (name varbinary(600) primary key, last bigint not null) engine = InnoDB`,
];

const bytes = (text: string): Buffer => Buffer.from(text);

const messageOf = ({ id, word, body }: Row): OutboxMessage => ({
  id: String(id),
  key: String(word),
  body: String(body),
});

export class MysqlOutboxes<Tx> implements OutboxStore<Tx> {
  readonly #parts: MysqlOutboxParts<Tx>;

  constructor(parts: MysqlOutboxParts<Tx>) {
    this.#parts = parts;
  }

  async append(tx: Tx, outbox: string, messages: readonly OutboxMessage[]): Promise<void> {
    const rows = messages.map(({ id, key, body }) => [bytes(outbox), bytes(id), bytes(key), bytes(body)]);
    const { tables, within } = this.#parts;
    await within(tx)(`insert into ${tables.outbox} (name, id, word, body) values ?`, [rows]);
  }

  async read(
    outbox: string,
    position: number,
    limit: number,
    under: Fence,
    key: string | undefined,
  ): Promise<readonly NumberedMessage[]> {
    const { tables, ask } = this.#parts;
    const isFree = `not exists (select 1 from ${tables.outbox} h where h.name = o.name and h.holds = 1 and h.word = o.word)`;
    const fresh = `select seq from ${tables.outbox} o where name = ? and pos is null and ${isFree} order by seq limit ?`;
    const { rows: found } = await ask(fresh, [bytes(outbox), limit]);
    if (found.length > 0)
      await this.#number(
        outbox,
        under,
        found.map(({ seq }) => Number(seq)),
      );
    const ofKey = key === undefined ? '' : 'and word = ?';
    const next = `select pos, id, word, body from ${tables.outbox} o where name = ? and pos > ? and why is null ${ofKey}
and ${isFree} order by pos limit ?`;
    const { rows } = await ask(next, [bytes(outbox), position, ...(key === undefined ? [] : [bytes(key)]), limit]);
    return rows.map((row) => ({ ...messageOf(row), position: Number(row['pos']) }));
  }

  #number(outbox: string, under: Fence, found: readonly number[]): Promise<void> {
    const { tables, within, transactions, guard } = this.#parts;
    return transactions.run(async (tx) => {
      await guard(tx, under);
      const ask = within(tx);
      const count = `insert into ${tables.number} values (?, last_insert_id(?))
on duplicate key update last = last_insert_id(last + ?)`;
      const { id } = await ask(count, [bytes(outbox), found.length, found.length]);
      const number = `update ${tables.outbox} set pos = ? + find_in_set(seq, ?) where seq in (?) and pos is null`;
      await ask(number, [Number(id) - found.length, found.join(), found]);
    });
  }

  async remove(outbox: string, positions: readonly number[]): Promise<void> {
    const { tables, ask } = this.#parts;
    await ask(`delete from ${tables.outbox} where name = ? and pos in (?)`, [bytes(outbox), positions]);
  }

  async park(outbox: string, position: number, holdsKey: boolean, why: string, under: Fence): Promise<void> {
    const { tables, within, transactions, guard } = this.#parts;
    await transactions.run(async (tx) => {
      await guard(tx, under);
      const park = `update ${tables.outbox} set why = ?, holds = ? where name = ? and pos = ?`;
      await within(tx)(park, [bytes(why), holdsKey ? 1 : 0, bytes(outbox), position]);
    });
  }

  async list(): Promise<readonly OutboxStatus[]> {
    const { ask, tables } = this.#parts;
    const list = `select name, sum(why is null) as waiting, count(why) as parked, unix_timestamp(min(sent_at)) as since
from ${tables.outbox} group by name order by name`;
    const { rows } = await ask(list);
    return rows.map((row) => ({
      name: String(row['name']),
      waiting: Number(row['waiting']),
      parked: Number(row['parked']),
      since: Number(row['since']) * 1000,
    }));
  }

  async parked(outbox: string, limit: number): Promise<readonly AsideMessage[]> {
    const { tables, ask } = this.#parts;
    const parked = `select id, word, body, why, holds from ${tables.outbox} where name = ? and why is not null order by pos limit ?`;
    const { rows } = await ask(parked, [bytes(outbox), Math.ceil(limit)]);
    return rows.map((row) => ({ ...messageOf(row), why: String(row['why']), holdsKey: Number(row['holds']) === 1 }));
  }

  /** It may lock rows that the relay removes or numbers, in another order: the server undoes one of the two then. */
  unpark(outbox: string, key: string, drops: boolean): Promise<number> {
    return untilDone(() => this.#unpark(outbox, key, drops));
  }

  /** Rows are locked by `seq` alone. A search would lock the gaps between them, and make transactions of the application wait, or fail, when they send. */
  async #unpark(outbox: string, key: string, drops: boolean): Promise<number> {
    const { tables, within, transactions } = this.#parts;
    const ofKey = `select seq from ${tables.outbox} where name = ? and word = ?`;
    const values = [bytes(outbox), bytes(key)];
    const { rows: found } = await this.#parts.ask(`${ofKey} and why is not null`, values);
    if (found.length === 0) return 0;
    return transactions.run(async (tx) => {
      const ask = within(tx);
      const table = `${tables.outbox} force index (primary)`;
      const aside = await askAbout(
        ask,
        `select seq, holds from ${table} where seq in (?) and why is not null for update`,
        found,
      );
      // Those behind what was held were numbered and not read: they are numbered again.
      const isHeld = aside.some(({ holds }) => Number(holds) === 1);
      const again = isHeld ? (await ask(`${ofKey} and pos is not null`, values)).rows : aside;
      await askAbout(ask, `update ${table} set pos = null, why = null, holds = 0 where seq in (?)`, again);
      if (drops) for (const { seq } of aside) await ask(`delete from ${tables.outbox} where seq = ?`, [Number(seq)]);
      return aside.length;
    });
  }
}

/** In one statement. */
const ROWS_MAX = 500;

/** `sql` takes a list of `seq`. */
async function askAbout(ask: Ask, sql: string, rows: readonly Row[]): Promise<readonly Row[]> {
  const answers: Row[] = [];
  for (let at = 0; at < rows.length; at += ROWS_MAX)
    answers.push(...(await ask(sql, [rows.slice(at, at + ROWS_MAX).map(({ seq }) => Number(seq))])).rows);
  return answers;
}
