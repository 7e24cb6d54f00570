/** Event streams in SQLite. There is one writer at a time, so `append` numbers the events itself. */
import {
  STREAM_PAGE_MAX,
  type StoredStreamEvent,
  type StreamAppend,
  type StreamRange,
  type StreamRecord,
  type StreamState,
  type StreamStore,
  type StreamWrite,
} from '../../ports/stream-store.ts';
import { emptyTail, fitting, numbered, type Tail } from '../support/stream-log.ts';
import type { Database } from './access/database.ts';
import type { Sql, SqliteDatabase } from './driver/connection.ts';
import type { Runner } from './records.ts';

const RECORD_KEY = 'stream = ? and name = ? and slot = ?';

function tailOf(sql: Sql, stream: string): Tail | undefined {
  const row = sql.get<{ tail: string }>('select tail from quorate_stream where name = ?', stream);
  return row && JSON.parse(row.tail);
}

const putTail = (sql: Sql, stream: string, tail: Tail): unknown =>
  sql.run('insert or replace into quorate_stream (name, tail) values (?, ?)', stream, JSON.stringify(tail));

export function appendEvents(sql: Sql, stream: string, { id: appendId, partitions, events }: StreamAppend): void {
  if (appendId !== undefined && sql.get('select 1 from quorate_stream_event where append_id = ?', appendId)) return;
  const { now } = sql;
  const { places, tail } = numbered(tailOf(sql, stream) ?? emptyTail(partitions), events, () => now);
  for (const [index, { id, key, headers, body }] of events.entries()) {
    const { position, partition, offset, timeMs } = places[index]!;
    sql.run(
      `insert into quorate_stream_event (stream, position, part, part_pos, time, append_id, id, key, headers, body)
       values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      ...[stream, position, partition, offset, timeMs, (index === 0 && appendId) || null, id, key, headers, body],
    );
  }
  putTail(sql, stream, tail);
}

export function swapRecord(sql: Sql, stream: string, { set, slot, expected, version, value }: StreamWrite): boolean {
  const key = [stream, set, slot];
  const row = sql.get<{ version: number }>(`select version from quorate_stream_record where ${RECORD_KEY}`, ...key);
  if ((row?.version ?? 0) !== expected) return false;
  if (value === undefined) sql.run(`delete from quorate_stream_record where ${RECORD_KEY}`, ...key);
  else sql.run('insert or replace into quorate_stream_record values (?, ?, ?, ?, ?)', ...key, version, value);
  return true;
}

function readEvents(sql: Sql, stream: string, range: StreamRange): StoredStreamEvent[] {
  const { partition, after, limit, sizeMax } = range;
  const number = partition === undefined ? 'position' : 'part_pos';
  const from = `from quorate_stream_event where stream = ? ${partition === undefined ? '' : 'and part = ?'}
    and ${number} > ? and ${number} <= ? order by ${number} limit ?`;
  const bounds = [stream, ...(partition === undefined ? [] : [partition]), after, after + limit];
  const sizes =
    sizeMax === 0
      ? undefined
      : sql.all<{ size: number }>(`select octet_length(body) as size ${from}`, ...bounds, limit);
  return sql.all<StoredStreamEvent>(
    `select id, key, ${sizeMax === 0 ? "''" : 'body'} as body, headers, position, part as "partition", part_pos as "offset", time as timeMs ${from}`,
    ...bounds,
    sizes === undefined ? limit : fitting(sizes, range, ({ size }) => size).length,
  );
}

export class SqliteStreams implements StreamStore<SqliteDatabase> {
  readonly #database: Database;
  readonly #joining: (tx: SqliteDatabase) => Runner;

  constructor(database: Database, joining: (tx: SqliteDatabase) => Runner) {
    this.#database = database;
    this.#joining = joining;
  }

  create(stream: string, partitions: number): Promise<void> {
    return this.#database.run((sql) => void (tailOf(sql, stream) ?? putTail(sql, stream, emptyTail(partitions))));
  }

  append(stream: string, append: StreamAppend, tx?: SqliteDatabase): Promise<void> {
    const work = (sql: Sql): void => appendEvents(sql, stream, append);
    return tx === undefined ? this.#database.write(work) : this.#joining(tx)(work);
  }

  load(stream: string, sets: readonly string[]): Promise<StreamState | undefined> {
    const query = 'select name as "set", slot, version, value from quorate_stream_record where stream = ? and name = ?';
    return this.#database.run((sql) => {
      const tail = tailOf(sql, stream);
      const records = sets.flatMap((set) => sql.all<StreamRecord>(query, stream, set));
      return tail && { nowMs: sql.now, head: tail.head, offsets: tail.offsets, hasUnsequenced: false, records };
    });
  }

  read(stream: string, range: StreamRange): Promise<readonly StoredStreamEvent[]> {
    return this.#database.run((sql) => readEvents(sql, stream, range));
  }

  /** It is urgent, because renewals are among these writes. */
  swap(stream: string, writes: readonly StreamWrite[]): Promise<readonly boolean[]> {
    return this.#database.write((sql) => writes.map((write) => swapRecord(sql, stream, write)), { isUrgent: true });
  }

  swapWithin(tx: SqliteDatabase, stream: string, write: StreamWrite): Promise<boolean> {
    return this.#joining(tx)((sql) => swapRecord(sql, stream, write));
  }

  trim(stream: string, through: number): Promise<void> {
    const statement = 'delete from quorate_stream_event where stream = ? and position > ? and position <= ?';
    return this.#database.write((sql) => void sql.run(statement, stream, through - STREAM_PAGE_MAX, through));
  }

  names(): Promise<readonly string[]> {
    return this.#database.run((sql) =>
      sql.all<{ name: string }>('select name from quorate_stream').map(({ name }) => name),
    );
  }

  /** The header is probed too, because a seek changes it. */
  wakeups(stream: string, signal: AbortSignal): AsyncIterable<void> {
    const header = "select version from quorate_stream_record where stream = ? and name = 'header'";
    const probe = (sql: Sql): string =>
      `${tailOf(sql, stream)?.head} ${sql.get<{ version: number }>(header, stream)?.version}`;
    return this.#database.listen(`stream/${stream}`, probe, signal);
  }
}
