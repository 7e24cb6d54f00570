/**
 * Decides which keys are decoded and which are packed, and keeps the Merkle tree in step with both.
 *
 * All keys stay decoded until the cache is full. From then on, a key is cached on its second use within a short time,
 * and evicted in FIFO order. Other keys are read and written through a temporary copy. A write to a cached key only
 * marks it dirty, and its fingerprint is computed when the tree is next needed.
 */
import { listOf } from '@quorate/patterns/crdt';
import { MerkleTree, SHA256 } from '@quorate/patterns/integrity';
import { type DecodedEntry, fingerprintIn, fingerprintOf, hasValue, type Packed, pack, STATE_AT } from './entry.ts';
import type { KindName, States } from './kinds.ts';
import type { Namespace } from './namespace.ts';
import type { PackedBlock } from './packed-block.ts';
import { encodeRecord } from './packed-hash-map.ts';

/** The fraction of the cache that is evicted at a time. */
const EVICTED_FRACTION = 1 / 64;
/** A larger state stays decoded, because every use would have to decode all of it. */
const PACKED_BYTES_MAX = 1024;
/** The amount of state that is encoded and hashed in one slice, which takes about 10 ms. */
const SLICE_BYTES = 256 * 1024;
/** The fixed cost of refreshing an entry, expressed as bytes of state. */
const ENTRY_COST_BYTES = 200;

export class EntryCache {
  /** Does not include the changes of dirty entries until {@link refreshAll}. The same holds for the two totals. */
  readonly tree: MerkleTree;
  /** The total size of the encoded states. */
  bytes = 0;
  /** The number of registers with concurrent values. */
  withSiblings = 0;
  readonly #capacity: number;
  readonly #namespaces: ReadonlyMap<string, Namespace>;
  /** Cached entries whose fingerprint is out of date. */
  readonly #dirty: Set<DecodedEntry> = new Set();
  /** The eviction queue, oldest first. */
  readonly #queue: DecodedEntry[] = [];
  /** The hashes of recently used packed keys. Undefined until the cache has been full. */
  #recent: Int32Array | undefined;
  /** The copy of the packed key that was used last. One call usually looks at its key several times. */
  #temporary: DecodedEntry | undefined;
  #isTemporaryWritten = false;

  constructor(namespaces: ReadonlyMap<string, Namespace>, levels: number, capacity: number) {
    this.#namespaces = namespaces;
    this.#capacity = capacity;
    this.tree = new MerkleTree({ levels, digest: SHA256 });
  }

  /** Returns a key's decoded entry, or undefined if the key does not exist. May evict other entries. */
  get<K extends KindName>(namespace: Namespace<K>, key: string): DecodedEntry<K> | undefined {
    const last = this.#temporary;
    if (last?.key === key && last.namespace === namespace.name) return last as DecodedEntry<K>;
    const cached = namespace.cached.get(key);
    if (cached !== undefined || namespace.cached.size === namespace.size) return cached;
    const unpacked = namespace.unpack(key);
    return unpacked && this.#admit(unpacked);
  }

  /** Creates an entry for a new key. The caller must set its state and call {@link written}. */
  add<K extends KindName>(namespace: Namespace<K>, key: string): DecodedEntry<K> {
    return this.#admit(namespace.add(key));
  }

  /**
   * Records that the state of the entry last returned has changed. If the key was packed again right away, returns its
   * record, which is valid until the next call.
   */
  written(entry: DecodedEntry): Uint8Array | undefined {
    if (!entry.isCached && !this.#isTemporaryWritten && entry.isHeld) {
      const { encoded } = entry;
      this.#refresh(entry, encoded);
      this.#isTemporaryWritten = true;
      if (mayBePacked(entry)) return this.#pack(entry, encoded);
    }
    if (!entry.isCached) this.#cache(entry);
    this.#dirty.add(entry);
    return undefined;
  }

  /** Removes a key. */
  drop(entry: DecodedEntry): void {
    if (!entry.isCached) this.#cache(entry);
    const namespace = this.#namespaces.get(entry.namespace)!;
    this.#dirty.delete(entry);
    this.bytes -= entry.bytes;
    this.withSiblings -= Number(entry.hasSiblings);
    if (entry.fingerprint !== undefined) this.tree.remove(entry.bucket, entry.fingerprint);
    namespace.held -= Number(entry.isHeld);
    namespace.drop(entry);
  }

  /**
   * Sets a key to a packed state that has a value, replacing any previous state. `record` contains `packed`. If the key
   * is about to be read, pass its decoded `copy`.
   */
  put(
    namespace: Namespace,
    key: string,
    packed: Packed,
    record: Uint8Array,
    block: PackedBlock,
    copy?: DecodedEntry,
  ): void {
    const hash = namespace.hashOf(key);
    const bucket = namespace.bucketOf(hash);
    const cached = namespace.cached.get(key);
    if (cached !== undefined) this.drop(cached);
    this.#temporary = copy;
    this.#isTemporaryWritten = false;
    const before = namespace.packed(hash, key);
    if (before === undefined) namespace.size += 1;
    else {
      this.tree.remove(bucket, fingerprintIn(before));
      this.bytes -= before.length - STATE_AT;
      namespace.held -= Number(hasValue(before[0]!));
    }
    namespace.putRecord(hash, key, record, block);
    this.tree.add(bucket, fingerprintIn(packed));
    this.bytes += packed.length - STATE_AT;
    namespace.held += 1;
    // A store that does not fit in the cache should not start by caching every key that it touches.
    if (namespace.size > this.#capacity) this.#recent ??= new Int32Array(this.#capacity);
  }

  /**
   * Returns the record of a cached entry without evicting it, valid until the next call. Returns undefined if the entry
   * cannot be packed or its fingerprint is out of date.
   */
  recordOf(entry: DecodedEntry): Uint8Array | undefined {
    if (this.#dirty.has(entry) || entry.fingerprint === undefined || !mayBePacked(entry)) return undefined;
    return encodeRecord(entry.key, pack(entry, entry.encoded));
  }

  get dirtyCount(): number {
    return this.#dirty.size;
  }

  refreshAll(): void {
    for (const entry of this.#dirty) this.#clean(entry);
  }

  /**
   * Does most of the work of {@link refreshAll}, one slice per step. Entries larger than a slice are left out, because
   * they may well be written again before the last step.
   */
  *refreshInSlices(): Generator<void> {
    const dirty = [...this.#dirty].filter(({ bytes }) => bytes <= SLICE_BYTES);
    if (dirty.reduce((sum, { bytes }) => sum + bytes + ENTRY_COST_BYTES, 0) <= SLICE_BYTES) return;
    let bytes = SLICE_BYTES;
    for (const entry of dirty) {
      if (bytes >= SLICE_BYTES) {
        yield;
        bytes = 0;
      }
      if (this.#dirty.has(entry) && entry.isHeld) this.#clean(entry);
      bytes += entry.bytes + ENTRY_COST_BYTES;
    }
  }

  #clean(entry: DecodedEntry): void {
    if (entry.isHeld) this.#refresh(entry, entry.encoded);
    else this.#evict(entry);
    if (entry.isCached && !entry.isQueued && mayBePacked(entry)) this.#enqueue(entry);
  }

  /** Caching a rarely used key is expensive, because the garbage collector copies it twice before it is evicted. */
  #admit<E extends DecodedEntry>(entry: E): E {
    const recent = this.#recent;
    if (recent === undefined || recent[entry.hash % recent.length] === (entry.hash | 0)) this.#cache(entry);
    else {
      recent[entry.hash % recent.length] = entry.hash;
      this.#temporary = entry;
      this.#isTemporaryWritten = false;
    }
    return entry;
  }

  #cache(entry: DecodedEntry): void {
    if (this.#temporary === entry) this.#temporary = undefined;
    this.#namespaces.get(entry.namespace)!.cache(entry);
    this.#enqueue(entry);
  }

  /** Evicts others first, so that `entry` stays cached at least until the next call. */
  #enqueue(entry: DecodedEntry): void {
    if (this.#queue.length >= this.#capacity)
      for (const oldest of this.#queue.splice(0, Math.ceil(this.#capacity * EVICTED_FRACTION))) {
        oldest.isQueued = false;
        if (!oldest.isCached || oldest.bytes > PACKED_BYTES_MAX) continue;
        this.#recent ??= new Int32Array(this.#capacity);
        this.#evict(oldest);
      }
    entry.isQueued = true;
    this.#queue.push(entry);
  }

  /** Packs a cached entry, unless it turns out to be too large or to have siblings. */
  #evict(entry: DecodedEntry): void {
    const { encoded } = entry;
    if (this.#dirty.has(entry)) this.#refresh(entry, encoded);
    if (mayBePacked(entry)) this.#pack(entry, encoded);
  }

  #pack(entry: DecodedEntry, encoded: Uint8Array): Uint8Array {
    const record = encodeRecord(entry.key, pack(entry, encoded));
    this.#namespaces.get(entry.namespace)!.pack(entry, record);
    return record;
  }

  #refresh(entry: DecodedEntry, encoded: Uint8Array): void {
    if (entry.isCached) this.#dirty.delete(entry);
    this.bytes += encoded.length - entry.bytes;
    entry.bytes = encoded.length;
    const hasSiblings = entry.kind === 'register' && listOf((entry.state as States['register']).store).length > 1;
    this.withSiblings += Number(hasSiblings) - Number(entry.hasSiblings);
    entry.hasSiblings = hasSiblings;
    if (entry.fingerprint !== undefined) this.tree.remove(entry.bucket, entry.fingerprint);
    entry.fingerprint = fingerprintOf(entry, encoded);
    this.tree.add(entry.bucket, entry.fingerprint);
  }
}

/** Registers with siblings stay decoded, so that inspection can find them without unpacking every key. */
function mayBePacked({ bytes, hasSiblings }: DecodedEntry): boolean {
  return bytes <= PACKED_BYTES_MAX && !hasSiblings;
}
