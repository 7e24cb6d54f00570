/**
 * Event streams in a Quorate cluster. `layout.ts` has the stored format.
 *
 * The cluster has no clock that a client can read, so times are those of the callers. A wrong clock can end a claim
 * early. It cannot break the fence.
 */

import { LruMap } from '@quorate/patterns/resilience';
import {
  STREAM_HEADER,
  STREAM_PAGE_MAX,
  STREAM_READ_MAX_BYTES,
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
import { backoff, retry } from '../../../runtime/async/retry.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { isOutage } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';
import { emptyTail, fitting, indexesIn } from '../../support/stream-log.ts';
import type { Compare, QuorateClient } from '../client.ts';
import { change, Directory, inRequests, type Page, type ScanOptions } from '../queues/directory.ts';
import { type Kind, kindOf, tryAppend } from './appends.ts';
import {
  bodyKey,
  type Entry,
  getMany,
  keyPrefix,
  LAYOUT,
  numberKey,
  type StoredTail,
  setPrefix,
  versionKey,
} from './layout.ts';
import { StreamNames } from './names.ts';
import { apply, type ClusterPlan, OLDEST_PENDING, planOf } from './numbering.ts';
import { entriesOf, SCAN_MAX, trimming } from './runs.ts';

const CONFLICTS_MAX = 30;
/** The cluster sorts all pending keys for each page, so a producer looks for a backlog after this many appends. */
const UNNUMBERED_MAX = 32;
/** A set with up to this many records is read whole. */
const SMALL_SET = 33;
const HEADER_KEY = `${setPrefix(STREAM_HEADER)}0`;

type Scan = readonly [prefix: string, options: ScanOptions];
const TAIL: Scan = ['tail', { limit: 1 }];

const versionIn = (record: { readonly value: string } | undefined): number => Number.parseInt(record?.value ?? '0', 10);

export class QuorateStreams implements StreamStore {
  readonly #env: EngineEnv;
  readonly #client: QuorateClient;
  readonly #root: string;
  readonly #reminders: Directory;
  readonly #names: StreamNames;
  readonly #appendCounts = new LruMap<number>(1000);
  /** As of the latest load. They only decide how records are read. */
  readonly #partitionCounts = new LruMap<number>(1000);
  /** Of the streams that were unversioned at their latest append. Each write checks that it still holds. */
  readonly #plainKinds = new LruMap<Kind>(1000);

  constructor(env: EngineEnv, client: QuorateClient, prefix: string) {
    this.#env = env;
    this.#client = client;
    this.#root = `${prefix}/stream/${LAYOUT}/`;
    this.#reminders = new Directory(client, `${prefix}/stream/due/`);
    this.#names = new StreamNames(client, prefix);
  }

  #directory(stream: string): Directory {
    return new Directory(this.#client, `${this.#root}${encodeURIComponent(stream)}/`);
  }

  async create(stream: string, partitions: number): Promise<void> {
    const directory = this.#directory(stream);
    const tail: StoredTail = { ...emptyTail(partitions), hasKeys: true };
    // While there are no streams, this is quick.
    await this.#names.complete();
    const writes = [directory.put('tail', taggedJson(tail)), this.#names.add(stream)];
    await directory.commit([directory.isAt('tail', 0)], [], writes);
  }

  async append(stream: string, append: StreamAppend): Promise<StreamRefusal | undefined> {
    const directory = this.#directory(stream);
    let conflict: EngineError | undefined;
    const attempt = async (): Promise<StreamRefusal | undefined> => {
      const known = append.isVersioned === false && conflict === undefined ? this.#plainKinds.get(stream) : undefined;
      const kind = known ?? (await kindOf(directory));
      if (kind.isVersioned === false && kind.revision > 0) this.#plainKinds.set(stream, kind);
      else this.#plainKinds.delete(stream);
      const result = await tryAppend(directory, append, kind, this.#names.add(stream), this.#env.clock.wall());
      if (result !== 'conflict') return result;
      const message = `Quorate: too many processes are appending to the same keys of stream ${stream}`;
      conflict ??= new EngineError('unavailable', message, { reason: 'overloaded', outcome: 'not-applied' });
      throw conflict;
    };
    const refusal = await retry(this.#env, attempt, {
      delayMs: backoff(this.#env, { baseMs: 2, capMs: 100, jitter: { kind: 'equal' } }),
      retryIf: (error, count) => error === conflict && count < CONFLICTS_MAX,
    });
    const count = (this.#appendCounts.get(stream) ?? 0) + Math.ceil(append.events.length / 100);
    this.#appendCounts.set(stream, count < UNNUMBERED_MAX ? count : 0);
    // The events are stored, and any later call can number them.
    if (count >= UNNUMBERED_MAX) await this.#numberBacklog(stream).catch(() => {});
    return refusal;
  }

  /** It leaves a few pending keys to the consumers, because competing with them would waste the work of one side. */
  async #numberBacklog(stream: string): Promise<void> {
    if ((await this.#directory(stream).scan('new/', { limit: 0 })).count < UNNUMBERED_MAX) return;
    // The bound keeps one producer from working for all others indefinitely.
    for (let pages = 0; pages < 8 && (await this.sequence(stream)); pages++);
  }

  async sequence(stream: string): Promise<boolean> {
    const directory = this.#directory(stream);
    const [tail, pending] = await scanTogether(directory, [TAIL, ['new/', OLDEST_PENDING]]);
    const plan = planOf(directory, tail!, pending!);
    return plan !== undefined && (!(await apply(directory, plan)) || plan.hasMore);
  }

  async number(
    stream: string,
    numbering: StreamNumbering,
    ranges: readonly StreamRange[],
  ): Promise<StoredStreamEvent[][] | undefined> {
    const [directory, plan] = [this.#directory(stream), numbering as ClusterPlan];
    const read = (indexes: readonly number[]): Promise<StoredStreamEvent[]> => {
      const entries = indexes.map((at) => plan.entries[at]!);
      return withBodies(directory, entries, STREAM_READ_MAX_BYTES);
    };
    const [isApplied, ...events] = await Promise.all([apply(directory, plan), ...indexesIn(plan, ranges).map(read)]);
    return isApplied ? events : undefined;
  }

  async load(stream: string, selections: readonly StreamSelection[], plans: boolean = false): Promise<StreamState> {
    const directory = this.#directory(stream);
    const singleReadsMax = (this.#partitionCounts.get(stream) ?? SMALL_SET) < SMALL_SET ? 1 : SMALL_SET;
    const wanted = selections.flatMap(({ set, slots }) => {
      const isWhole = slots === undefined || slots.length > singleReadsMax;
      const bounds = isWhole ? [{}] : slots.map((slot) => ({ from: String(slot), to: `${slot}\0` }));
      return bounds.map((each) => ({ set, options: { limit: STREAM_PAGE_MAX, ...each } }));
    });
    const [tail, pending, kind, ...pages] = await scanTogether(directory, [
      TAIL,
      ['new/', plans ? OLDEST_PENDING : { limit: 0 }],
      ['kind', { limit: 1 }],
      ...wanted.map(({ set, options }): Scan => [setPrefix(set), options]),
    ]);
    const [stored] = tail!.entries;
    const { head, offsets, hasKeys }: StoredTail = stored
      ? parseTagged(stored.value)
      : { ...emptyTail(0), hasKeys: true };
    this.#partitionCounts.set(stream, offsets.length);
    // A user that may only read leaves that to others.
    if (!hasKeys) await this.#indexKeys(stream).catch((error) => isOutage(error) && Promise.reject(error));
    const records = wanted.flatMap(({ set }, at) =>
      pages[at]!.entries.map(({ key, value }) => ({
        set,
        slot: Number(key.slice(setPrefix(set).length)),
        version: versionIn({ value }),
        value: value.slice(value.indexOf(' ') + 1),
      })),
    );
    return {
      nowMs: Math.floor(this.#env.clock.wall()),
      head,
      offsets,
      isVersioned: kind!.entries[0]?.value === 'versioned',
      hasUnsequenced: pending!.count > 0,
      numbering: stored && planOf(directory, tail!, pending!),
      records,
    };
  }

  /** Indexes the events of an earlier release by key. It can be repeated, and continues where it was interrupted. */
  async #indexKeys(stream: string): Promise<void> {
    const directory = this.#directory(stream);
    for (;;) {
      const stored = await directory.get('tail');
      if (stored === undefined || (parseTagged(stored.value) as StoredTail).hasKeys) return;
      const from = (await directory.get('indexed'))?.value;
      const { entries } = await directory.scan('log/', { limit: SCAN_MAX, from });
      const changes = entries.map(({ key, value }) => {
        // The later events of a run were indexed when they were numbered.
        const entry: Entry = JSON.parse(value.split('\n', 1)[0]!);
        return change([directory.exists(key)], [directory.put(keyPrefix(entry.key) + numberKey(entry.position), '')]);
      });
      const isLast = entries.length < SCAN_MAX;
      if (isLast) await this.remind(stream, 0);
      const progress = isLast
        ? [
            directory.delete('indexed'),
            directory.put('tail', taggedJson({ ...parseTagged(stored.value), hasKeys: true })),
          ]
        : [directory.put('indexed', entries.at(-1)!.key.slice('log/'.length))];
      await directory.commit([directory.isAt('tail', stored.revision)], changes, progress);
    }
  }

  async read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]> {
    const directory = this.#directory(stream);
    return withBodies(directory, await entriesOf(directory, ranges), sizeMax);
  }

  async find(stream: string, { key, beyond, isReversed, limit }: StreamKeySearch): Promise<readonly number[]> {
    await this.#indexKeys(stream);
    const bounds = isReversed ? { to: numberKey(beyond) } : { from: numberKey(beyond + 1) };
    const { entries } = await this.#directory(stream).scan(keyPrefix(key), { limit, isReversed, ...bounds });
    return entries.map((entry) => Number.parseInt(entry.key.slice(keyPrefix(key).length), 16));
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const directory = this.#directory(stream);
    const changes = writes.map(({ set, slot, expected, version, value }) => {
      const key = setPrefix(set) + slot;
      // A space follows the version, and the exclamation mark follows the space.
      const conditions =
        expected === 0 ? [directory.isAt(key, 0)] : directory.isBetween(key, `${expected}`, `${expected}!`);
      return change(conditions, [
        value === undefined ? directory.delete(key) : directory.put(key, `${version} ${value}`),
      ]);
    });
    const applied: boolean[] = [];
    for (const request of inRequests(changes))
      for (const { succeeded } of (await directory.commit([], request, wakes ? [directory.put('wake', '')] : []))!
        .replies)
        applied.push(succeeded === true);
    return applied;
  }

  /** Returns the condition that the header is unchanged, if it has this version. */
  async #guard(directory: Directory, headerVersion: number): Promise<Compare | undefined> {
    const header = await directory.get(HEADER_KEY);
    return versionIn(header) === headerVersion ? directory.isAt(HEADER_KEY, header?.revision ?? 0) : undefined;
  }

  /** The keys of a page fit into one request, unless the names are very long. */
  async trim(stream: string, through: number, headerVersion: number): Promise<void> {
    const directory = this.#directory(stream);
    const guard = await this.#guard(directory, headerVersion);
    if (guard === undefined) return;
    const after = Math.max(0, through - STREAM_PAGE_MAX);
    const { entries, changes } = await trimming(directory, { after, limit: through - after });
    const last = [
      ...new Map(entries.flatMap(({ key, version }) => (version ? [[versionKey(key), version] as const] : []))),
    ];
    const versions = await getMany(
      directory,
      last.map(([key]) => key),
    );
    const resets = last.flatMap(([key, version], at) =>
      versionIn(versions[at]) === version
        ? change([directory.isAt(key, versions[at]!.revision)], [directory.delete(key)])
        : [],
    );
    for (const request of inRequests([...resets, ...changes])) if (!(await directory.commit([guard], request))) return;
  }

  async remove(stream: string, head: number, headerVersion: number): Promise<boolean> {
    const directory = this.#directory(stream);
    const guard = await this.#guard(directory, headerVersion);
    // Every append writes this key, and the `kind` of its events must stay.
    const wake = await directory.get('wake');
    const tail = await directory.get('tail');
    if (guard === undefined || tail === undefined || (parseTagged(tail.value) as StoredTail).head !== head)
      return false;
    if ((await directory.scan('new/', { limit: 0 })).count > 0) return false;
    const conditions = [guard, directory.isAt('tail', tail.revision), directory.isAt('wake', wake?.revision ?? 0)];
    const deletions = ['tail', 'kind', 'guard', 'wake', 'indexed', HEADER_KEY].map((key) => directory.delete(key));
    return (await directory.commit(conditions, [], [...deletions, this.#names.delete(stream)])) !== undefined;
  }

  names(): Promise<readonly string[]> {
    return this.#names.list();
  }

  async remind(stream: string, atMs: number): Promise<void> {
    await this.#reminders.commit([], [], [this.#reminders.put(`${numberKey(atMs)}/${stream}`, '')]);
  }

  async forget(stream: string, atMs: number): Promise<void> {
    await this.#reminders.commit([], [], [this.#reminders.delete(`${numberKey(atMs)}/${stream}`)]);
  }

  async reminders(): Promise<{ nowMs: number; earliest: StreamReminder[] }> {
    const { entries } = await this.#reminders.scan('', { limit: STREAM_REMINDERS_MAX });
    const earliest = entries.map(({ key }) => ({
      stream: key.slice(key.indexOf('/') + 1),
      atMs: Number.parseInt(key, 16),
    }));
    return { nowMs: Math.floor(this.#env.clock.wall()), earliest };
  }

  async *wakeups(stream: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const directory = this.#directory(stream);
    const { revision } = await directory.scan('wake', { limit: 0 });
    // The key may have been written before this revision.
    yield;
    yield* directory.changes('wake', revision, signal);
  }
}

/** Scans at one revision. Concurrent reads are usually answered at the same one, and then take one round trip. */
async function scanTogether(directory: Directory, scans: readonly Scan[]): Promise<Page[]> {
  const pages = await Promise.all(scans.map((scan) => directory.scan(...scan)));
  const revision = Math.max(...pages.map((page) => page.revision));
  return Promise.all(
    scans.map(([prefix, options], at) =>
      pages[at]!.revision === revision ? pages[at]! : directory.scan(prefix, { ...options, revision }),
    ),
  );
}

/** Returns the first entries that fit into `sizeMax` as events. */
async function withBodies(directory: Directory, all: readonly Entry[], sizeMax: number): Promise<StoredStreamEvent[]> {
  const entries = fitting(all, sizeMax, ({ size }) => size);
  const large = sizeMax === 0 ? [] : entries.filter(({ body }) => body === undefined);
  const found = await getMany(directory, large.map(bodyKey));
  const bodies = new Map(large.map((entry, at) => [entry, found[at]?.value]));
  return entries.flatMap((entry) => {
    const { id, key, headers, position, partition, offset, timeMs, version = 0 } = entry;
    const body = sizeMax === 0 ? '' : (entry.body ?? bodies.get(entry));
    // It has been trimmed between the two reads.
    return body === undefined ? [] : [{ id, key, headers, body, position, partition, offset, timeMs, version }];
  });
}
