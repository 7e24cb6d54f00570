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
  type StreamNumbering,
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
import { emptyTail } from '../../support/stream-log.ts';
import type { MysqlClient, Query, Row } from '../client.ts';
import { queryWithin } from '../driver/in-transaction.ts';
import { endIfStalled } from '../driver/session-timeouts.ts';
import { ALL, BY_KEY, bytes, INSERT, SELECT_BY_KEYS, withoutSafeUpdates } from '../expressions.ts';
import { bySeq, parametersOf, tableOf } from '../queues/job-table.ts';
import type { Tables } from '../schema.ts';
import { ServerSettings, withLatestRows } from '../server-settings.ts';
import type { LocalWakeups } from '../wakeups.ts';
import { MysqlAppends, NOW_MS } from './appends.ts';
import { apply, type MysqlPlan, planOf, readPlanned, selectUnnumbered } from './numbering.ts';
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
    const [rows] = await this.#selectAll([selectUnnumbered(this.#tables, 0, stream)]);
    const plan = planOf(rows!);
    if (plan === undefined) return false;
    if (typeof plan === 'object') return !(await apply(this.#query, this.#tables, stream, plan)) || plan.hasMore;
    await this.create(stream, plan);
    return true;
  }

  async number(
    stream: string,
    numbering: StreamNumbering,
    ranges: readonly StreamRange[],
  ): Promise<StoredStreamEvent[][] | undefined> {
    const [isApplied, events] = await Promise.all([
      apply(this.#query, this.#tables, stream, numbering as MysqlPlan),
      readPlanned(this.#query, this.#tables, numbering as MysqlPlan, ranges),
    ]);
    return isApplied ? events : undefined;
  }

  async load(stream: string, selections: readonly StreamSelection[], plans: boolean = false): Promise<StreamState> {
    const selects = [selectState(this.#tables, 0, stream, selections)];
    if (plans) selects.push(selectUnnumbered(this.#tables, 1, stream));
    const [rows, unnumbered = []] = await this.#selectAll(selects);
    const plan = planOf(unnumbered);
    return { ...stateOf(rows!), numbering: typeof plan === 'object' ? plan : undefined };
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

  async swapWithin(tx: MysqlClient, stream: string, write: StreamWrite, idleMaxMs?: number): Promise<boolean> {
    await endIfStalled(tx, idleMaxMs);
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
