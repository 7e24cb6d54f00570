/** Event streams in PostgreSQL. `statements.ts` has the SQL and the stored format. */

import type {
  StoredStreamEvent,
  StreamAppend,
  StreamRange,
  StreamState,
  StreamStore,
  StreamWrite,
} from '../../../ports/stream-store.ts';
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

function eventsOf(row: Row): StoredStreamEvent[] {
  if (isNull(row['ids'])) return [];
  const text = (column: string): string => row[column] as string;
  const numbers = (column: string): number[] => JSON.parse(`[${text(column).slice(1, -1)}]`);
  const [positions, partitions, offsets, times] = ['positions', 'partitions', 'offsets', 'times'].map(numbers);
  const [keys, headers, bodies] = [
    JSON.parse(text('keys')),
    text('headers').split('\u0001'),
    text('bodies').split('\u0001'),
  ];
  return text('ids')
    .split(' ')
    .map((id, at) => ({
      id,
      key: keys[at],
      body: bodies[at]!,
      headers: headers[at]!,
      position: positions![at]!,
      partition: partitions![at]!,
      offset: offsets![at]!,
      timeMs: times![at]!,
    }));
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

  async append(stream: string, append: StreamAppend, tx?: PostgresClient): Promise<void> {
    const { query, within, wakeups } = this.#options;
    await (tx === undefined ? query : within(tx))(...this.#insertion(stream, append));
    if (tx === undefined) wakeups.notify(streamTopic(stream));
    else wakeups.notifyAfterTransaction(streamTopic(stream), AFTER_TRANSACTION_MS);
  }

  #insertion(stream: string, { id: appendId, events }: StreamAppend): Parameters<Query> {
    const { id, key, hash, headers, body } = events[0]!;
    if (events.length === 1 && appendId === undefined)
      return [this.#sql.appendOne, [stream, id, key, hash, headers, body]];
    const fields = JSON.stringify(events.map(({ body: _, ...others }) => others));
    return [this.#sql.append, [stream, appendId ?? null, fields, `[${events.map((event) => event.body)}]`]];
  }

  async sequence(stream: string): Promise<boolean> {
    return (await this.#query(this.#sql.sequence, [stream]))[0]?.['more'] === true;
  }

  async load(stream: string, sets: readonly string[]): Promise<StreamState | undefined> {
    const [row] = await this.#query(this.#sql.load, [stream, JSON.stringify(sets)]);
    return row && JSON.parse(row['state'] as string);
  }

  async read(stream: string, { partition, after, limit, sizeMax }: StreamRange): Promise<readonly StoredStreamEvent[]> {
    const read = async (bodies: 'none' | 'small' | 'fitting', ...size: number[]): Promise<StoredStreamEvent[]> => {
      const bounds = [after, after + limit, ...size].map(String);
      return eventsOf((await this.#query(this.#sql.read(partition, bodies), [stream, ...bounds]))[0]!);
    };
    if (sizeMax === 0) return read('none');
    const events = await read('small', Math.floor(sizeMax / limit));
    return events.some(({ body }) => body === '') ? read('fitting', sizeMax) : events;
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

  async trim(stream: string, through: number): Promise<void> {
    await this.#query(this.#sql.trim, [stream, String(through)]);
  }

  async names(): Promise<readonly string[]> {
    return (await this.#options.query(this.#sql.names)).map((row) => row['name'] as string);
  }

  wakeups(stream: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#options.wakeups.listen(streamTopic(stream), signal);
  }
}
