import type { Clock } from '@quorate/env';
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
import { Notifier } from '../../runtime/async/notifier.ts';
import { admit, emptyTail, fitting, numbered, numbersOf, type Stored, type Tail } from '../support/stream-log.ts';

interface Log {
  tail: Tail;
  isVersioned: boolean;
  readonly byPosition: Map<number, StoredStreamEvent>;
  readonly byOffset: readonly Map<number, StoredStreamEvent>[];
  /** The positions of each key, in order. */
  readonly byKey: Map<string, number[]>;
  /** The unique events, by id. */
  readonly byId: Map<string, { readonly position: number; readonly fingerprint: string }>;
  readonly appendIds: Set<string>;
  /** The same ids, by the position of their first event. */
  readonly appendAt: Map<number, string>;
}

/** Returns the number of `sorted` values that are less than `value`. */
function countBelow(sorted: readonly number[], value: number): number {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

const storedIn = (log: Log | undefined): Stored => ({
  isVersioned: log?.tail.head ? log.isVersioned : undefined,
  fingerprintOf: (id) => log?.byId.get(id)?.fingerprint,
  versionOf: (key) => log?.byPosition.get(log.byKey.get(key)?.at(-1) ?? 0)?.version ?? 0,
});

/** Event streams within one process. */
export class MemoryStreams implements StreamStore {
  readonly #clock: Clock;
  readonly #logs = new Map<string, Log>();
  /** By stream and set, and then by slot. */
  readonly #records = new Map<string, Map<number, StreamRecord>>();
  /** The names of streams, by time. */
  readonly #reminders = new Map<number, Set<string>>();
  readonly #notifier = new Notifier();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async create(stream: string, partitions: number): Promise<void> {
    this.#open(stream, partitions);
  }

  #open(stream: string, partitions: number): Log {
    const log = this.#logs.get(stream) ?? {
      tail: emptyTail(partitions),
      isVersioned: false,
      byPosition: new Map(),
      byOffset: Array.from({ length: partitions }, () => new Map()),
      byKey: new Map(),
      byId: new Map(),
      appendIds: new Set(),
      appendAt: new Map(),
    };
    this.#logs.set(stream, log);
    return log;
  }

  async append(stream: string, append: StreamAppend): Promise<StreamRefusal | undefined> {
    const log = this.#open(stream, append.partitions);
    if (log.appendIds.has(append.id)) return undefined;
    const { events, versions, refusal } = admit(append, storedIn(log));
    if (events.length === 0) return refusal;
    if (append.mayRepeat) {
      log.appendIds.add(append.id);
      log.appendAt.set(log.tail.head + 1, append.id);
    }
    const now = this.#clock.wall();
    const { places, tail } = numbered(log.tail, events, () => now);
    for (const [index, { id, isUnique, fingerprint = '', key, headers, body }] of events.entries()) {
      const event = { id, key, headers, body, version: versions?.[index] ?? 0, ...places[index]! };
      log.byPosition.set(event.position, event);
      log.byOffset[event.partition]!.set(event.offset, event);
      if (!log.byKey.get(key)?.push(event.position)) log.byKey.set(key, [event.position]);
      if (isUnique) log.byId.set(id, { position: event.position, fingerprint });
    }
    log.tail = tail;
    log.isVersioned = versions !== undefined;
    this.#notifier.notify(stream);
    return undefined;
  }

  /** Lets a simulated transaction decide on an append before it commits. */
  inspect(stream: string): Stored {
    return storedIn(this.#logs.get(stream));
  }

  async load(stream: string, selections: readonly StreamSelection[]): Promise<StreamState> {
    const log = this.#logs.get(stream);
    const { head, offsets } = log?.tail ?? emptyTail(0);
    const records = selections.flatMap(({ set, slots }) => {
      const all = this.#records.get(`${stream}\0${set}`);
      return slots?.flatMap((slot) => all?.get(slot) ?? []) ?? [...(all?.values() ?? [])];
    });
    const isVersioned = log?.isVersioned ?? false;
    return { nowMs: Math.floor(this.#clock.wall()), head, offsets, isVersioned, hasUnsequenced: false, records };
  }

  async read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]> {
    const log = this.#logs.get(stream);
    const found = ranges.flatMap((range) => {
      const index = range.partition === undefined ? log?.byPosition : log?.byOffset[range.partition];
      return numbersOf(range).flatMap((number) => index?.get(number) ?? []);
    });
    if (sizeMax === 0) return found.map((event) => ({ ...event, body: '' }));
    return fitting(found, sizeMax, ({ body }) => body.length);
  }

  async find(stream: string, { key, beyond, isReversed, limit }: StreamKeySearch): Promise<readonly number[]> {
    const positions = this.#logs.get(stream)?.byKey.get(key) ?? [];
    const at = countBelow(positions, isReversed ? beyond : beyond + 1);
    return isReversed ? positions.slice(Math.max(0, at - limit), at).reverse() : positions.slice(at, at + limit);
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    if (wakes) this.#notifier.notify(stream);
    return writes.map((write) => this.#swap(stream, write));
  }

  #swap(stream: string, { set, slot, expected, version, value }: StreamWrite): boolean {
    const name = `${stream}\0${set}`;
    const records = this.#records.get(name) ?? new Map<number, StreamRecord>();
    if ((records.get(slot)?.version ?? 0) !== expected) return false;
    if (value === undefined) records.delete(slot);
    else records.set(slot, { set, slot, version, value });
    if (records.size === 0) this.#records.delete(name);
    else this.#records.set(name, records);
    return true;
  }

  #guarded(stream: string, headerVersion: number): Log | undefined {
    const header = this.#records.get(`${stream}\0${STREAM_HEADER}`)?.get(0);
    return (header?.version ?? 0) === headerVersion ? this.#logs.get(stream) : undefined;
  }

  async trim(stream: string, through: number, headerVersion: number): Promise<void> {
    const log = this.#guarded(stream, headerVersion);
    if (log === undefined) return;
    const { byPosition, byOffset, byKey, byId, appendIds, appendAt } = log;
    for (let position = through; position > through - STREAM_PAGE_MAX; position--) {
      const event = byPosition.get(position);
      if (event === undefined) continue;
      byPosition.delete(position);
      byOffset[event.partition]!.delete(event.offset);
      const positions = byKey.get(event.key) ?? [];
      positions.splice(0, countBelow(positions, through + 1));
      if (positions.length === 0) byKey.delete(event.key);
      if (byId.get(event.id)?.position === position) byId.delete(event.id);
      appendIds.delete(appendAt.get(position) ?? '');
      appendAt.delete(position);
    }
  }

  async remove(stream: string, head: number, headerVersion: number): Promise<boolean> {
    if (this.#guarded(stream, headerVersion)?.tail.head !== head) return false;
    this.#records.delete(`${stream}\0${STREAM_HEADER}`);
    return this.#logs.delete(stream);
  }

  async names(): Promise<readonly string[]> {
    return [...this.#logs.keys()];
  }

  async remind(stream: string, atMs: number): Promise<void> {
    this.#reminders.getOrInsertComputed(atMs, () => new Set()).add(stream);
  }

  async forget(stream: string, atMs: number): Promise<void> {
    const streams = this.#reminders.get(atMs);
    if (streams?.delete(stream) && streams.size === 0) this.#reminders.delete(atMs);
  }

  async reminders(): Promise<{ nowMs: number; earliest: StreamReminder[] }> {
    const nowMs = Math.floor(this.#clock.wall());
    const earliest: StreamReminder[] = [];
    for (const atMs of [...this.#reminders.keys()].sort((a, b) => a - b))
      for (const stream of this.#reminders.get(atMs)!)
        if (earliest.push({ stream, atMs }) === STREAM_REMINDERS_MAX) return { nowMs, earliest };
    return { nowMs, earliest };
  }

  wakeups(stream: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#notifier.listen(stream, signal);
  }
}
