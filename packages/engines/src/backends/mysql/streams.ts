/**
 * Event streams in MySQL and MariaDB. Producers insert rows without a position, and `sequence` numbers those that have
 * become visible. Rows are found by reads that take no locks, and are changed by their primary key. A locking search
 * would wait for the open transactions of producers.
 */
import {
  STREAM_PAGE_MAX,
  type StoredStreamEvent,
  type StreamAppend,
  type StreamRange,
  type StreamState,
  type StreamStore,
  type StreamWrite,
} from '../../ports/stream-store.ts';
import type { Transactions } from '../../ports/transactions.ts';
import { emptyTail, numbered, type Tail } from '../support/stream-log.ts';
import { readFitting } from './bounded-read.ts';
import type { MysqlClient, Query, Row } from './client.ts';
import { underCounter } from './counter-update.ts';
import { queryWithin, writeWithin, ZERO_IF_WITHIN } from './driver/in-transaction.ts';
import { isDuplicateKey } from './errors.ts';
import { ALL, BY_KEY, bytes, INSERT, NOW, SELECT_BY_KEYS, withoutSafeUpdates } from './expressions.ts';
import { bySeq, type Given, parametersOf, tableOf } from './queues/job-table.ts';
import type { Tables } from './schema.ts';
import { ServerSettings, withLatestRows } from './server-settings.ts';
import { bytesIn, inStatements } from './statement-size.ts';
import type { LocalWakeups } from './wakeups.ts';

export const STREAM_COLUMNS = {
  stream: 'name varbinary(600) primary key, last bigint not null, last_ms bigint not null, offsets blob not null',
  streamEvent: `seq bigint primary key auto_increment, stream varbinary(600) not null, pos bigint, part smallint, part_pos bigint,
    time_ms bigint not null, hash int not null, append_id varbinary(24), id varbinary(24) not null,
    event_key varbinary(600) not null, headers mediumblob not null, body longblob not null,
    index by_pos (stream, pos), index by_part (stream, part, part_pos), unique index by_append (append_id)`,
  streamRecord: `stream varbinary(600), name varbinary(600), slot int, version bigint not null, value mediumblob not null,
    primary key (stream, name, slot)`,
} as const;

export interface MysqlStreamOptions {
  readonly tables: Tables;
  /** For appends. */
  readonly query: Query;
  /** For consumers. These can use the reserved connection. */
  readonly consumerQuery: Query;
  readonly transactions: Transactions<MysqlClient>;
  readonly wakeups: LocalWakeups;
}

const NOW_MS = `${NOW} div 1000`;
const ROW_BYTES = 200;
const RECORD_KEY = 'stream = ? and name = ? and slot = ?';

export class MysqlStreams implements StreamStore<MysqlClient> {
  readonly #options: MysqlStreamOptions;
  readonly #tables: Tables;
  readonly #query: Query;
  readonly #settings = new ServerSettings();

  constructor(options: MysqlStreamOptions) {
    this.#options = options;
    this.#tables = options.tables;
    this.#query = options.consumerQuery;
  }

  async create(stream: string, partitions: number): Promise<void> {
    const offsets = bytes(JSON.stringify(emptyTail(partitions).offsets));
    const sql = `${INSERT} ignore into ${this.#tables.stream} (name, last, last_ms, offsets) values (?, 0, 0, ?)`;
    await this.#query(sql, [bytes(stream), offsets]);
  }

  async append(stream: string, append: StreamAppend, tx?: MysqlClient): Promise<void> {
    const { query, transactions, wakeups } = this.#options;
    const statements = this.#insertions(stream, append, tx !== undefined);
    if (tx !== undefined) {
      for (const statement of statements) await writeWithin(tx, ...statement);
      return wakeups.notifyAfterTransaction(stream);
    }
    const insertAll = async (own: MysqlClient): Promise<void> => {
      for (const statement of statements) await queryWithin(own)(...statement);
    };
    try {
      await (statements.length === 1 ? query(...statements[0]!) : transactions.run(insertAll));
    } catch (error) {
      if (!isDuplicateKey(error)) throw error;
    }
    wakeups.notify(stream);
  }

  #insertions(stream: string, { id: appendId, events }: StreamAppend, isWithin: boolean): [string, unknown[]][] {
    const columns = 'stream, append_id, id, event_key, hash, headers, body, time_ms';
    const parts = inStatements(events, ({ key, headers, body }) => ROW_BYTES + bytesIn([stream, key, headers, body]));
    return parts.map((part) => {
      const rows = part.map((event) => {
        const { id, key, hash, headers, body } = event;
        const marker = event === events[0] && appendId !== undefined ? bytes(appendId) : null;
        return [bytes(stream), marker, bytes(id), bytes(key), hash, bytes(headers), bytes(body)];
      });
      const list = rows.map((_, at) => `(?, ${NOW_MS}${isWithin && at === 0 ? ` + (${ZERO_IF_WITHIN})` : ''})`);
      return [`${INSERT} into ${this.#tables.streamEvent} (${columns}) values ${list}`, rows];
    });
  }

  async sequence(stream: string): Promise<boolean> {
    const { stream: counters, streamEvent } = this.#tables;
    const name = bytes(stream);
    // One statement, so that the counter and the events come from the same snapshot.
    const fresh = `${SELECT_BY_KEYS} * from (select 0 as seq, last as hash, last_ms as time_ms, offsets from ${counters} where name = ?
union all (select seq, hash, time_ms, null from ${streamEvent} force index (by_pos) where stream = ? and pos is null order by seq limit ${STREAM_PAGE_MAX})
) found order by seq ${ALL}`;
    const [counter, ...rows] = (await this.#query(fresh, [name, name])).rows;
    if (rows.length === 0 || Number(counter!['seq']) !== 0) return false;
    const events = rows.map((row) => ({
      seq: Number(row['seq']),
      hash: Number(row['hash']),
      ms: Number(row['time_ms']),
    }));
    const seen = tailOf(counter!['hash'], counter!['time_ms'], counter!['offsets']);
    const { places, tail } = numbered(seen, events, ({ ms }) => ms);
    const given: Given = {
      by: 'seq',
      columns: ['new_pos', 'new_part', 'new_offset', 'new_ms'],
      rows: places.map((place, at) => [events[at]!.seq, place.position, place.partition, place.offset, place.timeMs]),
    };
    const sql = `update ${underCounter(counters, `${tableOf(given)} straight_join ${streamEvent} ${BY_KEY} on seq = wanted`)}
set pos = new_pos, part = new_part, part_pos = new_offset, time_ms = new_ms, n.last = ?, n.last_ms = ?, n.offsets = ?`;
    const values = [
      name,
      seen.head,
      ...parametersOf(given),
      tail.head,
      tail.timeMs,
      bytes(JSON.stringify(tail.offsets)),
    ];
    const { count } = await this.#query(withoutSafeUpdates(sql), values);
    return count === 0 || rows.length === STREAM_PAGE_MAX;
  }

  async load(stream: string, sets: readonly string[]): Promise<StreamState | undefined> {
    const { stream: counters, streamEvent, streamRecord } = this.#tables;
    const name = bytes(stream);
    const sql = `${SELECT_BY_KEYS} ${NOW_MS} as now_ms, last, offsets, r.name, slot, version, value,
  (select 1 from ${streamEvent} force index (by_pos) where stream = ? and pos is null limit 1) as fresh
from ${counters} n left join ${streamRecord} r on r.stream = n.name and r.name in (?) where n.name = ? ${ALL}`;
    const { rows } = await this.#query(sql, [name, ['', ...sets].map(bytes), name]);
    if (rows.length === 0) return undefined;
    const { now_ms: nowMs, last, offsets, fresh } = rows[0]!;
    const records = rows
      .filter((row) => row['name'] !== null)
      .map(({ name: set, slot, version, value }) => ({
        set: String(set),
        slot: Number(slot),
        version: Number(version),
        value: String(value),
      }));
    const { head, offsets: counts } = tailOf(last, 0, offsets);
    return { nowMs: Number(nowMs), head, offsets: counts, hasUnsequenced: fresh !== null, records };
  }

  async read(stream: string, { partition, after, limit, sizeMax }: StreamRange): Promise<readonly StoredStreamEvent[]> {
    const [index, number] = partition === undefined ? ['by_pos', 'pos'] : ['by_part', 'part_pos'];
    const read = async (columns: string, most: number): Promise<readonly Row[]> => {
      const sql = `select concat_ws(_binary' ', pos, part, part_pos, time_ms, id, event_key) as fields, headers, ${columns}
from ${this.#tables.streamEvent} force index (${index}) where stream = ? ${partition === undefined ? '' : `and part = ${partition}`}
and ${number} > ? and ${number} <= ? order by ${number} limit ?`;
      return (await this.#query(sql, [bytes(stream), after, after + limit, most])).rows;
    };
    const rows = sizeMax === 0 ? await read(`'' as body`, limit) : (await readFitting(read, limit, sizeMax)).rows;
    return rows.map(({ fields, headers, body }) => eventFromFields(String(fields), String(headers), String(body)));
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const applied: boolean[] = [];
    for (const write of writes) applied.push(await this.#swapOne(stream, write));
    if (wakes) this.#options.wakeups.notify(stream);
    return applied;
  }

  async #swapOne(stream: string, { set, slot, expected, version, value }: StreamWrite): Promise<boolean> {
    const records = this.#tables.streamRecord;
    const key = [bytes(stream), bytes(set), slot];
    if (expected === 0) {
      // An insert would wait for a transaction that has changed the row.
      if ((await this.#query(`select 1 from ${records} where ${RECORD_KEY} limit 1`, key)).count > 0) return false;
      const insert = `${INSERT} ignore into ${records} (stream, name, slot, version, value) values (?)`;
      return value === undefined || (await this.#query(insert, [[...key, version, bytes(value)]])).count > 0;
    }
    const locked = `(select 1 as found from ${records} ${BY_KEY} where ${RECORD_KEY} and version = ? limit 1 for update skip locked) picked
straight_join ${records} ${BY_KEY} on ${RECORD_KEY}`;
    const sql =
      value === undefined ? `delete ${records} from ${locked}` : `update ${locked} set version = ?, value = ?`;
    const values = [...key, expected, ...key, ...(value === undefined ? [] : [version, bytes(value)])];
    return (await this.#query(withoutSafeUpdates(sql), values)).count > 0;
  }

  async swapWithin(tx: MysqlClient, stream: string, write: StreamWrite): Promise<boolean> {
    const { set, slot, expected, version, value = '' } = write;
    const query = queryWithin(tx);
    const sql = `update ${this.#tables.streamRecord} ${BY_KEY} set version = ?, value = ? where ${RECORD_KEY} and version = ?`;
    const values = [version, bytes(value), bytes(stream), bytes(set), slot, expected];
    return (await query(withLatestRows(sql, await this.#settings.read(query)), values)).count > 0;
  }

  async trim(stream: string, through: number): Promise<void> {
    const events = this.#tables.streamEvent;
    const old = `select seq from ${events} force index (by_pos) where stream = ? and pos > ? and pos <= ? ${ALL}`;
    const { rows } = await this.#query(old, [bytes(stream), through - STREAM_PAGE_MAX, through]);
    if (rows.length === 0) return;
    const given = bySeq(rows.map(({ seq }) => Number(seq)));
    const sql = `delete ${events} from ${tableOf(given)} straight_join ${events} ${BY_KEY} on seq = wanted`;
    await this.#query(withoutSafeUpdates(sql), parametersOf(given));
  }

  async names(): Promise<readonly string[]> {
    const { rows } = await this.#options.query(`select name from ${this.#tables.stream} ${ALL}`);
    return rows.map(({ name }) => String(name));
  }

  wakeups(stream: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#options.wakeups.listen(stream, signal);
  }
}

const tailOf = (head: unknown, timeMs: unknown, offsets: unknown): Tail => ({
  head: Number(head),
  timeMs: Number(timeMs),
  offsets: JSON.parse(String(offsets)),
});

/** Parses `position partition offset time id key`. One column costs the driver much less than six. */
function eventFromFields(fields: string, headers: string, body: string): StoredStreamEvent {
  let end = -1;
  const next = (): string => {
    const start = end + 1;
    end = fields.indexOf(' ', start);
    return fields.slice(start, end);
  };
  const [position, partition, offset, timeMs, id] = [+next(), +next(), +next(), +next(), next()];
  return { id, key: fields.slice(end + 1), body, headers, position, partition, offset, timeMs };
}
