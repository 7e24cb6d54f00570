/**
 * Event streams in MySQL and MariaDB. Producers insert rows without a position, and `sequence` numbers those that have
 * become visible. Rows are found by reads that take no locks, and are changed by their primary key. A locking search
 * would wait for the open transactions of producers.
 */
import {
  STREAM_HEADER,
  STREAM_PAGE_MAX,
  STREAM_REMINDERS_MAX,
  type StoredStreamEvent,
  type StreamAppend,
  type StreamKeySearch,
  type StreamRange,
  type StreamRefusal,
  type StreamReminder,
  type StreamSelection,
  type StreamState,
  type StreamStore,
  type StreamWrite,
} from '../../../ports/stream-store.ts';
import type { Transactions } from '../../../ports/transactions.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { emptyTail, numbered, type Tail } from '../../support/stream-log.ts';
import type { MysqlClient, Query, Row } from '../client.ts';
import { underCounter } from '../counter-update.ts';
import { queryWithin } from '../driver/in-transaction.ts';
import { ALL, BY_KEY, bytes, INSERT, SELECT_BY_KEYS, withoutSafeUpdates } from '../expressions.ts';
import { bySeq, type Given, parametersOf, tableOf } from '../queues/job-table.ts';
import type { Tables } from '../schema.ts';
import { ServerSettings, withLatestRows } from '../server-settings.ts';
import type { LocalWakeups } from '../wakeups.ts';
import { MysqlAppends, NOW_MS } from './appends.ts';
import { inOrderOf, readBounded, type Select, selectEvents, selectState, stateOf } from './reads.ts';
import { swapRecords } from './records.ts';

export interface MysqlStreamOptions {
  readonly env: EngineEnv;
  readonly tables: Tables;
  /** For appends. */
  readonly query: Query;
  /** For consumers. These can use the reserved connection. */
  readonly consumerQuery: Query;
  readonly transactions: Transactions<MysqlClient>;
  readonly wakeups: LocalWakeups;
}

const RECORD_KEY = 'stream = ? and name = ? and slot = ?';

export class MysqlStreams implements StreamStore<MysqlClient> {
  readonly #options: MysqlStreamOptions;
  readonly #tables: Tables;
  readonly #query: Query;
  readonly #appends: MysqlAppends;
  readonly #settings = new ServerSettings();

  constructor(options: MysqlStreamOptions) {
    this.#options = options;
    this.#tables = options.tables;
    this.#query = options.consumerQuery;
    this.#appends = new MysqlAppends(options.env, options.tables, options.query, options.transactions);
  }

  async create(stream: string, partitions: number): Promise<void> {
    const offsets = bytes(JSON.stringify(emptyTail(partitions).offsets));
    const sql = `${INSERT} ignore into ${this.#tables.stream} (name, last, last_ms, part_ends) values (?, 0, 0, ?)`;
    await this.#query(sql, [bytes(stream), offsets]);
  }

  async append(stream: string, append: StreamAppend, tx?: MysqlClient): Promise<StreamRefusal | undefined> {
    const refusal = await this.#appends.append(stream, append, tx);
    if (refusal !== undefined) return refusal;
    if (tx === undefined) this.#options.wakeups.notify(stream);
    else this.#options.wakeups.notifyAfterTransaction(stream);
    return undefined;
  }

  async sequence(stream: string): Promise<boolean> {
    const { stream: counters, streamEvent } = this.#tables;
    const name = bytes(stream);
    // One statement, so that the counter and the events come from the same snapshot.
    const fresh = `${SELECT_BY_KEYS} * from (select 0 as seq, last as hash, last_ms as time_ms, 0 as partitions, part_ends as offsets from ${counters} where name = ?
union all (select seq, hash, time_ms, partitions, null from ${streamEvent} force index (by_pos) where stream = ? and pos is null order by seq limit ${STREAM_PAGE_MAX})
) found order by seq ${ALL}`;
    const [counter, ...rows] = (await this.#query(fresh, [name, name])).rows;
    if (counter !== undefined && Number(counter['seq']) !== 0) {
      // There is no counter, so this is the first event.
      await this.create(stream, Number(counter['partitions']));
      return true;
    }
    if (rows.length === 0) return false;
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
set pos = new_pos, part = new_part, part_pos = new_offset, time_ms = new_ms, n.last = ?, n.last_ms = ?, n.part_ends = ?`;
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

  async load(stream: string, selections: readonly StreamSelection[]): Promise<StreamState> {
    return (await this.loadMany([{ stream, selections }]))[0]!;
  }

  async loadMany(calls: readonly { stream: string; selections: readonly StreamSelection[] }[]): Promise<StreamState[]> {
    const selects = calls.map(({ stream, selections }, at) => selectState(this.#tables, at, stream, selections));
    return (await this.#selectAll(selects)).map(stateOf);
  }

  read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]> {
    return readBounded(ranges, sizeMax, async (wanted, bodyMax) => {
      const [rows] = await this.#selectAll([selectEvents(this.#tables, 0, stream, wanted, bodyMax)]);
      return inOrderOf(wanted, rows!);
    });
  }

  async peekMany(
    calls: readonly { stream: string; ranges: readonly StreamRange[] }[],
  ): Promise<(readonly StoredStreamEvent[])[]> {
    const selects = calls.map(({ stream, ranges }, at) => selectEvents(this.#tables, at, stream, ranges, 0));
    return (await this.#selectAll(selects)).map((rows, at) => inOrderOf(calls[at]!.ranges, rows).events);
  }

  /** Sends them as one statement, and returns the rows of each. */
  async #selectAll(selects: readonly Select[]): Promise<Row[][]> {
    const sql = `${SELECT_BY_KEYS} ${selects.map((select) => select.sql).join('\nunion all select ')} ${ALL}`;
    const found = selects.map((): Row[] => []);
    const { rows } = await this.#query(
      sql,
      selects.flatMap(({ values }) => values),
    );
    for (const row of rows) found[Number(row['call_at'])]!.push(row);
    return found;
  }

  async find(stream: string, { hash, beyond, isReversed, limit }: StreamKeySearch): Promise<readonly number[]> {
    const sql = `select pos from ${this.#tables.streamEvent} force index (by_hash)
where hash = ? and stream = ? and pos ${isReversed ? '< ? order by pos desc' : '> ? order by pos'} limit ?`;
    return (await this.#query(sql, [hash, bytes(stream), beyond, limit])).rows.map(({ pos }) => Number(pos));
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const applied = await swapRecords(this.#query, this.#tables.streamRecord, stream, writes);
    if (wakes) this.#options.wakeups.notify(stream);
    return applied;
  }

  async swapWithin(tx: MysqlClient, stream: string, write: StreamWrite): Promise<boolean> {
    const { set, slot, expected, version, value = '' } = write;
    const query = queryWithin(tx);
    const sql = `update ${this.#tables.streamRecord} ${BY_KEY} set version = ?, value = ? where ${RECORD_KEY} and version = ?`;
    const values = [version, bytes(value), bytes(stream), bytes(set), slot, expected];
    return (await query(withLatestRows(sql, await this.#settings.read(query)), values)).count > 0;
  }

  async trim(stream: string, through: number, headerVersion: number): Promise<void> {
    const { streamEvent: events, streamRecord, streamMark: marks } = this.#tables;
    const name = bytes(stream);
    const old = `select seq, id, is_unique, event_key, version from ${events} force index (by_pos) where stream = ? and pos > ? and pos <= ?
and ifnull((select r.version from ${streamRecord} r where r.stream = ? and name = ? and slot = 0), 0) = ? ${ALL}`;
    const guard = [name, bytes(STREAM_HEADER), headerVersion];
    const { rows } = await this.#query(old, [name, through - STREAM_PAGE_MAX, through, ...guard]);
    if (rows.length === 0) return;
    const given = bySeq(rows.map(({ seq }) => Number(seq)));
    const joined = `${tableOf(given)} straight_join ${events} ${BY_KEY} on seq = wanted`;
    const deleteMarks = (found: string): string =>
      `delete ${marks} from ${joined} straight_join ${marks} ${BY_KEY} on ${marks}.stream = ${events}.stream and ${found}`;
    const statements = [`delete ${events} from ${joined}`];
    if (rows.some((row) => Number(row['is_unique']) === 1))
      statements.unshift(deleteMarks(`kind = 'id' and name = id and is_unique = 1`));
    if (Number(rows[0]!['version']) > 0)
      statements.unshift(deleteMarks(`kind = 'key' and name = event_key and ${marks}.version = ${events}.version`));
    const runAll = async (query: Query): Promise<void> => {
      for (const sql of statements) await query(withoutSafeUpdates(sql), parametersOf(given));
    };
    await (statements.length === 1
      ? runAll(this.#query)
      : this.#options.transactions.run((tx) => runAll(queryWithin(tx))));
  }

  async remove(stream: string, head: number, headerVersion: number): Promise<boolean> {
    const { stream: counters, streamRecord: records } = this.#tables;
    const sql = `delete ${counters}, ${records} from ${counters}
left join ${records} on stream = ${counters}.name and ${records}.name = ? and slot = 0
where ${counters}.name = ? and last = ? and ifnull(version, 0) = ?`;
    const values = [bytes(STREAM_HEADER), bytes(stream), head, headerVersion];
    return (await this.#query(withoutSafeUpdates(sql), values)).count > 0;
  }

  async remind(stream: string, atMs: number): Promise<void> {
    const sql = `${INSERT} ignore into ${this.#tables.streamReminder} (at_ms, stream) values (?, ?)`;
    await this.#options.query(sql, [atMs, bytes(stream)]);
  }

  async forget(stream: string, atMs: number): Promise<void> {
    const sql = `delete from ${this.#tables.streamReminder} where at_ms = ? and stream = ?`;
    await this.#options.query(sql, [atMs, bytes(stream)]);
  }

  async reminders(): Promise<{ nowMs: number; earliest: StreamReminder[] }> {
    const { rows } = await this.#options.query(`${SELECT_BY_KEYS} ${NOW_MS} as now_ms, at_ms, stream from (select 1) one
left join (select * from ${this.#tables.streamReminder} order by at_ms limit ${STREAM_REMINDERS_MAX}) r on true order by at_ms ${ALL}`);
    const earliest = rows
      .filter(({ stream }) => stream !== null)
      .map((row) => ({ stream: String(row['stream']), atMs: Number(row['at_ms']) }));
    return { nowMs: Number(rows[0]!['now_ms']), earliest };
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
