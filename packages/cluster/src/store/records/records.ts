/**
 * What this process holds of the data that needs no leader: a state for each key of each namespace, and a hash tree over all of them, by which two processes find out in
 * what they differ.
 *
 * The tree is brought up to date when it is asked for: a write marks its record, and costs no digest. Keys are open until there are many. From then on one is opened
 * when it is used for the second time within a short while, and packed when so many others have been opened since; the rest is read and changed where it lies packed. One that holds nothing any more is dropped where its writes can be marked as gone (`gone.ts`), and packed elsewhere.
 */
import { listOf } from '@quorate/patterns/crdt';
import { MerkleTree, SHA256 } from '@quorate/patterns/integrity';
import type { DotContext } from '@quorate/patterns/time';
import { typeMismatchText } from '../api/type-mismatch.ts';
import type { Marks } from '../tombstones/tombstone-page.ts';
import { marksOf, mayBeMarked, Tombstones, writersOf } from '../tombstones/tombstones.ts';
import {
  type DecodedEntry,
  decoded,
  type Entry,
  encodeState,
  fingerprintOf,
  nameOf,
  pack,
  type RecordName,
} from './entry.ts';
import { isCausal, type KindName, kinds, type States } from './kinds.ts';
import { Namespace } from './namespace.ts';

/** 4,096 buckets. */
const TREE_LEVELS = 3;
/** Some 20 MB. */
const OPEN_MAX = 16_384;
/** So much of the line is packed at a time. */
const PACKED_SHARE = 1 / 64;
/** A larger state stays open: each use of it would cost as much as all of it. */
const PACKED_BYTES_MAX = 1024;
/** Keys that hold nothing any more and are not dropped yet: some are soon used again. */
const EMPTIED_MAX = 1000;

/** Pages of marks: see `gone.ts`. */
export const GONE = 'quorate/gone';
/** Where presence is kept: entries last as long as the process that made them. */
export const PRESENCE = 'quorate/presence';
/** Who keeps which partitions, and who takes part. */
export const PLACEMENTS = 'quorate/placements';
export const KEEPERS = 'quorate/keepers';
/** Of which type the stores in partitions are. */
export const TYPES = 'quorate/types';

/** Of states that are encoded anew at one go: some ten milliseconds. */
const SLICE_BYTES = 256 * 1024;

/** A change on its way to others, or a whole state: merged in the same way. */
export interface Change extends RecordName {
  readonly kind: KindName;
  readonly state: Uint8Array;
}

export interface Merged<S> {
  readonly before: S;
  readonly change: S;
  readonly merged: S;
  /** The change as it travels, where that is known. */
  readonly bytes?: Uint8Array | undefined;
}

/** Of one key: what it was, and what was merged into it. */
export type ChangeListener<K extends KindName = KindName> = (key: string, before: States[K], change: States[K]) => void;

export interface RecordsOptions {
  /** Of the tree: 16^levels buckets. */
  readonly levels?: number;
  /** So many small keys are open at most. */
  readonly openMax?: number;
}

export class Records {
  readonly #namespaces: Map<string, Namespace> = new Map();
  readonly #tree: MerkleTree;
  #bytes = 0;
  #withSiblings = 0;
  readonly #openMax: number;
  /** By namespace. Who comes or goes makes a new list: the one that is being told is not to change. */
  readonly #listeners: Map<string, readonly ChangeListener[]> = new Map();
  /** That the tree does not have as they are. */
  readonly #stale: Set<DecodedEntry> = new Set();
  /** To be packed, the first ones first. */
  readonly #line: DecodedEntry[] = [];
  /** Hashes of packed keys that were used lately. Undefined while there has been room for all. */
  #lately: Int32Array | undefined;
  /** The last packed key that was used: one call looks at it several times. */
  #passing: { readonly entry: DecodedEntry; isWritten: boolean } | undefined;
  readonly #emptied: RecordName[] = [];
  /** Of which another process has shown that it lacks them, by namespace and key. */
  readonly #corrections: Map<string, Omit<Change, 'state'>> = new Map();
  /** Writes that count no more, of keys that need not be there. */
  readonly gone: Tombstones = new Tombstones((page) => this.#marks(page));
  /** Hears every change that says something new, before anybody else does. */
  keep: ((change: Change) => void) | undefined;
  /** Hears of a key that has got one more writer. It must not change anything. */
  onWriter: ((entry: Entry) => void) | undefined;

  constructor({ levels = TREE_LEVELS, openMax = OPEN_MAX }: RecordsOptions = {}) {
    this.#openMax = openMax;
    this.#tree = new MerkleTree({ levels, digest: SHA256 });
  }

  /** Throws `TypeError` when there is one of that name and another kind. */
  namespace<K extends KindName>(name: string, kind: K): Namespace<K> {
    const found = this.#namespaces.get(name);
    if (found === undefined) {
      const made = new Namespace(name, kind, this.buckets);
      this.#namespaces.set(name, made as unknown as Namespace);
      return made;
    }
    if (found.kind !== kind) throw new TypeError(typeMismatchText(name, found.kind, kind));
    return found as unknown as Namespace<K>;
  }

  /** Undefined when there is no such namespace. */
  kindOf(namespace: string): KindName | undefined {
    return this.#namespaces.get(namespace)?.kind;
  }

  /** All that there are, in no order that means anything. */
  get namespaces(): Iterable<Namespace> {
    return this.#namespaces.values();
  }

  state<K extends KindName>(namespace: Namespace<K>, key: string): States[K] {
    return this.#entry(namespace, key)?.state ?? (kinds[namespace.kind].crdt.empty as States[K]);
  }

  /** Merges a change that was made from a state of that key. False when it says nothing new. `bytes`: the change as it travels, where that is known. */
  merge<K extends KindName>(namespace: Namespace<K>, key: string, change: States[K], bytes?: Uint8Array): boolean {
    const before = this.state(namespace, key);
    const merged = kinds[namespace.kind].crdt.merge(before as never, change as never) as States[K];
    return this.replace(namespace, key, { before, change, merged, bytes });
  }

  /** The same for who has merged already. `before`: what the key was then. */
  replace<K extends KindName>(
    namespace: Namespace<K>,
    key: string,
    { before, change, merged, bytes }: Merged<States[K]>,
  ): boolean {
    if (merged === before) return false;
    const { isNothing } = kinds[namespace.kind];
    const found = this.#entry(namespace, key);
    // Who makes a change may have made another one within, or opened so many others that this one was packed.
    if (found !== undefined && found.state !== before) return this.merge(namespace, key, change, bytes);
    const entry = found ?? this.#admit(namespace.add(key));
    entry.state = merged;
    namespace.held += Number(isNothing(before as never)) - Number(isNothing(merged as never));
    if (entry.isOpen) this.#stale.add(entry);
    else this.#putBack(entry);
    const { name, kind } = namespace;
    if (writersOf(entry).length > writersOf({ kind, state: before }).length) this.onWriter?.(entry);
    this.keep?.({ namespace: name, kind, key, state: bytes ?? encodeState({ kind, state: change }) });
    for (const listener of this.#listeners.get(namespace.name) ?? []) listener(key, before, change);
    if (isNothing(merged as never) && this.#emptied.push({ namespace: name, key }) > EMPTIED_MAX) this.#dropEmptied();
    return true;
  }

  /** Merges what another process sent. Throws `TypeError` for what is of another type here, or cannot be read. */
  receive({ namespace, kind, key, state }: Change): boolean {
    return this.take(this.namespace(namespace, kind), key, decoded(kind, state), state);
  }

  /** The same for what has been read already. `bytes`: as it travels, where that is known. */
  take<K extends KindName>(found: Namespace<K>, key: string, change: States[K], bytes?: Uint8Array): boolean {
    const { name: namespace, kind } = found;
    if (!this.mayBeGone(kind)) return this.merge(found, key, change, bytes);
    const before = this.state(found, key);
    const { lacked, ...outcome } = this.gone.merge(kind, before, change);
    // It may have been packed for the pages that were opened.
    const isNew =
      outcome.merged !== before && this.replace(found, key, { before: this.state(found, key), ...outcome, bytes });
    for (const page of lacked) this.#correct({ namespace: GONE, key: page }, 'marks');
    if (lacked.length > 0) this.#correct({ namespace, key }, kind);
    return isNew;
  }

  /** Keeps marks in place of what `spentOf` has said of these keys, however long ago. */
  retire(keys: readonly (RecordName & { readonly spent: DotContext })[]): void {
    this.#mark(keys.map(({ spent }) => spent));
    for (const { namespace: name, key } of keys) {
      const namespace = this.#namespaces.get(name)!;
      this.take(namespace, key, kinds[namespace.kind].crdt.empty);
    }
  }

  /** Whether there are marks that may say something about keys of that kind. */
  mayBeGone(kind: KindName): boolean {
    return isCausal(kind) && this.#namespaces.has(GONE);
  }

  /** For those who have sent writes that are gone: all that is here of these keys, after the marks that say so. */
  takeCorrections(): Change[] {
    if (this.#corrections.size === 0) return [];
    const corrections = [...this.#corrections.values()];
    this.#corrections.clear();
    return corrections.map(({ namespace, kind, key }) => {
      const state = encodeState({ kind, state: this.state(this.namespace(namespace, kind), key) });
      return { namespace, kind, key, state };
    });
  }

  /** Calls `listener` with each key of a namespace that changes, by whomever. It must be one for the kind of the namespace. */
  onChange(namespace: string, listener: ChangeListener): Disposable {
    const others = (): ChangeListener[] => (this.#listeners.get(namespace) ?? []).filter((each) => each !== listener);
    this.#listeners.set(namespace, [...others(), listener]);
    return { [Symbol.dispose]: () => void this.#listeners.set(namespace, others()) };
  }

  /** Up to date with all that was merged. */
  get tree(): MerkleTree {
    this.#dropEmptied();
    this.measure();
    return this.#tree;
  }

  /** Brings `bytes` and `withSiblings` up to date. */
  measure(): void {
    for (const entry of this.#stale) this.#bringUp(entry);
  }

  /**
   * Does the most of what `tree` has to, a slice with each step: a few writes to records that many keys share make much of a store stale. Not for those that are larger than
   * a slice: they may be written again meanwhile.
   */
  *slicesOfTree(): Generator<void> {
    const stale = [...this.#stale].filter(({ bytes }) => bytes <= SLICE_BYTES);
    if (stale.reduce((sum, { bytes }) => sum + bytes, 0) <= SLICE_BYTES) return;
    let bytes = SLICE_BYTES;
    for (const entry of stale) {
      if (bytes >= SLICE_BYTES) {
        yield;
        bytes = 0;
      }
      bytes += entry.bytes;
      if (this.#stale.has(entry) && entry.isHeld) this.#bringUp(entry);
    }
  }

  #bringUp(entry: DecodedEntry): void {
    if (entry.isHeld) this.#refresh(entry, entry.encoded);
    else this.#pack(entry);
    if (entry.isOpen && !entry.isInLine && mayBePacked(entry)) this.#putInLine(entry);
  }

  /** Of all states, as they travel, when the tree was last up to date. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Registers with several values that were set at once, when the tree was last up to date. */
  get withSiblings(): number {
    return this.#withSiblings;
  }

  get buckets(): number {
    return this.#tree.buckets;
  }

  /** The first bucket from that one on in which there may be something, or else `buckets`. */
  usedFrom(from: number): number {
    const { buckets } = this;
    for (let bucket = from; bucket < buckets; bucket++)
      for (const namespace of this.#namespaces.values()) if (namespace.mayHaveIn(bucket)) return bucket;
    return buckets;
  }

  /** What a bucket of the tree is made of. */
  *bucket(number: number): Generator<Entry> {
    for (const namespace of this.#namespaces.values()) yield* namespace.in(number);
  }

  find({ namespace: name, key }: RecordName): Entry | undefined {
    return this.#namespaces.get(name)?.find(key);
  }

  #correct(name: RecordName, kind: KindName): void {
    this.#corrections.set(nameOf(name), { ...name, kind });
  }

  #marks(page: string): Marks {
    const pages = this.#namespaces.get(GONE) as Namespace<'marks'> | undefined;
    return pages === undefined ? [] : this.state(pages, page);
  }

  /** Many at a time: most are on the same few pages. */
  #dropEmptied(): void {
    const contexts: DotContext[] = [];
    for (const { namespace: name, key } of this.#emptied.splice(0)) {
      const namespace = this.#namespaces.get(name)!;
      const entry = isCausal(namespace.kind) ? this.#entry(namespace, key) : undefined;
      if (entry === undefined || entry.isHeld) continue;
      const { context } = entry.state as States['set'];
      if (!mayBeMarked(context)) continue;
      contexts.push(context);
      if (!entry.isOpen) this.#open(entry);
      this.#stale.delete(entry);
      this.#bytes -= entry.bytes;
      this.#withSiblings -= Number(entry.hasSiblings);
      if (entry.fingerprint !== undefined) this.#tree.remove(entry.bucket, entry.fingerprint);
      namespace.drop(entry);
    }
    this.#mark(contexts);
  }

  #mark(contexts: readonly DotContext[]): void {
    for (const [page, marks] of marksOf(contexts)) this.merge(this.namespace(GONE, 'marks'), page, marks);
  }

  /** Undefined when there has never been such a key. */
  #entry<K extends KindName>(namespace: Namespace<K>, key: string): DecodedEntry<K> | undefined {
    const last = this.#passing?.entry;
    if (last?.key === key && last.namespace === namespace.name) return last as DecodedEntry<K>;
    const open = namespace.open.get(key);
    if (open !== undefined || namespace.open.size === namespace.size) return open;
    const unpacked = namespace.unpack(key);
    return unpacked && this.#admit(unpacked);
  }

  /** To open every key that is used once in a long while would cost more than all else: the collector copies it twice before it is packed again. */
  #admit<E extends DecodedEntry>(entry: E): E {
    const lately = this.#lately;
    if (lately === undefined || lately[entry.hash % lately.length] === (entry.hash | 0)) this.#open(entry);
    else {
      lately[entry.hash % lately.length] = entry.hash;
      this.#passing = { entry, isWritten: false };
    }
    return entry;
  }

  /** The one that is passing has changed. */
  #putBack(entry: DecodedEntry): void {
    const passing = this.#passing!;
    if (!passing.isWritten && entry.isHeld) {
      const { encoded } = entry;
      this.#refresh(entry, encoded);
      passing.isWritten = true;
      if (mayBePacked(entry)) return this.#namespaces.get(entry.namespace)!.pack(entry, pack(entry, encoded));
    }
    this.#open(entry);
    this.#stale.add(entry);
  }

  #open(entry: DecodedEntry): void {
    if (this.#passing?.entry === entry) this.#passing = undefined;
    this.#namespaces.get(entry.namespace)!.keepOpen(entry);
    this.#putInLine(entry);
  }

  /** Others make room for it: it stays open until the next one comes, at least. */
  #putInLine(entry: DecodedEntry): void {
    if (this.#line.length >= this.#openMax)
      for (const first of this.#line.splice(0, Math.ceil(this.#openMax * PACKED_SHARE))) {
        first.isInLine = false;
        if (!first.isOpen || first.bytes > PACKED_BYTES_MAX) continue;
        this.#lately ??= new Int32Array(this.#openMax);
        this.#pack(first);
      }
    entry.isInLine = true;
    this.#line.push(entry);
  }

  /** Unless it turns out that it may not be. */
  #pack(entry: DecodedEntry): void {
    const { encoded } = entry;
    if (this.#stale.has(entry)) this.#refresh(entry, encoded);
    if (mayBePacked(entry)) this.#namespaces.get(entry.namespace)!.pack(entry, pack(entry, encoded));
  }

  #refresh(entry: DecodedEntry, encoded: Uint8Array): void {
    this.#stale.delete(entry);
    this.#bytes += encoded.length - entry.bytes;
    entry.bytes = encoded.length;
    const hasSiblings = entry.kind === 'register' && listOf((entry.state as States['register']).store).length > 1;
    this.#withSiblings += Number(hasSiblings) - Number(entry.hasSiblings);
    entry.hasSiblings = hasSiblings;
    if (entry.fingerprint !== undefined) this.#tree.remove(entry.bucket, entry.fingerprint);
    entry.fingerprint = fingerprintOf(entry, encoded);
    this.#tree.add(entry.bucket, entry.fingerprint);
  }
}

/** Those with several values stay open, so that an operator who asks for them need not wait until all others are unpacked. */
function mayBePacked({ bytes, hasSiblings }: DecodedEntry): boolean {
  return bytes <= PACKED_BYTES_MAX && !hasSiblings;
}

/** All that is known of a key, as a change. */
export function changeOf({ namespace, kind, key, encoded }: Entry): Change {
  return { namespace, kind, key, state: encoded };
}
