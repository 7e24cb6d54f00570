/** The multi-version key space: a versioned store with etcd's fields, whose values live in an arena. */

import type { RevisionLog } from '@quorate/patterns/leases';
import { type FrozenStore, type PinnedStore, VersionedStore } from '@quorate/patterns/transactions';
import { firstKeptFrom, type RevisionGap } from '../../../protocol/revision-gaps.ts';
import type { ReplicatedLeases } from '../leases/replicated-leases.ts';
import { Cost, type Sliced, type WorkMeter } from '../work-meter.ts';
import { covers, type KeyRange } from './key-range.ts';
import { KeyTree } from './key-tree.ts';
import { type KeyCell, StoredVersion } from './stored-version.ts';
import { type ByteSpan, spanOf, ValueArena } from './value-arena.ts';

/** The memory that a version takes besides its key and value: its record and its slots in the tree and the log. */
const VERSION_OVERHEAD_BYTES = 160;
/** Scanning this many log changes costs about as much as scanning one key. */
const CHANGES_PER_KEY = 4;
/** After this many absent keys in a row, a scan considers jumping over the rest. */
const ABSENT_RUN = 64;
const NO_VALUE: ByteSpan = spanOf(new Uint8Array(0));

export class KeySpace {
  readonly #leases: ReplicatedLeases;
  readonly #arena = new ValueArena();
  readonly #store: VersionedStore<string, StoredVersion>;
  /** The index of keys. It also counts the keys that currently exist. */
  readonly #cells = new KeyTree<KeyCell>();
  #placesFrom = Number.POSITIVE_INFINITY;
  #loaded: StoredVersion | undefined;
  /** The revisions that restores have skipped, in order. Compaction removes them. */
  gaps: readonly RevisionGap[] = [];
  /** Whether the state comes from a backup, so that its next revisions may have been issued before. */
  hasOpenGap = false;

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

  /** The latest committed revision, which is 1 before the first write. Clients read at this one. */
  get revision(): number {
    return this.#store.revision;
  }

  /** The revision that the open transaction reads at. Once it has written, this is its upcoming revision. */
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

  /** The first revision that can be read, from `revision` on. */
  firstKeptFrom(revision: number): number {
    return firstKeptFrom(revision, this.compactRevision, this.gaps);
  }

  /** Whether a watch from `revision` continues a history that a restore has undone. */
  isInGap(revision: number): boolean {
    // A watch from the gap's first revision has seen only what the backup contains.
    return this.gaps.some(({ after, until }) => revision > after + 1 && revision < until);
  }

  /** Raises the revision of a restored state to `floor`. Does nothing the second time. */
  closeGap(floor: number): void {
    if (this.hasOpenGap && floor > this.revision) {
      this.gaps = [...this.gaps, { after: this.revision, until: floor }];
      this.#store.skipTo(floor);
    }
    this.hasOpenGap = false;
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

  /**
   * Visits the range's versions at `revision` in key order, until `visit` returns false. If the space can be compacted
   * between slices, pin the revision first.
   *
   * Deleted keys stay in the tree until they are compacted. A range that is used as a queue begins with very many of
   * them, so the scan jumps over long runs.
   */
  *scan(range: KeyRange, revision: number, meter: WorkMeter, visit: (version: StoredVersion) => boolean): Sliced<void> {
    const high = range.single ? `${range.low}\0` : range.high;
    let from: string | undefined = range.low;
    /** How far the last slice got in the history of the key `from`. */
    let reached: StoredVersion | undefined;
    /** The number of keys in a row that did not exist at `revision`. */
    let absent = 0;
    const visitCell = (cell: KeyCell): boolean => {
      let version = reached?.cell === cell ? reached : cell.newest;
      for (; version !== undefined; version = version.previous) {
        if (meter.isSpent) {
          from = cell.key;
          reached = version;
          return false;
        }
        meter.spend(Cost.visit);
        if (version.revision <= revision) break;
      }
      if (version !== undefined && !version.deleted) {
        absent = 0;
        return visit(version);
      }
      if (++absent % ABSENT_RUN !== 0) return true;
      const { log } = this.#store;
      const since = log.seek(revision + 1);
      // A jump reads the later changes, so it must not cost more than the run has, nor more than a slice.
      if (log.end - since > Math.min(CHANGES_PER_KEY * absent, meter.sliceUnits)) return true;
      meter.spend(Cost.visit * (log.end - since));
      absent = 0;
      const next = this.#nextCandidate(cell.key, since);
      if (next !== undefined && covers(range, next)) from = next;
      return false;
    };
    for (;;) {
      const low: string = from;
      from = undefined;
      this.#cells.scan(low, high, visitCell);
      if (from === undefined) return;
      if (meter.isSpent) yield meter.nextSlice();
    }
  }

  /** Returns the first key after `key` that exists now, or that was deleted at or after the log's index `since`. */
  #nextCandidate(key: string, since: number): string | undefined {
    const { log } = this.#store;
    let next = this.#cells.firstLive(`${key}\0`);
    for (let place = since; place < log.end; place++) {
      const { deleted, cell } = log.at(place);
      if (deleted && cell.key > key && (next === undefined || cell.key < next)) next = cell.key;
    }
    return next;
  }

  /** Counts the keys in a range, including the open transaction's changes, in O(log n). */
  countNow({ low, high, single }: KeyRange): number {
    return this.#cells.count(low, single ? `${low}\0` : high);
  }

  /** Counts the versions that `scan` would visit, without scanning if that is faster. */
  *count(range: KeyRange, revision: number, meter: WorkMeter): Sliced<number> {
    const { log } = this.#store;
    let count = this.countNow(range);
    const [from, to] = [log.seek(revision + 1), log.end];
    if (to - from > CHANGES_PER_KEY * (count + 1)) {
      count = 0;
      yield* this.scan(range, revision, meter, () => ++count > 0);
      return count;
    }
    // Start from the current count, and undo the creations and deletions since `revision`.
    for (let place = from; place < to; place++) {
      const { version, cell } = log.at(place);
      if (version <= 1 && covers(range, cell.key)) count += version === 0 ? 1 : -1;
      if (meter.spend(Cost.visit)) yield meter.nextSlice();
    }
    return count;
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
    const verdict = this.#store.compact(revision > this.compactRevision ? this.firstKeptFrom(revision) : revision);
    if (this.gaps.length > 0) this.gaps = this.gaps.filter(({ until }) => until > this.compactRevision);
    return verdict;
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
