/** Event streams in PostgreSQL. `statements.ts` has the SQL, and `tables.ts` the stored format. */

import type {
  StoredStreamEvent,
  StreamAppend,
  StreamExchange,
  StreamKeySearch,
  StreamNews,
  StreamRange,
  StreamRefusal,
  StreamReminder,
  StreamSelection,
  StreamState,
  StreamStore,
  StreamWrite,
  StreamWriteResult,
} from '../../../ports/stream-store.ts';
import type { PostgresClient, Query, Row } from '../client.ts';
import type { QueryWithin } from '../driver/in-transaction.ts';
import { isNull } from '../driver/rows.ts';
import { isConcurrentUpdate } from '../errors.ts';
import type { Tables } from '../schema.ts';
import type { Wakeups } from '../wakeups.ts';
import {
  announcedIn,
  arrayOf,
  NO_NUMBERING,
  type PostgresPlan,
  parametersOf,
  planOf,
  type Unnumbered,
} from './numbering.ts';
import { eventsOf, SEPARATOR } from './page.ts';
import { NUMBERED_MAX, StreamStatements } from './statements.ts';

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

/** The texts have no NUL, so they can be escaped together. */
const textArrayOf = (texts: readonly string[]): string =>
  `{"${texts.join('\0').replace(/["\\]/g, '\\$&').replaceAll('\0', '","')}"}`;

const inLanes = (ranges: readonly StreamRange[]): object[] =>
  ranges.map(({ partition = -1, after, limit }) => ({ lane: partition, after, through: after + limit }));

const jsonOf = (writes: StreamExchange['writes']): string =>
  JSON.stringify(
    writes.map(({ set, slot, expected, version, value, thenRead }, at) => {
      return { at, set, slot, expected, version, value, ranges: thenRead && inLanes([thenRead]) };
    }),
  );

function stateOf(text: unknown): StreamState {
  const { unnumbered, ...state } = JSON.parse(text as string);
  return { ...state, numbering: unnumbered === null ? undefined : planOf(unnumbered) };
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
      events.map(({ id }) => id).join(' '),
      events.some(({ isUnique }) => isUnique) ? arrayOf(events.map(({ isUnique }) => isUnique)) : null,
      textArrayOf(events.map(({ key }) => key)),
      arrayOf(events.map(({ hash }) => hash)),
      events.map(({ headers }) => headers).join(SEPARATOR),
      events.map(({ body }) => body).join(SEPARATOR),
      append.mayRepeat ? append.id : null,
      append.partitions,
      append.isVersioned ? true : null,
      expectedVersion === undefined ? null : String(expectedVersion),
      events.some(({ fingerprint }) => fingerprint)
        ? events.map(({ fingerprint }) => fingerprint).join(SEPARATOR)
        : null,
    ];
    const topic = streamTopic(stream);
    let row: Row | undefined;
    try {
      [row] = await (tx === undefined
        ? query(this.#sql.append, [...parameters, ...wakeups.parametersFor(topic), topic])
        : within(tx)(this.#sql.appendWithin, parameters));
    } catch (error) {
      // Above `read committed`, this is how the server reports that the key has changed since the snapshot.
      if (expectedVersion !== undefined && isConcurrentUpdate(error)) return { kind: 'version', version: undefined };
      throw error;
    }
    const refusal = row?.['refusal'];
    if (typeof refusal === 'string' && refusal.startsWith('['))
      return { kind: 'used', used: new Map(JSON.parse(refusal)) };
    if (!isNull(refusal))
      return refusal === '-1' ? { kind: 'unversioned' } : { kind: 'version', version: Number(refusal) };
    if (tx === undefined) wakeups.wrote(topic, row, isNull(row!['news']) ? undefined : (row!['news'] as string));
    else wakeups.notifyAfterTransaction(topic, AFTER_TRANSACTION_MS);
    return undefined;
  }

  async sequence(stream: string): Promise<boolean> {
    const [row] = await this.#query(this.#sql.unnumbered, [stream]);
    const found: Unnumbered = JSON.parse(row!['found'] as string);
    if (found.pending === null) return false;
    const plan = planOf(found);
    if (plan === undefined) {
      await this.create(stream, found.pending[0]![2]);
      return true;
    }
    const [result] = await this.#query(this.#sql.number, [stream, ...parametersOf(plan)]);
    return result!['done'] !== true || plan.hasMore;
  }

  async load(stream: string, selections: readonly StreamSelection[], plans: boolean = false): Promise<StreamState> {
    const [row] = await this.#query(this.#sql.load, [stream, JSON.stringify(selections), plans ? NUMBERED_MAX : 0]);
    return stateOf(row!['state']);
  }

  async loadMany(calls: readonly { stream: string; selections: readonly StreamSelection[] }[]): Promise<StreamState[]> {
    const given = calls.map(({ stream, selections }) => ({ stream, wanted: selections }));
    const rows = await this.#options.query(this.#sql.loadMany, [JSON.stringify(given)]);
    return rows.map((row) => stateOf(row['state']));
  }

  async read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]> {
    const [row] = await this.#query(this.#sql.read, [stream, JSON.stringify(inLanes(ranges)), sizeMax]);
    return eventsOf(row!['found']);
  }

  async peekMany(
    calls: readonly { stream: string; ranges: readonly StreamRange[] }[],
  ): Promise<(readonly StoredStreamEvent[])[]> {
    const given = calls.map(({ stream, ranges }) => ({ stream, wanted: inLanes(ranges) }));
    return (await this.#options.query(this.#sql.peekMany, [JSON.stringify(given)])).map((row) =>
      eventsOf(row['found']),
    );
  }

  async find(stream: string, { hash, beyond, isReversed, limit }: StreamKeySearch): Promise<readonly number[]> {
    const statement = isReversed ? this.#sql.findBefore : this.#sql.findAfter;
    const [row] = await this.#query(statement, [stream, hash, String(beyond), limit]);
    return JSON.parse(row!['positions'] as string);
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const rows = await this.#query(this.#sql.swap, [stream, jsonOf(writes)]);
    if (wakes) this.#options.wakeups.notify(streamTopic(stream));
    const applied = new Set(rows.map((row) => Number(row['at'])));
    return writes.map((_, at) => applied.has(at));
  }

  async exchange(
    stream: string,
    { numbering, headerVersion, writes, wakes, selections }: StreamExchange,
  ): Promise<{ results: StreamWriteResult[]; state: StreamState }> {
    // A position that a handler has seen must survive a crash of the server.
    const isLazy = numbering === undefined && writes.every(({ mayBeLost }) => mayBeLost);
    const rows = await this.#query(isLazy ? this.#sql.exchangeLazily : this.#sql.exchange, [
      stream,
      jsonOf(writes),
      String(headerVersion),
      JSON.stringify(selections),
      ...(numbering === undefined ? NO_NUMBERING : parametersOf(numbering as PostgresPlan)),
    ]);
    if (wakes) this.#options.wakeups.notify(streamTopic(stream));
    const found = new Map(rows.map(({ at, result }) => [isNull(at) ? 'state' : at, result]));
    const results: StreamWriteResult[] = writes.map((_, at) =>
      isNull(found.get(`${at}`)) ? found.has(`${at}`) : eventsOf(found.get(`${at}`)),
    );
    const unread = [...writes.keys()].filter((at) => results[at] === true && writes[at]!.thenRead !== undefined);
    if (unread.length > 0) {
      const ranges = JSON.stringify(unread.map((at) => inLanes([writes[at]!.thenRead!])));
      for (const { at, result } of await this.#query(this.#sql.readEach, [stream, ranges]))
        if (!isNull(result)) results[unread[Number(at)]!] = eventsOf(result);
    }
    if (isNull(found.get('state'))) return { results, state: await this.load(stream, selections, true) };
    const state = stateOf(found.get('state'));
    // A backlog is numbered in the larger pages of `sequence`, which need fewer rows.
    return { results, state: state.numbering?.hasMore ? { ...state, numbering: undefined } : state };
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

  async *wakeups(stream: string, signal: AbortSignal): AsyncGenerator<StreamNews | undefined, void> {
    for await (const detail of this.#options.wakeups.detailsOf(streamTopic(stream), signal)) yield announcedIn(detail);
  }
}
