/**
 * Outbox messages in a table. With one writer, rows commit in the order of their ids, so the id is the position. A
 * relay reads past the messages of a blocked key, which therefore get new positions when it is unblocked.
 */
import type { Fence } from '../../ports/backend.ts';
import {
  type AsideMessage,
  countFitting,
  cutAt,
  type NumberedMessage,
  type OutboxMessage,
  type OutboxStatus,
  type OutboxStore,
} from '../../ports/outbox-store.ts';
import type { Database } from './access/database.ts';
import type { Sql, SqliteDatabase } from './driver/connection.ts';
import { checkFence } from './leases.ts';
import type { Runner } from './records.ts';

/** `octet_length` does not read the body. Without `indexed by`, SQLite would scan the outbox for every message. */
const DELIVERABLE = `select position, octet_length(body) as size from quorate_outbox m
  where name = ? and position > ? and why is null
    and not exists (select 1 from quorate_outbox d indexed by quorate_outbox_dead
      where d.name = m.name and d.key = m.key and d.why is not null and d.holds)
    and (? is null or key in (select value from json_each(?)))
  order by position limit ?`;

export function appendMessages(sql: Sql, outbox: string, messages: readonly OutboxMessage[]): void {
  const text = 'insert into quorate_outbox (name, id, key, sent, body) values (?, ?, ?, ?, ?)';
  for (const { id, key, body } of messages) sql.run(text, outbox, id, key, sql.now, body);
}

function readMessages(
  sql: Sql,
  outbox: string,
  position: number,
  limit: number,
  keys: readonly string[] | undefined,
  sizeMax: number = Number.POSITIVE_INFINITY,
): readonly NumberedMessage[] {
  const wanted = keys === undefined ? null : JSON.stringify(keys);
  const found = sql.all<{ position: number; size: number }>(DELIVERABLE, outbox, position, wanted, wanted, limit);
  const count = countFitting(
    found.map(({ size }) => size),
    sizeMax,
  );
  const text = 'select id, key, body, position from quorate_outbox where position = ?';
  const messages = found.slice(0, count).map((each) => ({ ...sql.get<NumberedMessage>(text, each.position)! }));
  return count < found.length ? cutAt(messages, count) : messages;
}

export class SqliteOutboxes implements OutboxStore<SqliteDatabase> {
  readonly #database: Database;
  readonly #joining: (tx: SqliteDatabase) => Runner;

  constructor(database: Database, joining: (tx: SqliteDatabase) => Runner) {
    this.#database = database;
    this.#joining = joining;
  }

  append(tx: SqliteDatabase, outbox: string, messages: readonly OutboxMessage[]): Promise<void> {
    return this.#joining(tx)((sql) => appendMessages(sql, outbox, messages));
  }

  read(
    outbox: string,
    position: number,
    limit: number,
    under: Fence,
    key: string | undefined,
    _readTo?: number,
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]> {
    return this.#database.run((sql) => {
      const messages = readMessages(sql, outbox, position, limit, key === undefined ? undefined : [key], sizeMax);
      if (messages.length > 0) checkFence(sql, under);
      return messages;
    });
  }

  readOf(
    outbox: string,
    position: number,
    limit: number,
    keys: readonly string[],
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]> {
    return this.#database.run((sql) => readMessages(sql, outbox, position, limit, keys, sizeMax));
  }

  remove(outbox: string, positions: readonly number[]): Promise<void> {
    const text = 'delete from quorate_outbox where position = ? and name = ? and why is null';
    return this.#database.write((sql) => {
      for (const position of positions) sql.run(text, position, outbox);
    });
  }

  park(outbox: string, position: number, holdsKey: boolean, why: string, under: Fence): Promise<boolean> {
    const text = 'update quorate_outbox set why = ?, holds = ? where position = ? and name = ?';
    return this.#database.write((sql) => {
      checkFence(sql, under);
      return sql.run(text, why.replaceAll('\0', ''), Number(holdsKey), position, outbox) > 0;
    });
  }

  async parked(
    outbox: string,
    limit: number,
    sizeMax: number = Infinity,
    after: number = 0,
  ): Promise<readonly AsideMessage[]> {
    const parked = `from quorate_outbox indexed by quorate_outbox_dead
      where name = ? and why is not null and position > ? order by position limit ?`;
    type Row = Omit<AsideMessage, 'holdsKey'> & { holds: number };
    const rows = await this.#database.run((sql) => {
      const sizes = sql.all<{ size: number }>(
        `select length(cast(body as blob)) as size ${parked}`,
        outbox,
        after,
        Math.ceil(limit),
      );
      const count = countFitting(
        sizes.map(({ size }) => size),
        sizeMax,
      );
      return sql.all<Row>(`select id, key, body, position, why, holds ${parked}`, outbox, after, count);
    });
    return rows.map(({ holds, ...message }) => ({ ...message, holdsKey: holds === 1 }));
  }

  list(): Promise<readonly OutboxStatus[]> {
    const text = `select name, count(*) - count(why) as waiting, count(why) as parked, min(sent) as since
      from quorate_outbox group by name order by name`;
    return this.#database.run((sql) => sql.all<OutboxStatus>(text).map((row) => ({ ...row })));
  }

  unpark(outbox: string, key: string, drops: boolean, through: number = Number.MAX_SAFE_INTEGER): Promise<number> {
    const text = `select position, why is not null as isDead, holds from quorate_outbox
      where name = ? and key = ? order by position`;
    const requeue = `insert into quorate_outbox (name, id, key, sent, body)
      select name, id, key, ?, body from quorate_outbox where position = ?`;
    return this.#database.write((sql) => {
      const rows = sql.all<{ position: number; isDead: number; holds: number }>(text, outbox, key);
      if (rows.some(({ position, isDead }) => isDead === 1 && position > through)) return 0;
      const wasBlocked = rows.some(({ holds }) => holds === 1);
      for (const { position, isDead } of rows) {
        if (isDead === 0 && !wasBlocked) continue;
        if (isDead === 0 || !drops) sql.run(requeue, sql.now, position);
        sql.run('delete from quorate_outbox where position = ?', position);
      }
      return rows.filter(({ isDead }) => isDead === 1).length;
    });
  }

  wakeups(outbox: string, signal: AbortSignal): AsyncIterable<void> {
    const text = 'select max(position) as last from quorate_outbox where name = ?';
    const probe = (sql: Sql): number | false => sql.get<{ last: number | null }>(text, outbox)!.last ?? false;
    return this.#database.listen(`outbox/${outbox}`, probe, signal);
  }
}
