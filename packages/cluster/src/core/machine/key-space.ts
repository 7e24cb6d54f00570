/** The multi-version key space: a versioned store with etcd's fields, whose values live in an arena. */

import type { RevisionLog } from '@quorate/patterns/leases';
import { type FrozenStore, type PinnedStore, VersionedStore } from '@quorate/patterns/transactions';
import type { KeyRange } from './key-range.ts';
import { KeyTree } from './key-tree.ts';
import type { ReplicatedLeases } from './replicated-leases.ts';
import { type KeyCell, StoredVersion } from './stored-version.ts';
import { type ByteSpan, spanOf, ValueArena } from './value-arena.ts';

/** The memory that a version takes besides its key and value: its record and its slots in the tree and the log. */
const VERSION_OVERHEAD_BYTES = 160;
/** Scanning this many log changes costs about as much as scanning one key. */
const CHANGES_PER_KEY = 4;
const NO_VALUE: ByteSpan = spanOf(new Uint8Array(0));

export class KeySpace {
  readonly #leases: ReplicatedLeases;
  readonly #arena = new ValueArena();
  readonly #store: VersionedStore<string, StoredVersion>;
  /** The index of keys. It also counts the keys that currently exist. */
  readonly #cells = new KeyTree<KeyCell>();
  #placesFrom = Number.POSITIVE_INFINITY;
  #loaded: StoredVersion | undefined;

  constructor(leases: ReplicatedLeases) {
    this.#leases = leases;
    this.#store = new VersionedStore<string, StoredVersion>(
      this.#cells,
      (version) => VERSION_OVERHEAD_BYTES + version.cell.key.length + version.length,
      (version) => {
        version.previous = version;
        this.#arena.drop(version);
      },
    );
  }

  /** The latest revision, which is 1 before the first write. */
  get revision(): number {
    return this.#store.revision;
  }

  /** The revision that reads see. Once the open transaction has written, this is its upcoming revision. */
  get readRevision(): number {
    return this.#store.readRevision;
  }

  /** The compact revision, or −1 if nothing was ever compacted. */
  get compactRevision(): number {
    return this.#store.compactRevision;
  }

  /** The revision from which all members know each change's position within its revision, even after compaction. */
  get placesFrom(): number {
    return this.#placesFrom;
  }

  /**
   * Starts keeping each change's position within its revision. Positions before `from` are not trusted, because members
   * may have loaded a snapshot without them.
   */
  keepPlaces(from: number = Math.max(0, this.compactRevision)): void {
    this.#placesFrom = Math.min(this.#placesFrom, from);
  }

  get changed(): boolean {
    return this.#store.changes > 0;
  }

  /** The size of all readable versions with their overhead. Equal on all members. */
  get sizeBytes(): number {
    return this.#store.weight;
  }

  /** Bytes allocated for values. */
  get arenaBytes(): number {
    return this.#arena.slabBytes;
  }

  get log(): RevisionLog<StoredVersion> {
    return this.#store.log;
  }

  /** Returns the key's version at `revision`, by default the latest. */
  at(key: string, revision: number = this.#store.readRevision): StoredVersion | undefined {
    return this.#store.at(key, revision);
  }

  cell(key: string): KeyCell | undefined {
    return this.#store.cell(key);
  }

  /** Visits the range's versions at `revision` in key order, until `visit` returns false. */
  scan(range: KeyRange, revision: number, visit: (version: StoredVersion) => boolean): void {
    if (!range.single) {
      this.#store.scan(range.low, range.high, revision, visit);
      return;
    }
    const version = this.#store.at(range.low, revision);
    if (version !== undefined) visit(version);
  }

  /** Counts the versions that `scan` would visit, without scanning if that is faster. */
  count(range: KeyRange, revision: number): number {
    const { low, high, single } = range;
    if (single) return this.#store.at(low, revision) === undefined ? 0 : 1;
    const { log } = this.#store;
    let count = this.#cells.count(low, high);
    const from = log.seek(revision + 1);
    if (log.end - from > CHANGES_PER_KEY * (count + 1)) {
      count = 0;
      this.#store.scan(low, high, revision, () => ++count > 0);
      return count;
    }
    // Start from the current count, and undo the creations and deletions since `revision`.
    for (let place = from; place < log.end; place++) {
      const { version, cell } = log.at(place);
      if (version > 1 || cell.key < low || (high !== undefined && cell.key >= high)) continue;
      count += version === 0 ? 1 : -1;
    }
    return count;
  }

  changesSince(revision: number): number {
    const { log } = this.#store;
    return log.end - log.seek(revision + 1);
  }

  pin(revision: number): PinnedStore<string, StoredVersion> {
    return this.#store.pin(revision);
  }

  /**
   * Writes a new version, whose `previous` is the one it replaces. `lease` must exist or be 0. The value's buffer must
   * not be modified afterwards, because it may be kept instead of copied.
   */
  put(key: string, value: ByteSpan, lease: number): StoredVersion {
    const cell = this.#store.cellFor(key);
    const before = cell.newest;
    const revision = this.#store.revision + 1;
    const isNew = before === undefined || before.version === 0;
    const created = isNew ? revision : before.createRevision;
    const count = isNew ? 1 : before.version + 1;
    const slab = this.#arena.store(value);
    const { placedAt } = this.#arena;
    const place = this.#store.changes;
    const version = new StoredVersion(cell, revision, created, count, lease, slab, placedAt, value.length, place);
    this.#arena.settle(version);
    this.#store.write(version);
    if (isNew) this.#cells.recount(cell.key, 1);
    if (before !== undefined && before.lease !== 0 && before.lease !== lease) this.#leases.detach(before.lease, cell);
    if (lease !== 0) this.#leases.attach(lease, cell);
    return version;
  }

  delete(version: StoredVersion): void {
    const { cell } = version;
    const slab = this.#arena.store(NO_VALUE);
    this.#store.write(new StoredVersion(cell, this.#store.revision + 1, 0, 0, 0, slab, 0, 0, this.#store.changes));
    this.#cells.recount(cell.key, -1);
    if (version.lease !== 0) this.#leases.detach(version.lease, cell);
  }

  /** Ends the open transaction. Returns whether it changed anything. */
  commit(): boolean {
    return this.#store.commit();
  }

  compact(revision: number): 'done' | 'compacted' | 'future' {
    return this.#store.compact(revision);
  }

  /** The bytes that compacting to this revision would subtract from `sizeBytes`. */
  bytesBelow(revision: number): number {
    return this.#store.weightBelow(revision);
  }

  prune(budget: number): boolean {
    return this.#store.prune(budget);
  }

  freeze(): FrozenStore<StoredVersion> {
    return this.#store.freeze();
  }

  /** Sets the revisions from a snapshot's header. Allowed only before the first write. */
  reset(revision: number, compactRevision: number): void {
    this.#store.reset(revision, compactRevision);
  }

  /**
   * Loads one version from a snapshot. Load the leases first, then the versions older than the compact revision, then
   * the later changes in order.
   */
  load(
    key: string,
    revision: number,
    createRevision: number,
    version: number,
    lease: number,
    value: Uint8Array,
    place: number = this.#loaded?.revision === revision ? this.#loaded.place + 1 : 0,
  ): void {
    const cell = this.#store.cellFor(key);
    const before = cell.newest;
    const slab = this.#arena.store(spanOf(value));
    const start = this.#arena.placedAt;
    const stored = new StoredVersion(cell, revision, createRevision, version, lease, slab, start, value.length, place);
    this.#loaded = stored;
    this.#arena.settle(stored);
    this.#store.load(stored);
    const wasThere = before !== undefined && before.version > 0;
    if (wasThere && version === 0) this.#cells.recount(cell.key, -1);
    else if (!wasThere && version > 0) this.#cells.recount(cell.key, 1);
    if (before !== undefined && before.lease !== 0 && before.lease !== lease) this.#leases.detach(before.lease, cell);
    if (lease !== 0) this.#leases.attach(lease, cell);
  }
}
