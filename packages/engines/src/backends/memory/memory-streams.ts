import type { Clock } from '@quorate/env';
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
import { Notifier } from '../../runtime/async/notifier.ts';
import { emptyTail, fitting, numbered, type Tail } from '../support/stream-log.ts';

interface Log {
  tail: Tail;
  readonly byPosition: Map<number, StoredStreamEvent>;
  readonly byOffset: readonly Map<number, StoredStreamEvent>[];
  readonly appendIds: Set<string>;
  /** The same ids, by the position of their first event. */
  readonly appendAt: Map<number, string>;
  /** By slot and set. */
  readonly records: Map<string, StreamRecord>;
}

/** Event streams within one process. */
export class MemoryStreams implements StreamStore {
  readonly #clock: Clock;
  readonly #logs = new Map<string, Log>();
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
      byPosition: new Map(),
      byOffset: Array.from({ length: partitions }, () => new Map()),
      appendIds: new Set(),
      appendAt: new Map(),
      records: new Map(),
    };
    this.#logs.set(stream, log);
    return log;
  }

  async append(stream: string, { id, partitions, events }: StreamAppend): Promise<void> {
    const log = this.#open(stream, partitions);
    if (id !== undefined) {
      if (log.appendIds.has(id)) return;
      log.appendIds.add(id);
      log.appendAt.set(log.tail.head + 1, id);
    }
    const now = this.#clock.wall();
    const { places, tail } = numbered(log.tail, events, () => now);
    for (const [index, { hash: _, ...fields }] of events.entries()) {
      const event = { ...fields, ...places[index]! };
      log.byPosition.set(event.position, event);
      log.byOffset[event.partition]!.set(event.offset, event);
    }
    log.tail = tail;
    this.#notifier.notify(stream);
  }

  async load(stream: string, sets: readonly string[]): Promise<StreamState | undefined> {
    const log = this.#logs.get(stream);
    if (log === undefined) return undefined;
    const { head, offsets } = log.tail;
    const records = [...log.records.values()].filter(({ set }) => sets.includes(set));
    return { nowMs: Math.floor(this.#clock.wall()), head, offsets, hasUnsequenced: false, records };
  }

  async read(stream: string, range: StreamRange): Promise<readonly StoredStreamEvent[]> {
    const { partition, after, limit, sizeMax } = range;
    const log = this.#logs.get(stream);
    const index = partition === undefined ? log?.byPosition : log?.byOffset[partition];
    const found = Array.from({ length: limit }, (_, at) => index?.get(after + 1 + at)).filter((each) => !!each);
    if (sizeMax === 0) return found.map((event) => ({ ...event, body: '' }));
    return fitting(found, range, ({ body }) => body.length);
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const { records } = this.#logs.get(stream)!;
    if (wakes) this.#notifier.notify(stream);
    return writes.map(({ set, slot, expected, version, value }) => {
      const key = `${slot} ${set}`;
      if ((records.get(key)?.version ?? 0) !== expected) return false;
      if (value === undefined) records.delete(key);
      else records.set(key, { set, slot, version, value });
      return true;
    });
  }

  async trim(stream: string, through: number): Promise<void> {
    const { byPosition, byOffset, appendIds, appendAt } = this.#logs.get(stream)!;
    for (let position = through; position > through - STREAM_PAGE_MAX; position--) {
      const event = byPosition.get(position);
      if (event === undefined) continue;
      byPosition.delete(position);
      byOffset[event.partition]!.delete(event.offset);
      appendIds.delete(appendAt.get(position) ?? '');
      appendAt.delete(position);
    }
  }

  async names(): Promise<readonly string[]> {
    return [...this.#logs.keys()];
  }

  wakeups(stream: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#notifier.listen(stream, signal);
  }
}
