/**
 * Event streams in a Quorate cluster, under `<prefix>/stream/<format>/<name>/`. Names are percent-encoded.
 *
 * - `tail`: the counters. An append is one request, on the condition that they are unchanged.
 * - `log/<position>` and `part/<partition>/<offset>`: an {@link Entry}.
 * - `body/<partition>/<offset>`: the event's body.
 * - `append/<id>`: exists for as long as the first event of that append.
 * - `record/<set>/<slot>`: `<version> <value>`.
 * - `wake`: written when consumers should look again.
 *
 * The cluster has no clock that a client can read, so times are those of the callers. A wrong clock can end a claim
 * early. It cannot break the fence.
 */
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
import { backoff, retry } from '../../runtime/async/retry.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { hex } from '../queue-model/job.ts';
import { emptyTail, fitting, numbered, type Tail } from '../support/stream-log.ts';
import type { Operation, QuorateClient } from './client.ts';
import { type Change, change, Directory, inRequests } from './queues/directory.ts';

export const FORMAT = 1;
/** Nested lists share a limit of 128 operations, of which the enclosing ones take up to 64. */
const OPERATIONS_PER_CHANGE = 60;
const CONFLICTS_MAX = 30;
/** An entry can have headers of many kilobytes, so a page of them is fetched in parts. */
const SCAN_MAX = 250;

interface Entry extends Omit<StoredStreamEvent, 'body'> {
  readonly size: number;
  readonly appendId?: string | undefined;
}

const numberKey = (number: number): string => hex(number, 14);
const setPrefix = (set: string): string => `record/${encodeURIComponent(set)}/`;

function inChanges(operations: readonly Operation[]): Change[] {
  const count = Math.ceil(operations.length / OPERATIONS_PER_CHANGE);
  return Array.from({ length: count }, (_, at) =>
    change([], operations.slice(at * OPERATIONS_PER_CHANGE, (at + 1) * OPERATIONS_PER_CHANGE)),
  );
}

export class QuorateStreams implements StreamStore {
  readonly #env: EngineEnv;
  readonly #client: QuorateClient;
  readonly #root: string;

  constructor(env: EngineEnv, client: QuorateClient, prefix: string) {
    this.#env = env;
    this.#client = client;
    this.#root = `${prefix}/stream/${FORMAT}/`;
  }

  #directory(stream: string): Directory {
    return new Directory(this.#client, `${this.#root}${encodeURIComponent(stream)}/`);
  }

  async create(stream: string, partitions: number): Promise<void> {
    const directory = this.#directory(stream);
    const tail = directory.put('tail', JSON.stringify(emptyTail(partitions)));
    await directory.commit([directory.isAt('tail', 0)], [], [tail]);
  }

  append(stream: string, append: StreamAppend): Promise<void> {
    const details = { reason: 'overloaded', outcome: 'not-applied' } as const;
    let conflict: EngineError | undefined;
    const attempt = async (): Promise<void> => {
      if (await this.#tryAppend(this.#directory(stream), append)) return;
      conflict ??= new EngineError(
        'unavailable',
        `Quorate: too many processes are appending to stream ${stream}`,
        details,
      );
      throw conflict;
    };
    const delayMs = backoff(this.#env, { baseMs: 2, capMs: 100, jitter: { kind: 'equal' } });
    return retry(this.#env, attempt, {
      delayMs,
      retryIf: (error, count) => error === conflict && count < CONFLICTS_MAX,
    });
  }

  async #tryAppend(directory: Directory, { id: appendId, partitions, events }: StreamAppend): Promise<boolean> {
    // The marker is read second. If an earlier attempt lands after the first read, the condition fails.
    const stored = await directory.get('tail');
    if (appendId !== undefined && (await directory.get(`append/${appendId}`)) !== undefined) return true;
    const now = this.#env.clock.wall();
    const { places, tail } = numbered(stored ? JSON.parse(stored.value) : emptyTail(partitions), events, () => now);
    const writes = events.flatMap(({ id, key, headers, body }, at) => {
      const place = places[at]!;
      const entry: Entry = { id, key, headers, ...place, size: body.length, appendId: at === 0 ? appendId : undefined };
      const [text, inPartition] = [JSON.stringify(entry), `${place.partition}/${numberKey(place.offset)}`];
      return [
        directory.put(`log/${numberKey(place.position)}`, text),
        directory.put(`part/${inPartition}`, text),
        directory.put(`body/${inPartition}`, body),
      ];
    });
    const also = [directory.put('tail', JSON.stringify(tail)), directory.put('wake', '')];
    if (appendId !== undefined) also.push(directory.put(`append/${appendId}`, ''));
    const [request, ...more] = inRequests(inChanges(writes));
    if (more.length > 0) {
      const message = 'Quorate: one append() can store about 1.3 MB, including 600 bytes for each event: split it';
      throw new EngineError('refused', message, { reason: 'too-large' });
    }
    return (await directory.commit([directory.isAt('tail', stored?.revision ?? 0)], request!, also)) !== undefined;
  }

  async load(stream: string, sets: readonly string[]): Promise<StreamState | undefined> {
    const directory = this.#directory(stream);
    const { entries, revision } = await directory.scan('tail', { limit: 1 });
    if (entries.length === 0) return undefined;
    const { head, offsets } = JSON.parse(entries[0]!.value) as Tail;
    const recordsOf = async (set: string): Promise<StreamRecord[]> =>
      (await directory.scan(setPrefix(set), { limit: STREAM_PAGE_MAX, revision })).entries.map(({ key, value }) => ({
        set,
        slot: Number(key.slice(setPrefix(set).length)),
        version: Number.parseInt(value, 10),
        value: value.slice(value.indexOf(' ') + 1),
      }));
    const records = (await Promise.all(sets.map(recordsOf))).flat();
    return { nowMs: Math.floor(this.#env.clock.wall()), head, offsets, hasUnsequenced: false, records };
  }

  async read(stream: string, range: StreamRange): Promise<readonly StoredStreamEvent[]> {
    const directory = this.#directory(stream);
    const entries = fitting(await entriesOf(directory, range), range, ({ size }) => size);
    const bodies = new Map<string, string>();
    const fetchBodies = async (partition: number): Promise<void> => {
      const own = entries.filter((entry) => entry.partition === partition);
      const bounds = { limit: own.length, from: numberKey(own[0]!.offset), to: numberKey(own.at(-1)!.offset + 1) };
      for (const { key, value } of (await directory.scan(`body/${partition}/`, bounds)).entries) bodies.set(key, value);
    };
    if (range.sizeMax > 0) await Promise.all([...new Set(entries.map(({ partition }) => partition))].map(fetchBodies));
    return entries.flatMap(({ size: _, appendId: __, ...event }) => {
      const body = range.sizeMax === 0 ? '' : bodies.get(`body/${event.partition}/${numberKey(event.offset)}`);
      // It has been trimmed between the two reads.
      return body === undefined ? [] : [{ ...event, body }];
    });
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const directory = this.#directory(stream);
    const swapOne = async ({ set, slot, expected, version, value }: StreamWrite): Promise<boolean> => {
      const key = setPrefix(set) + slot;
      const stored = await directory.get(key);
      if (Number.parseInt(stored?.value ?? '0', 10) !== expected) return false;
      const write = value === undefined ? directory.delete(key) : directory.put(key, `${version} ${value}`);
      const operations = wakes ? [write, directory.put('wake', '')] : [write];
      return (await directory.commit([directory.isAt(key, stored?.revision ?? 0)], [], operations)) !== undefined;
    };
    return Promise.all(writes.map(swapOne));
  }

  /** The keys of a page fit into one request, unless the names are very long. The last position then goes last. */
  async trim(stream: string, through: number): Promise<void> {
    const directory = this.#directory(stream);
    const after = Math.max(0, through - STREAM_PAGE_MAX);
    const entries = await entriesOf(directory, { after, limit: through - after, sizeMax: 0 });
    const deletions = entries.flatMap(({ position, partition, offset, appendId }) => [
      ...(appendId === undefined ? [] : [`append/${appendId}`]),
      ...['body', 'part'].map((kind) => `${kind}/${partition}/${numberKey(offset)}`),
      `log/${numberKey(position)}`,
    ]);
    for (const request of inRequests(inChanges(deletions.map((key) => directory.delete(key)))))
      await directory.commit([], request);
  }

  /** Jumps from one name to the next. */
  async names(): Promise<readonly string[]> {
    const root = new Directory(this.#client, this.#root);
    const names: string[] = [];
    for (let from = ''; ; ) {
      const [first] = (await root.scan('', { limit: 1, from })).entries;
      if (first === undefined) return names;
      const name = first.key.slice(0, first.key.indexOf('/'));
      names.push(decodeURIComponent(name));
      // This digit follows the slash.
      from = `${name}0`;
    }
  }

  async *wakeups(stream: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const directory = this.#directory(stream);
    const { revision } = await directory.scan('wake', { limit: 0 });
    // The key may have been written before this revision.
    yield;
    yield* directory.changes('wake', revision, signal);
  }
}

async function entriesOf(directory: Directory, { partition, after, limit }: StreamRange): Promise<Entry[]> {
  const prefix = partition === undefined ? 'log/' : `part/${partition}/`;
  const entries: Entry[] = [];
  for (let from = after; from < after + limit; from += SCAN_MAX) {
    const bounds = { from: numberKey(from + 1), to: numberKey(Math.min(from + SCAN_MAX, after + limit) + 1) };
    for (const { value } of (await directory.scan(prefix, { limit: SCAN_MAX, ...bounds })).entries)
      entries.push(JSON.parse(value));
  }
  return entries;
}
