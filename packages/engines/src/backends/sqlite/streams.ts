/** Event streams in SQLite. There is one writer at a time, so `append` numbers the events itself. */

import {
  STREAM_HEADER,
  STREAM_PAGE_MAX,
  STREAM_REMINDERS_MAX,
  type StoredStreamEvent,
  type StreamAppend,
  type StreamKeySearch,
  type StreamRange,
  type StreamRecord,
  type StreamRefusal,
  type StreamReminder,
  type StreamSelection,
  type StreamState,
  type StreamStore,
  type StreamWrite,
} from '../../ports/stream-store.ts';
import { parseTagged, taggedJson } from '../support/format-tag.ts';
import { admit, emptyTail, fitting, numbered, type Tail } from '../support/stream-log.ts';
import type { Database } from './access/database.ts';
import type { Sql, SqliteDatabase } from './driver/connection.ts';
import type { Runner } from './records.ts';

const RECORD_KEY = 'stream = ? and name = ? and slot = ?';
const FINGERPRINT = `select coalesce(fingerprint, '') as fingerprint
  from quorate_stream_id left join quorate_stream_fingerprint using (stream, position) where stream = ? and id = ?`;
const VERSION = `coalesce((select version from quorate_stream_version v where v.stream = e.stream and v.position = e.position), 0)`;
/**
 * An unversioned stream indexes its keys once this many events have collected, and a search reads the newer events
 * themselves. Otherwise every commit would write a page of the index for each of its keys.
 */
const UNINDEXED_MAX = 4096;

interface StoredTail extends Tail {
  readonly isVersioned?: boolean | undefined;
  /** The events up to this position are in `quorate_stream_key`. In a versioned stream, it is the head. Default: 0. */
  readonly indexed?: number | undefined;
}

function tailOf(sql: Sql, stream: string): StoredTail | undefined {
  const row = sql.get<{ tail: string }>('select tail from quorate_stream where name = ?', stream);
  return row && parseTagged(row.tail);
}

const putTail = (sql: Sql, stream: string, tail: StoredTail): unknown =>
  sql.run('insert or replace into quorate_stream (name, tail) values (?, ?)', stream, taggedJson(tail));

const recordVersion = (sql: Sql, stream: string, set: string, slot: number): number =>
  sql.get<{ version: number }>(`select version from quorate_stream_record where ${RECORD_KEY}`, stream, set, slot)
    ?.version ?? 0;

/** Returns the new value of `indexed`. */
function indexKeys(sql: Sql, stream: string, { indexed = 0 }: StoredTail, head: number, isVersioned: boolean): number {
  if (!isVersioned && head - indexed < UNINDEXED_MAX) return indexed;
  const statement = `insert or ignore into quorate_stream_key
    select stream, key, position from quorate_stream_event where stream = ? and position > ?`;
  sql.run(statement, stream, indexed);
  return head;
}

export function appendEvents(sql: Sql, stream: string, append: StreamAppend): StreamRefusal | undefined {
  const appendId = append.mayRepeat ? append.id : null;
  if (appendId && sql.get('select 1 from quorate_stream_event where append_id = ?', appendId)) return undefined;
  const before: StoredTail = tailOf(sql, stream) ?? emptyTail(append.partitions);
  const lastVersion = `select ${VERSION} as version from quorate_stream_key e where stream = ? and key = ?
    order by position desc limit 1`;
  const { events, versions, refusal } = admit(append, {
    isVersioned: before.head === 0 ? undefined : before.isVersioned === true,
    fingerprintOf: (id) => sql.get<{ fingerprint: string }>(FINGERPRINT, stream, id)?.fingerprint,
    versionOf: (key) => sql.get<{ version: number }>(lastVersion, stream, key)?.version ?? 0,
  });
  if (events.length === 0) return refusal;
  const { now } = sql;
  const { places, tail } = numbered(before, events, () => now);
  for (const [index, { id, isUnique, fingerprint, key, headers, body }] of events.entries()) {
    const { position, partition, offset, timeMs } = places[index]!;
    sql.run(
      `insert into quorate_stream_event (stream, position, part, part_pos, time, append_id, id, key, headers, body)
       values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      ...[stream, position, partition, offset, timeMs, index === 0 ? appendId : null, id, key, headers, body],
    );
    if (versions) sql.run('insert into quorate_stream_version values (?, ?, ?)', stream, position, versions[index]!);
    if (isUnique) sql.run('insert into quorate_stream_id values (?, ?, ?)', stream, id, position);
    if (fingerprint) sql.run('insert into quorate_stream_fingerprint values (?, ?, ?)', stream, position, fingerprint);
  }
  const indexed = indexKeys(sql, stream, before, tail.head, versions !== undefined);
  putTail(sql, stream, { ...tail, isVersioned: versions && true, indexed });
  return undefined;
}

export function swapRecord(sql: Sql, stream: string, { set, slot, expected, version, value }: StreamWrite): boolean {
  const key = [stream, set, slot];
  if (recordVersion(sql, stream, set, slot) !== expected) return false;
  if (value === undefined) sql.run(`delete from quorate_stream_record where ${RECORD_KEY}`, ...key);
  else sql.run('insert or replace into quorate_stream_record values (?, ?, ?, ?, ?)', ...key, version, value);
  return true;
}

function readEvents(sql: Sql, stream: string, ranges: readonly StreamRange[], sizeMax: number): StoredStreamEvent[] {
  const select = <T>(columns: string, { partition, after, limit }: StreamRange, most: number): T[] => {
    const number = partition === undefined ? 'position' : 'part_pos';
    const statement = `select ${columns} from quorate_stream_event e
      where stream = ? ${partition === undefined ? '' : 'and part = ?'} and ${number} > ? and ${number} <= ? order by ${number} limit ?`;
    return sql.all<T>(statement, stream, ...(partition === undefined ? [] : [partition]), after, after + limit, most);
  };
  const sizesOf = (range: StreamRange) => select<{ size: number }>('octet_length(body) as size', range, range.limit);
  const count = sizeMax === 0 ? STREAM_PAGE_MAX : fitting(ranges.flatMap(sizesOf), sizeMax, ({ size }) => size).length;
  const columns = `id, key, ${sizeMax === 0 ? "''" : 'body'} as body, headers, position, part as "partition",
    part_pos as "offset", time as timeMs, ${VERSION} as version`;
  const events: StoredStreamEvent[] = [];
  for (const range of ranges) events.push(...select<StoredStreamEvent>(columns, range, count - events.length));
  return events;
}

function findEvents(sql: Sql, stream: string, { key, beyond, isReversed, limit }: StreamKeySearch): number[] {
  const { head, indexed = 0 }: StoredTail = tailOf(sql, stream) ?? emptyTail(0);
  const [after, before] = isReversed ? [0, beyond] : [beyond, head + 1];
  const wanted = 'where stream = ? and key = ? and position > ? and position < ?';
  const query = `select position from quorate_stream_key ${wanted}
    union select position from quorate_stream_event ${wanted} order by position ${isReversed ? 'desc' : ''} limit ?`;
  const values = [stream, key, after, before, stream, key, Math.max(after, indexed), before, limit];
  return sql.all<{ position: number }>(query, ...values).map(({ position }) => position);
}

function selectRecords(sql: Sql, stream: string, { set, slots, known = 0 }: StreamSelection): StreamRecord[] {
  const all = `select name as "set", slot, version, case when version = ? then '' else value end as value
    from quorate_stream_record where stream = ? and name = ?`;
  if (slots === undefined) return sql.all<StreamRecord>(all, known, stream, set);
  const some = `${all} and slot in (select json_each.value from json_each(?))`;
  return sql.all<StreamRecord>(some, known, stream, set, JSON.stringify(slots));
}

function trimEvents(sql: Sql, stream: string, through: number): void {
  const old = 'stream = ? and position > ? and position <= ?';
  const bounds = [stream, through - STREAM_PAGE_MAX, through];
  const ids = `select stream, id, position from quorate_stream_event where ${old}`;
  sql.run(`delete from quorate_stream_id where (stream, id, position) in (${ids})`, ...bounds);
  const keys = `select stream, key, position from quorate_stream_event where ${old}`;
  sql.run(`delete from quorate_stream_key where (stream, key, position) in (${keys})`, ...bounds);
  sql.run(`delete from quorate_stream_version where ${old}`, ...bounds);
  sql.run(`delete from quorate_stream_fingerprint where ${old}`, ...bounds);
  sql.run(`delete from quorate_stream_event where ${old}`, ...bounds);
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

  append(stream: string, append: StreamAppend, tx?: SqliteDatabase): Promise<StreamRefusal | undefined> {
    const work = (sql: Sql): StreamRefusal | undefined => appendEvents(sql, stream, append);
    return tx === undefined ? this.#database.write(work) : this.#joining(tx)(work);
  }

  load(stream: string, selections: readonly StreamSelection[]): Promise<StreamState> {
    return this.#database.run((sql) => {
      const { head, offsets, isVersioned = false }: StoredTail = tailOf(sql, stream) ?? emptyTail(0);
      const records = selections.flatMap((selection) => selectRecords(sql, stream, selection));
      return { nowMs: sql.now, head, offsets, isVersioned, hasUnsequenced: false, records };
    });
  }

  read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]> {
    return this.#database.run((sql) => readEvents(sql, stream, ranges, sizeMax));
  }

  find(stream: string, search: StreamKeySearch): Promise<readonly number[]> {
    return this.#database.run((sql) => findEvents(sql, stream, search));
  }

  /** It is urgent, because renewals are among these writes. */
  swap(stream: string, writes: readonly StreamWrite[]): Promise<readonly boolean[]> {
    return this.#database.write((sql) => writes.map((write) => swapRecord(sql, stream, write)), { isUrgent: true });
  }

  swapWithin(tx: SqliteDatabase, stream: string, write: StreamWrite): Promise<boolean> {
    return this.#joining(tx)((sql) => swapRecord(sql, stream, write));
  }

  trim(stream: string, through: number, headerVersion: number): Promise<void> {
    return this.#database.write((sql) => {
      if (recordVersion(sql, stream, STREAM_HEADER, 0) === headerVersion) trimEvents(sql, stream, through);
    });
  }

  remove(stream: string, head: number, headerVersion: number): Promise<boolean> {
    const header = { set: STREAM_HEADER, slot: 0, expected: headerVersion, version: 1, value: undefined };
    return this.#database.write((sql) => {
      if (tailOf(sql, stream)?.head !== head || !swapRecord(sql, stream, header)) return false;
      sql.run('delete from quorate_stream where name = ?', stream);
      return true;
    });
  }

  names(): Promise<readonly string[]> {
    return this.#database.run((sql) =>
      sql.all<{ name: string }>('select name from quorate_stream').map(({ name }) => name),
    );
  }

  remind(stream: string, atMs: number): Promise<void> {
    const statement = 'insert or ignore into quorate_stream_reminder (at, stream) values (?, ?)';
    return this.#database.write((sql) => void sql.run(statement, atMs, stream));
  }

  forget(stream: string, atMs: number): Promise<void> {
    const statement = 'delete from quorate_stream_reminder where at = ? and stream = ?';
    return this.#database.write((sql) => void sql.run(statement, atMs, stream));
  }

  reminders(): Promise<{ nowMs: number; earliest: StreamReminder[] }> {
    const query = `select stream, at as atMs from quorate_stream_reminder order by at limit ${STREAM_REMINDERS_MAX}`;
    return this.#database.run((sql) => ({ nowMs: sql.now, earliest: sql.all<StreamReminder>(query) }));
  }

  /** The header is probed too, because a seek changes it. */
  wakeups(stream: string, signal: AbortSignal): AsyncIterable<void> {
    const probe = (sql: Sql): string => `${tailOf(sql, stream)?.head} ${recordVersion(sql, stream, STREAM_HEADER, 0)}`;
    return this.#database.listen(`stream/${stream}`, probe, signal);
  }
}
