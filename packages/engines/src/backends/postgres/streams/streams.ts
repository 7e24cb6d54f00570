/** Event streams in PostgreSQL. `statements.ts` has the SQL, and `tables.ts` the stored format. */

import type {
  StoredStreamEvent,
  StreamAppend,
  StreamKeySearch,
  StreamRange,
  StreamRefusal,
  StreamReminder,
  StreamSelection,
  StreamState,
  StreamStore,
  StreamWrite,
} from '../../../ports/stream-store.ts';
import { readBounded, type SizedEvents } from '../../support/stream-log.ts';
import type { PostgresClient, Query, Row } from '../client.ts';
import type { QueryWithin } from '../driver/in-transaction.ts';
import { isNull } from '../driver/rows.ts';
import { isConcurrentUpdate } from '../errors.ts';
import type { Tables } from '../schema.ts';
import type { Wakeups } from '../wakeups.ts';
import { StreamStatements } from './statements.ts';

/** A queue with this name shares the topic, which only causes needless wake-ups. */
export const streamTopic = (stream: string): string => `stream/${stream}`;

export interface PostgresStreamOptions {
  /** For appends. No statement is prepared, because the table's size changes faster than its plans. */
  readonly query: Query;
  /** For consumers. These can use the reserved connection. */
  readonly consumerQuery: Query;
  readonly within: QueryWithin;
  readonly tables: Tables;
  readonly wakeups: Wakeups;
}

/** An append is usually the last statement of its transaction, so the commit follows closely. */
const AFTER_TRANSACTION_MS: readonly number[] = [1, 0, 30, 200];

function eventsOf(row: Row): SizedEvents {
  if (isNull(row['ids'])) return { events: [], sizes: [] };
  const text = (column: string): string => row[column] as string;
  const numbers = (column: string): number[] => JSON.parse(`[${text(column).slice(1, -1)}]`);
  const positions = numbers('positions');
  const partitions = numbers('partitions');
  const offsets = numbers('offsets');
  const versions = numbers('versions');
  const times = numbers('times');
  const keys: string[] = JSON.parse(text('keys'));
  const headers = text('headers').split('\u0001');
  const bodies = text('bodies').split('\u0001');
  const events = text('ids')
    .split(' ')
    .map((id, at) => ({
      id,
      key: keys[at]!,
      body: bodies[at]!,
      headers: headers[at]!,
      position: positions[at]!,
      partition: partitions[at]!,
      offset: offsets[at]!,
      version: versions[at]!,
      timeMs: times[at]!,
    }));
  return { events, sizes: numbers('sizes') };
}

export class PostgresStreams implements StreamStore<PostgresClient> {
  readonly #options: PostgresStreamOptions;
  readonly #query: Query;
  readonly #sql: StreamStatements;

  constructor(options: PostgresStreamOptions) {
    this.#options = options;
    this.#query = options.consumerQuery;
    this.#sql = new StreamStatements(options.tables);
  }

  async create(stream: string, partitions: number): Promise<void> {
    await this.#query(this.#sql.create, [stream, partitions]);
  }

  async append(stream: string, append: StreamAppend, tx?: PostgresClient): Promise<StreamRefusal | undefined> {
    const { query, within, wakeups } = this.#options;
    const { events, expectedVersion } = append;
    const parameters = [
      stream,
      JSON.stringify(events.map(({ id, isUnique, key, hash, headers }) => ({ id, isUnique, key, hash, headers }))),
      `[${events.map((event) => event.body)}]`,
      append.mayRepeat ? append.id : null,
      append.partitions,
      append.isVersioned ? 'true' : null,
      expectedVersion === undefined ? null : String(expectedVersion),
    ];
    let refusal: unknown;
    try {
      refusal = (await (tx === undefined ? query : within(tx))(this.#sql.append, parameters))[0]?.['refusal'];
    } catch (error) {
      // Above `read committed`, this is how the server reports that the key has changed since the snapshot.
      if (expectedVersion !== undefined && isConcurrentUpdate(error)) return { kind: 'version', version: undefined };
      throw error;
    }
    if (!isNull(refusal))
      return refusal === '-1' ? { kind: 'unversioned' } : { kind: 'version', version: Number(refusal) };
    if (tx === undefined) wakeups.notify(streamTopic(stream));
    else wakeups.notifyAfterTransaction(streamTopic(stream), AFTER_TRANSACTION_MS);
    return undefined;
  }

  async sequence(stream: string): Promise<boolean> {
    return (await this.#query(this.#sql.sequence, [stream]))[0]?.['more'] === true;
  }

  async load(stream: string, selections: readonly StreamSelection[]): Promise<StreamState> {
    const [row] = await this.#query(this.#sql.load, [stream, JSON.stringify(selections)]);
    return JSON.parse(row!['state'] as string);
  }

  read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]> {
    return readBounded(ranges, sizeMax, async (wanted, bodyMax) => {
      const given = wanted.map(({ partition = -1, after, limit }) => ({
        lane: partition,
        after,
        through: after + limit,
      }));
      const longest = Math.max(...wanted.map(({ limit }) => limit));
      const [row] = await this.#query(this.#sql.read, [stream, given.length, longest, JSON.stringify(given), bodyMax]);
      return eventsOf(row!);
    });
  }

  async find(stream: string, { hash, beyond, isReversed, limit }: StreamKeySearch): Promise<readonly number[]> {
    const statement = isReversed ? this.#sql.findBefore : this.#sql.findAfter;
    const [row] = await this.#query(statement, [stream, hash, String(beyond), limit]);
    return JSON.parse(row!['positions'] as string);
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const statement = writes.every(({ mayBeLost }) => mayBeLost) ? this.#sql.swapLazily : this.#sql.swap;
    const rows = await this.#query(statement, [stream, JSON.stringify(writes), writes.length]);
    if (wakes) this.#options.wakeups.notify(streamTopic(stream));
    const applied = new Set(rows.map((row) => `${row['slot']} ${row['set']}`));
    return writes.map(({ set, slot }) => applied.has(`${slot} ${set}`));
  }

  async swapWithin(tx: PostgresClient, stream: string, write: StreamWrite, idleMaxMs?: number): Promise<boolean> {
    const { set, slot, expected, version, value } = write;
    const timeout = idleMaxMs === undefined ? null : `${Math.min(Math.ceil(idleMaxMs), 2 ** 31 - 1)}ms`;
    const parameters = [stream, set, slot, String(expected), String(version), value, timeout];
    try {
      return (await this.#options.within(tx)(this.#sql.swapWithin, parameters)).length > 0;
    } catch (error) {
      // Above `read committed`, this is how the server reports that the record has another version.
      if (isConcurrentUpdate(error)) return false;
      throw error;
    }
  }

  async trim(stream: string, through: number, headerVersion: number): Promise<void> {
    await this.#query(this.#sql.trim, [stream, String(through), String(headerVersion)]);
  }

  async remove(stream: string, head: number, headerVersion: number): Promise<boolean> {
    return (await this.#query(this.#sql.remove, [stream, String(head), String(headerVersion)])).length > 0;
  }

  async remind(stream: string, atMs: number): Promise<void> {
    await this.#options.query(this.#sql.remind, [stream, String(atMs)]);
  }

  async forget(stream: string, atMs: number): Promise<void> {
    await this.#options.query(this.#sql.forget, [stream, String(atMs)]);
  }

  async reminders(): Promise<{ nowMs: number; earliest: StreamReminder[] }> {
    return JSON.parse((await this.#options.query(this.#sql.reminders))[0]!['found'] as string);
  }

  async names(): Promise<readonly string[]> {
    return (await this.#options.query(this.#sql.names)).map((row) => row['name'] as string);
  }

  wakeups(stream: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#options.wakeups.listen(streamTopic(stream), signal);
  }
}
