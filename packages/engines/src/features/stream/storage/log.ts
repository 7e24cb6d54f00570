/** One stream in the backend, as one coordinator sees it. All requests of the feature pass through it. */
import { Batcher, nextMicrotask } from '@quorate/env/async';
import {
  STREAM_HEADER,
  STREAM_PAGE_MAX,
  STREAM_READ_MAX_BYTES,
  type StoredStreamEvent,
  type StreamAppend,
  type StreamExchange,
  type StreamRange,
  type StreamSelection,
  type StreamState,
  type StreamStore,
  type StreamWrite,
  type StreamWriteResult,
} from '../../../ports/stream-store.ts';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { isOutage } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { hasRetention, PARTITIONS_DEFAULT, type StreamSettings } from '../options.ts';
import { type Header, Snapshot, type Versioned, writeOf } from './records.ts';

/** How many times `Log.change` tries its writes while they keep conflicting. All attempts take about ten seconds. */
const CONFLICTS_MAX = 60;
/**
 * This many conflicts are retried without a pause. Groups that start together all write the header, and one of them
 * succeeds in each attempt, so a few conflicts are normal.
 */
const CONFLICTS_WITHOUT_PAUSE = 10;
const CONFLICT: unique symbol = Symbol('conflict');

/** The records to load: the name of a whole set, or a selection of its slots. */
export type Wanted = string | StreamSelection;

const withHeader = (wanted: readonly Wanted[], known: Versioned<Header> | undefined): StreamSelection[] => [
  ...wanted.map((each) => (typeof each === 'string' ? { set: each } : each)),
  { set: STREAM_HEADER, slots: [0], known: known?.version },
];

export function streamStoreOf<Tx>({ backend }: Context<Tx>): StreamStore<Tx> {
  if (backend.streams !== undefined) return backend.streams;
  const message = `${backend.name} does not support event streams: use postgres(), mysql(), sqlite(), redis(), quorate() or memory()`;
  throw new EngineError('unsupported', message);
}

export const noTransactions = <Tx>({ backend }: Context<Tx>): EngineError =>
  new EngineError('unsupported', `streams on ${backend.name} cannot take part in a transaction`);

export const deadLettersOf = (stream: string, group: string): string => `${stream}/dead/${group}`;

export class Log<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly store: StreamStore<Tx>;
  readonly settings: StreamSettings;
  /**
   * The stream's header and properties, as of the latest load. `#loadedAt` is the time of that load on the local
   * monotonic clock, and `#loadedAtMs` on the store's clock.
   */
  #last: Pick<Snapshot, 'header' | 'partitions' | 'isVersioned' | 'keepMs'> | undefined;
  #loadedAt = 0;
  #loadedAtMs = 0;
  /** Whether the stream is known to exist, with the retention that the application has set. */
  #isOpen = false;
  #opening: Promise<void> | undefined;
  #latest: Batcher<undefined, Snapshot> | undefined;

  constructor(
    context: Context<Tx>,
    name: string,
    settings: StreamSettings,
    store: StreamStore<Tx> = streamStoreOf(context),
  ) {
    this.context = context;
    this.name = name;
    this.store = store;
    this.settings = settings;
  }

  /** The partition count to create the stream with. Throws `mismatch` if the stream is known to have another. */
  get partitions(): number {
    const wanted = this.settings.partitions;
    const actual = this.#last?.partitions || undefined;
    if (wanted === undefined || actual === undefined || wanted === actual)
      return wanted ?? actual ?? PARTITIONS_DEFAULT;
    const message = `stream ${this.name} has ${actual} partitions, not ${wanted}: remove the option, or use a new stream`;
    throw new EngineError('mismatch', message);
  }

  /**
   * The value for {@link StreamAppend.isVersioned}: true if the option `versioned` is set, false if the stream was seen
   * to be unversioned, and otherwise undefined.
   */
  get isVersioned(): StreamAppend['isVersioned'] {
    if (this.settings.versioned) return true;
    return this.#last?.isVersioned === false ? false : undefined;
  }

  /** Whether the stream is known to exist, with the application's retention stored. If so, `open()` does nothing. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Whether an append locks the keys of its events, which it does in a versioned stream. */
  get locksKeys(): boolean {
    return this.settings.versioned === true || this.#last?.isVersioned === true;
  }

  /** How long the stream keeps its events, as of the latest load. Infinity if they never expire, or before any load. */
  get keepMs(): number {
    return this.settings.versioned ? Infinity : (this.#last?.keepMs ?? Infinity);
  }

  /** Estimates the store's time from the latest load. */
  get nowMs(): number {
    return this.#loadedAtMs + this.context.env.clock.monotonic() - this.#loadedAt;
  }

  request<T>(send: (store: StreamStore<Tx>) => Promise<T>, timeoutMs: number = this.settings.timeoutMs): Promise<T> {
    return withTimeout(this.context.env, timeoutMs, `request for stream ${this.name}`, () => send(this.store));
  }

  /** Creates the stream if necessary, and stores the retention that the application has set. */
  async open(): Promise<void> {
    if (this.#isOpen) return;
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #open(): Promise<void> {
    let snapshot = await this.load();
    if (!snapshot.exists) {
      await this.request((store) => store.create(this.name, this.partitions));
      snapshot = await this.load();
    }
    await this.configure(snapshot);
  }

  /**
   * Stores the options `keepMs` and `keepMaxMs` in the stream's header, and returns whether that has changed it. Does
   * nothing if this `Log` has already stored them (`#isOpen`), or if the stream does not exist.
   */
  async configure(snapshot: Snapshot): Promise<boolean> {
    if (this.#isOpen || !snapshot.exists) return false;
    if (snapshot.state.isVersioned && hasRetention(this.settings))
      throw new EngineError('mismatch', `stream ${this.name} is versioned, so it cannot have keepMs or keepMaxMs`);
    const next = ({ exists, header: { value } }: Snapshot): Header | undefined => {
      const { keepMs = value.keepMs, keepMaxMs = value.keepMaxMs } = this.settings;
      const isSame = keepMs === value.keepMs && keepMaxMs === value.keepMaxMs;
      return isSame || !exists ? undefined : { ...value, keepMs, keepMaxMs };
    };
    const changes = next(snapshot) !== undefined;
    if (changes) await this.changeHeader(next).then(() => this.load());
    this.#isOpen = true;
    return changes;
  }

  /**
   * Loads the counters, the header and the wanted records. The stream need not exist.
   *
   * @param plans Whether the caller will pass the snapshot to `exchange`.
   */
  async load(wanted: readonly Wanted[] = [], plans: boolean = false): Promise<Snapshot> {
    const known = this.#last?.header;
    const state = await this.request((store) => store.load(this.name, withHeader(wanted, known), plans));
    return this.#snapshotOf(state, known);
  }

  /**
   * Applies `writes` in one round trip. It also stores the snapshot's `numbering`, which gives pending events their
   * positions.
   *
   * If the store supports it, the same round trip reads the events that each write's `thenRead` selects, and loads a
   * new snapshot with the `wanted` records. If the result has no snapshot, the caller can take the partitions' last
   * offsets from the `plannedOffsets` of the snapshot that it has passed.
   */
  async exchange(
    { header, state: { numbering } }: Snapshot,
    writes: StreamExchange['writes'],
    wakes: boolean,
    wanted: readonly Wanted[],
  ): Promise<{ results: readonly StreamWriteResult[]; snapshot?: Snapshot }> {
    if (this.store.exchange !== undefined) {
      const selections = withHeader(wanted, header);
      const exchange = { numbering, headerVersion: header.version, writes, wakes, selections };
      const { results, state } = await this.request((store) => store.exchange!(this.name, exchange));
      return { results, snapshot: this.#snapshotOf(state, header) };
    }
    if (numbering === undefined) return { results: await this.swap(writes, wakes) };
    const ranges = writes.flatMap(({ thenRead }) => thenRead ?? []);
    const [read, applied] = await Promise.all([
      this.request((store) => store.number!(this.name, numbering, ranges)),
      this.swap(writes, wakes),
    ]);
    if (read === undefined) return { results: applied, snapshot: await this.load(wanted) };
    const results = writes.map(({ thenRead }, at) => {
      const events = thenRead === undefined ? [] : read[ranges.indexOf(thenRead)]!;
      return applied[at]! && (events.length === 0 || events);
    });
    return { results };
  }

  #snapshotOf(state: StreamState, known: Versioned<Header> | undefined): Snapshot {
    const snapshot = new Snapshot(this.name, state, known);
    const { header, partitions, isVersioned, keepMs } = snapshot;
    // If the stream or its header is gone, after a deletion or a failover, `open()` must set it up again.
    if (!snapshot.exists || (header.version === 0 && (known?.version ?? 0) !== 0)) this.#isOpen = false;
    this.#last = { header, partitions, isVersioned, keepMs };
    this.#loadedAt = this.context.env.clock.monotonic();
    this.#loadedAtMs = snapshot.state.nowMs;
    void this.partitions;
    return snapshot;
  }

  /** Numbers one page of committed events. Returns whether more are left. */
  async sequence(): Promise<boolean> {
    return this.store.sequence !== undefined && this.request((store) => store.sequence!(this.name));
  }

  /**
   * Like `load`, but every event that was committed before the call has its position. Concurrent calls share requests.
   */
  loadLatest(): Promise<Snapshot> {
    const send = async (calls: readonly undefined[]): Promise<Snapshot[]> => {
      let snapshot = await this.load();
      if (snapshot.state.hasUnsequenced) {
        while (await this.sequence()) this.context.shutdown.closed.throwIfAborted();
        snapshot = await this.load();
      }
      return calls.map(() => snapshot);
    };
    this.#latest ??= new Batcher({ send, concurrentMax: 1, defer: nextMicrotask });
    return this.#latest.add(undefined);
  }

  /**
   * Like `loadLatest`, but falls back to `load` if numbering is refused, as it is for a read-only database user. The
   * snapshot then has only the events that other processes have numbered.
   */
  inspect(): Promise<Snapshot> {
    return this.loadLatest().catch((error) => (isOutage(error) ? Promise.reject(error) : this.load()));
  }

  /** Returns the events of the ranges, up to about 1 MiB. */
  async read(
    ranges: readonly StreamRange[],
    sizeMax: number = STREAM_READ_MAX_BYTES,
  ): Promise<readonly StoredStreamEvent[]> {
    return ranges.length === 0 ? [] : this.request((store) => store.read(this.name, ranges, sizeMax));
  }

  /**
   * Returns the first event after each of the `places`, without its body. A place is an offset in a partition, or a
   * position in the stream if it has no `partition`.
   */
  async peek(places: readonly Omit<StreamRange, 'limit'>[]): Promise<(StoredStreamEvent | undefined)[]> {
    const distinct = [...new Map(places.map((place) => [`${place.partition} ${place.after}`, place])).values()];
    const found = new Map<string, StoredStreamEvent>();
    for (let from = 0; from < distinct.length; from += STREAM_PAGE_MAX) {
      const ranges = distinct
        .slice(from, from + STREAM_PAGE_MAX)
        .map(({ partition, after }) => ({ partition, after, limit: 1 }));
      for (const event of await this.read(ranges, 0))
        found.set(`${undefined} ${event.position - 1}`, event).set(`${event.partition} ${event.offset - 1}`, event);
    }
    return places.map(({ partition, after }) => found.get(`${partition} ${after}`));
  }

  async swap(writes: readonly StreamWrite[], wakes: boolean = false): ReturnType<StreamStore['swap']> {
    return writes.length === 0 ? [] : this.request((store) => store.swap(this.name, writes, wakes));
  }

  /**
   * Applies the writes that `plan` returns, and plans again with a new snapshot until none of them conflicts. Returns
   * the number of records that it has changed.
   */
  change(
    wanted: readonly Wanted[],
    plan: (snapshot: Snapshot) => readonly StreamWrite[] | Promise<readonly StreamWrite[]>,
  ): Promise<number> {
    const { env } = this.context;
    const changed = new Set<string>();
    const attempt = async (number: number): Promise<number> => {
      const writes = await plan(await this.load(wanted));
      const applied = await this.swap(writes, true);
      for (const [index, { set, slot }] of writes.entries()) if (applied[index]) changed.add(`${slot} ${set}`);
      if (!applied.includes(false)) return changed.size;
      if (number < CONFLICTS_MAX) throw CONFLICT;
      const message = `stream ${this.name} could not be changed: a consumer may be paused in a transaction, so try again`;
      throw new EngineError('timed-out', message);
    };
    const pauseMs = backoff(env, { baseMs: 2, capMs: 300, jitter: { kind: 'equal' } });
    const delayMs = (conflicts: number): number =>
      conflicts <= CONFLICTS_WITHOUT_PAUSE ? 0 : pauseMs(conflicts - CONFLICTS_WITHOUT_PAUSE);
    return retry(env, attempt, { delayMs, retryIf: (error) => error === CONFLICT });
  }

  /** Replaces the stream's header with the one that `next` returns. If `next` returns undefined, nothing is written. */
  async changeHeader(next: (snapshot: Snapshot) => Header | undefined | Promise<Header | undefined>): Promise<void> {
    await this.change([], async (snapshot) => {
      const header = await next(snapshot);
      return header === undefined ? [] : [writeOf(this.context.env, snapshot.header, header)];
    });
  }
}

export function trimmedError(stream: string, what: string, earliest?: number): EngineError {
  const where = earliest === undefined ? '' : `, at position ${earliest}`;
  const message = `retention has deleted ${what} from stream ${stream}: continue at the earliest event that is kept${where}`;
  return new EngineError('refused', message, { reason: 'trimmed' });
}
