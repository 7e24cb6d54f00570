/**
 * A replica's in-memory data: a CRDT state for each key of each namespace, and a Merkle tree over all of them for
 * anti-entropy.
 *
 * A deleted key is dropped if its writes can be recorded as tombstones (see `tombstones.ts`). Otherwise it stays, with
 * a state that has no value.
 */
import { ByteWriter } from '@quorate/patterns/base';
import { type MerkleTree, sameBytes } from '@quorate/patterns/integrity';
import type { DotContext } from '@quorate/patterns/time';
import { typeMismatchText } from '../api/type-mismatch.ts';
import type { Marks } from '../tombstones/tombstone-page.ts';
import { marksOf, mayBeMarked, Tombstones, writersOf } from '../tombstones/tombstones.ts';
import {
  actorsIn,
  decoded,
  type Entry,
  encodeState,
  fingerprintIn,
  hasStateHeader,
  hasValue,
  nameOf,
  type Packed,
  type RecordName,
  stateIn,
} from './entry.ts';
import { EntryCache } from './entry-cache.ts';
import { isCausal, type KindName, kinds, type States } from './kinds.ts';
import { Namespace } from './namespace.ts';
import { forEachRecord, type PackedBlock } from './packed-block.ts';

/** 4,096 buckets. */
const TREE_LEVELS = 3;
/** About 20 MB of decoded keys. */
const CACHED_MAX = 16_384;
/** Deleted keys are dropped in batches of this size. Some of them are written again before that. */
const EMPTIED_MAX = 1000;
/** A write is logged in packed form only if that is at most twice the size of its delta, plus this much. */
const PACKED_LOG_SLACK_BYTES = 64;

/** Small blocks share a buffer, because allocating one for each would dominate their cost. */
const exported: ByteWriter = new ByteWriter();

/** The namespace of tombstone pages. */
export const GONE = 'quorate/gone';
/** The namespace of presence entries, which last only as long as the process that made them. */
export const PRESENCE = 'quorate/presence';
/** The namespace that records the replicas of each partition. */
export const PLACEMENTS = 'quorate/placements';
/** The namespace that records which processes store partitions. */
export const KEEPERS = 'quorate/keepers';
/** The namespace that records the type of each partitioned store. */
export const TYPES = 'quorate/types';

/** An encoded delta or complete state of one key. Both are merged in the same way. */
export interface Change extends RecordName {
  readonly kind: KindName;
  readonly state: Uint8Array;
}

/** A unit of data that is sent to a peer or written to the disk. */
export type Update = Change | PackedBlock;

export const isBlock = (update: Update): update is PackedBlock => 'records' in update;

export interface Merged<S> {
  readonly before: S;
  readonly change: S;
  readonly merged: S;
  /** The encoding of `change`, if the caller already has it. */
  readonly bytes?: Uint8Array | undefined;
}

/** Receives a key, its previous state, and the change that was merged into it. */
export type ChangeListener<K extends KindName = KindName> = (key: string, before: States[K], change: States[K]) => void;

/**
 * Receives a new key of a bulk copy in packed form, and returns whether its listener needs nothing more. The key is not
 * decoded, and no listener is called, if this holds for all listeners.
 */
export type PackedShortcut = (packed: Packed) => boolean;

interface Subscription {
  readonly listener: ChangeListener;
  readonly shortcut: PackedShortcut | undefined;
}

export interface RecordsOptions {
  /** The depth of the Merkle tree, which has 16^levels buckets. */
  readonly levels?: number;
  /** The maximum number of small keys that stay decoded. */
  readonly cachedMax?: number;
}

export class Records {
  readonly #namespaces: Map<string, Namespace> = new Map();
  readonly #cache: EntryCache;
  /** By namespace. The arrays are replaced, never modified, because one may be in the middle of a notification. */
  readonly #listeners: Map<string, readonly Subscription[]> = new Map();
  readonly #emptied: RecordName[] = [];
  /** Keys and tombstone pages that a peer has shown to be out of date, by {@link nameOf}. */
  readonly #corrections: Map<string, Omit<Change, 'state'>> = new Map();
  readonly gone: Tombstones = new Tombstones((page) => this.#tombstonePage(page));
  /**
   * The write-ahead hook, called for every effective change before any listener. A block holds the key's new state, is
   * valid only during the call, and must be replayed with {@link restore}. `isBulk` marks new keys from a bulk copy.
   */
  keep: ((update: Update, isBulk?: boolean) => void) | undefined;
  /** Called when a key gains an actor. It must not modify any data. */
  onWriter: ((entry: Entry) => void) | undefined;

  constructor({ levels = TREE_LEVELS, cachedMax = CACHED_MAX }: RecordsOptions = {}) {
    this.#cache = new EntryCache(this.#namespaces, levels, cachedMax);
  }

  /** Returns a namespace, creating it if necessary. Throws `TypeError` if it exists with another kind. */
  namespace<K extends KindName>(name: string, kind: K): Namespace<K> {
    const found = this.#namespaces.get(name);
    if (found === undefined) {
      const created = new Namespace(name, kind, this.buckets);
      this.#namespaces.set(name, created as unknown as Namespace);
      return created;
    }
    if (found.kind !== kind) throw new TypeError(typeMismatchText(name, found.kind, kind));
    return found as unknown as Namespace<K>;
  }

  /** Returns undefined if there is no such namespace. */
  kindOf(namespace: string): KindName | undefined {
    return this.#namespaces.get(namespace)?.kind;
  }

  get namespaces(): Iterable<Namespace> {
    return this.#namespaces.values();
  }

  state<K extends KindName>(namespace: Namespace<K>, key: string): States[K] {
    return this.#cache.get(namespace, key)?.state ?? (kinds[namespace.kind].crdt.empty as States[K]);
  }

  /** Merges a change that was derived from the key's local state. Returns whether the state changed. */
  merge<K extends KindName>(namespace: Namespace<K>, key: string, change: States[K], bytes?: Uint8Array): boolean {
    const before = this.state(namespace, key);
    const merged = kinds[namespace.kind].crdt.merge(before as never, change as never) as States[K];
    return this.replace(namespace, key, { before, change, merged, bytes });
  }

  /** Like {@link merge}, for a caller that has already computed the result. */
  replace<K extends KindName>(
    namespace: Namespace<K>,
    key: string,
    { before, change, merged, bytes }: Merged<States[K]>,
  ): boolean {
    if (merged === before) return false;
    const { name, kind } = namespace;
    const { isNothing } = kinds[kind];
    const found = this.#cache.get(namespace, key);
    // Since reading `before`, the caller may have written the key again or caused its eviction.
    if (found !== undefined && found.state !== before) return this.merge(namespace, key, change, bytes);
    const entry = found ?? this.#cache.add(namespace, key);
    entry.state = merged;
    namespace.held += Number(isNothing(before as never)) - Number(isNothing(merged as never));
    const record = this.#cache.written(entry);
    if (this.keep !== undefined) {
      const state = bytes ?? encodeState({ kind, state: change });
      // The packed form is much faster to replay, but would inflate the log for a small change to a large key.
      if (record !== undefined && record.length <= 2 * state.length + key.length + PACKED_LOG_SLACK_BYTES)
        this.keep({ namespace: name, kind, count: 1, records: record });
      else this.keep({ namespace: name, kind, key, state });
    }
    if (writersOf(entry).length > writersOf({ kind, state: before }).length) this.onWriter?.(entry);
    this.#notify(name, key, before, change);
    if (isNothing(merged as never) && this.#emptied.push({ namespace: name, key }) > EMPTIED_MAX) this.#dropEmptied();
    return true;
  }

  /**
   * Merges data from another replica, and returns whether any of it was new. Throws `TypeError` if it is invalid or its
   * store has another type here.
   */
  receive(update: Update): boolean {
    const namespace = this.namespace(update.namespace, update.kind);
    return isBlock(update)
      ? this.#receiveBlock(namespace, update)
      : this.#receiveState(namespace, update.key, update.state);
  }

  /**
   * Replays this replica's own snapshot or log. Packed states replace what is there, so the updates must be complete
   * and in their original order. Otherwise use {@link receive}.
   */
  restore(update: Update): void {
    if (!isBlock(update)) return void this.receive(update);
    const namespace = this.namespace(update.namespace, update.kind);
    forEachRecord(update, (key, packed, record) => {
      if (isInstallable(update.kind, packed)) this.#cache.put(namespace, key, packed, record, update);
      else this.#receiveState(namespace, key, stateIn(packed));
    });
  }

  /** Like {@link receive}, for a change that is already decoded. */
  take<K extends KindName>(namespace: Namespace<K>, key: string, change: States[K], bytes?: Uint8Array): boolean {
    const { name, kind } = namespace;
    if (!this.mayBeGone(kind)) return this.merge(namespace, key, change, bytes);
    const before = this.state(namespace, key);
    const { lacked, ...outcome } = this.gone.merge(kind, before, change);
    // Read the state again, because reading tombstone pages may have evicted the key.
    const isNew =
      outcome.merged !== before &&
      this.replace(namespace, key, { before: this.state(namespace, key), ...outcome, bytes });
    for (const page of lacked) this.#addCorrection({ namespace: GONE, key: page }, 'marks');
    if (lacked.length > 0) this.#addCorrection({ namespace: name, key }, kind);
    return isNew;
  }

  /** Replaces the superseded writes of these keys with tombstones. `spent` may have been computed long ago. */
  retire(keys: readonly (RecordName & { readonly spent: DotContext })[]): void {
    this.#addTombstones(keys.map(({ spent }) => spent));
    for (const { namespace: name, key } of keys) {
      const namespace = this.#namespaces.get(name)!;
      this.take(namespace, key, kinds[namespace.kind].crdt.empty);
    }
  }

  /** Whether there are tombstones that could apply to keys of this kind. */
  mayBeGone(kind: KindName): boolean {
    return isCausal(kind) && this.#namespaces.has(GONE);
  }

  /** Returns and clears what to send to peers that sent deleted writes: the tombstones, then the keys' states. */
  takeCorrections(): Change[] {
    if (this.#corrections.size === 0) return [];
    const corrections = [...this.#corrections.values()];
    this.#corrections.clear();
    return corrections.map(({ namespace, kind, key }) => {
      const state = encodeState({ kind, state: this.state(this.namespace(namespace, kind), key) });
      return { namespace, kind, key, state };
    });
  }

  /** Calls `listener` for each local or remote change in a namespace. It must accept the namespace's kind. */
  onChange(namespace: string, listener: ChangeListener, shortcut?: PackedShortcut): Disposable {
    const others = (): Subscription[] =>
      (this.#listeners.get(namespace) ?? []).filter((each) => each.listener !== listener);
    this.#listeners.set(namespace, [...others(), { listener, shortcut }]);
    return { [Symbol.dispose]: () => void this.#listeners.set(namespace, others()) };
  }

  /** The Merkle tree. Reading this property brings it and all fingerprints up to date. */
  get tree(): MerkleTree {
    this.#dropEmptied();
    this.measure();
    return this.#cache.tree;
  }

  /** Brings {@link bytes} and {@link withSiblings} up to date. */
  measure(): void {
    this.#cache.refreshAll();
  }

  /** The number of keys that {@link tree} would have to encode and hash now. */
  get dirtyCount(): number {
    return this.#cache.dirtyCount;
  }

  /** Does most of the work of {@link tree} ahead of time, one slice per step. */
  slicesOfTree(): Generator<void> {
    return this.#cache.refreshInSlices();
  }

  /** The total size of the encoded states, as of the last update of the tree. */
  get bytes(): number {
    return this.#cache.bytes;
  }

  /** The number of registers with concurrent values, as of the last update of the tree. */
  get withSiblings(): number {
    return this.#cache.withSiblings;
  }

  get buckets(): number {
    return this.#cache.tree.buckets;
  }

  /** Returns the first bucket at or after `from` that may contain keys, or {@link buckets} if there is none. */
  usedFrom(from: number): number {
    const { buckets } = this;
    for (let bucket = from; bucket < buckets; bucket++)
      for (const namespace of this.#namespaces.values()) if (namespace.mayHaveIn(bucket)) return bucket;
    return buckets;
  }

  /** Yields the entries in a bucket of the tree. */
  *bucket(bucket: number): Generator<Entry> {
    for (const namespace of this.#namespaces.values()) yield* namespace.in(bucket);
  }

  /** Returns the contents of a bucket for a bulk copy: blocks where possible, and changes for the other keys. */
  exportBucket(bucket: number, includes: (namespace: string) => boolean = () => true): Update[] {
    return [...this.#namespaces.values()].flatMap((namespace): Update[] => {
      if (!namespace.mayHaveIn(bucket) || !includes(namespace.name)) return [];
      const block = namespace.blockOf(bucket);
      // A small store is entirely cached, and should be cached at its destination too.
      if (block === undefined) return namespace.cachedIn(bucket).map(changeOf);
      return [block, ...this.#exportCached(namespace, bucket)];
    });
  }

  /** Returns the number of keys in a bucket. */
  countIn(bucket: number): number {
    let count = 0;
    for (const namespace of this.#namespaces.values()) count += namespace.countIn(bucket);
    return count;
  }

  find({ namespace, key }: RecordName): Entry | undefined {
    return this.#namespaces.get(namespace)?.find(key);
  }

  #exportCached(namespace: Namespace, bucket: number): Update[] {
    const changes: Change[] = [];
    let count = 0;
    for (const entry of namespace.cachedIn(bucket)) {
      const record = this.#cache.recordOf(entry);
      if (record === undefined) changes.push(changeOf(entry));
      else {
        exported.raw(record);
        count += 1;
      }
    }
    if (count === 0) return changes;
    return [{ namespace: namespace.name, kind: namespace.kind, count, records: exported.take() }, ...changes];
  }

  #receiveState(namespace: Namespace, key: string, state: Uint8Array): boolean {
    return this.take(namespace, key, decoded(namespace.kind, state), state);
  }

  /** A key that is unknown here and has no tombstone needs no merge, so its bytes are stored as they are. */
  #receiveBlock(namespace: Namespace, block: PackedBlock): boolean {
    const { name, kind } = namespace;
    const listeners = this.#listeners.get(name) ?? [];
    let isNew = false;
    // Consecutive stored records are logged as one block. The pending ones are `count` records from `start` to `end`.
    let [start, end, count] = [0, 0, 0];
    const logPending = (): void => {
      if (count > 0) this.keep?.({ namespace: name, kind, count, records: block.records.subarray(start, end) }, true);
      [start, count] = [end, 0];
    };
    const receive = (key: string, packed: Packed, record: Uint8Array): void => {
      const local = namespace.packed(namespace.hashOf(key), key);
      const exists = local !== undefined || namespace.cached.has(key);
      if (exists || !isInstallable(kind, packed) || this.#hasTombstones(kind, packed)) {
        logPending();
        start = end += record.length;
        if (local !== undefined && sameBytes(fingerprintIn(local), fingerprintIn(packed))) return;
        if (this.#receiveState(namespace, key, stateIn(packed))) isNew = true;
        return;
      }
      const needsDecoding = listeners.some(({ shortcut }) => shortcut?.(packed) !== true);
      const entry = needsDecoding ? namespace.decode(key, packed) : undefined;
      this.#cache.put(namespace, key, packed, record, block, entry);
      isNew = true;
      end += record.length;
      count += 1;
      if (entry === undefined) return;
      logPending();
      this.#notify(name, key, kinds[kind].crdt.empty, entry.state);
    };
    try {
      forEachRecord(block, receive);
    } finally {
      logPending();
    }
    return isNew;
  }

  #hasTombstones(kind: KindName, packed: Packed): boolean {
    return this.mayBeGone(kind) && this.gone.of(actorsIn(kind, stateIn(packed))).actors.length > 0;
  }

  #notify(namespace: string, key: string, before: States[KindName], change: States[KindName]): void {
    for (const { listener } of this.#listeners.get(namespace) ?? []) listener(key, before, change);
  }

  #addCorrection(name: RecordName, kind: KindName): void {
    this.#corrections.set(nameOf(name), { ...name, kind });
  }

  #tombstonePage(page: string): Marks {
    const pages = this.#namespaces.get(GONE) as Namespace<'marks'> | undefined;
    return pages === undefined ? [] : this.state(pages, page);
  }

  /** Works on many keys at once, because most of their tombstones are on the same few pages. */
  #dropEmptied(): void {
    const contexts: DotContext[] = [];
    for (const { namespace: name, key } of this.#emptied.splice(0)) {
      const namespace = this.#namespaces.get(name)!;
      const entry = isCausal(namespace.kind) ? this.#cache.get(namespace, key) : undefined;
      if (entry === undefined || entry.isHeld) continue;
      const { context } = entry.state as States['set'];
      if (!mayBeMarked(context)) continue;
      contexts.push(context);
      this.#cache.drop(entry);
    }
    this.#addTombstones(contexts);
  }

  #addTombstones(contexts: readonly DotContext[]): void {
    for (const [page, marks] of marksOf(contexts)) this.merge(this.namespace(GONE, 'marks'), page, marks);
  }
}

/** Keys without a value take the slow path, which drops them if it can. So do states in an unknown format. */
const isInstallable = (kind: KindName, packed: Packed): boolean => hasValue(packed[0]!) && hasStateHeader(kind, packed);

/** Returns a key's complete state as a change. */
export function changeOf({ namespace, kind, key, encoded }: Entry): Change {
  return { namespace, kind, key, state: encoded };
}
