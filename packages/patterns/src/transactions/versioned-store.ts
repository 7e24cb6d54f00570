/**
 * An ordered multi-version (MVCC) store. It supports reads at any revision that has not been compacted, transactions
 * that commit as one revision, and a change log from which watches resume.
 *
 * A transaction is any number of `write` calls followed by `commit`. Its writes carry the next revision, and are
 * visible to reads at that revision. There is no rollback, so validate before writing.
 *
 * Compaction has two parts. `compact` immediately raises the oldest readable revision, and all replicas must call it at
 * the same point. `prune` frees the memory incrementally, whenever there is time. Nothing observable through this
 * class, including `weight`, depends on the progress of pruning.
 *
 * The versions of the compact revision itself, including tombstones, stay in the log so that a watch can start there.
 */
import { assert } from '../base/index.ts';
import { RevisionLog } from '../leases/revision-log.ts';
import type { OrderedMap } from './ordered-map.ts';
import { Cell, type Version, versionAt } from './versioned-value.ts';

/** The number of versions to visit between yields. That takes about a millisecond, as most are cache misses. */
const SCAN_SLICE = 4096;

/** A snapshot of the whole store. Pruning is suspended until it is released. */
export interface FrozenStore<V> {
  readonly revision: number;
  readonly compactRevision: number;
  /**
   * Yields, in key order, the versions that are current at the compact revision and older than it. Together with
   * `changes`, they are the store's whole content. During a long scan it also yields `undefined`, at which the caller
   * can yield to the event loop.
   */
  base(): Iterable<V | undefined>;
  /**
   * Yields the versions current at `revision` in key order, with the same `undefined` breaks. `revision` must not be
   * below the compact revision.
   */
  inForce(revision: number): Iterable<V | undefined>;
  /** All changes from the compact revision on, in order. */
  changes(): Iterable<V>;
  /** Releases the snapshot, so that pruning can resume. Idempotent. */
  release(): void;
}

/**
 * A view of the store at one revision, for long reads that yield to the event loop. Pruning is suspended until it is
 * released.
 */
export interface PinnedStore<K, V> {
  /**
   * Yields the versions that `scan` would visit. It also yields `undefined` periodically, at which the caller can yield
   * to the event loop.
   */
  look(low: K, high: K | undefined): Iterable<V | undefined>;
  /** Releases the view, so that pruning can resume. Idempotent. */
  release(): void;
}

/** An ordered multi-version key-value store with revisions, compaction and a change log. */
export class VersionedStore<K, V extends Version<K, V>> {
  readonly #cells: OrderedMap<K, Cell<K, V>>;
  readonly #weigh: (version: V) => number;
  readonly #dropped: (version: V) => void;
  readonly #log = new RevisionLog<V>();
  #revision = 1;
  #compactRevision = -1;
  #changes = 0;
  #weight = 0;
  #frozen = 0;
  /** The log entries before this index have been pruned. */
  #pruned = 0;
  /** Maps a version overwritten within its own revision to its replacement. No read sees it, but the log has it. */
  readonly #shadowed = new Map<V, V>();

  /**
   * `weigh` returns a version's contribution to `weight`, which must depend only on its content. `dropped` is called
   * for each version, other than a tombstone, that becomes unreachable.
   */
  constructor(
    cells: OrderedMap<K, Cell<K, V>>,
    weigh: (version: V) => number = () => 1,
    dropped: (version: V) => void = () => {},
  ) {
    this.#cells = cells;
    this.#weigh = weigh;
    this.#dropped = dropped;
  }

  /** The last committed revision; 1 for an empty store. */
  get revision(): number {
    return this.#revision;
  }

  /** The latest readable revision. This is the next revision once the open transaction has written something. */
  get readRevision(): number {
    return this.#changes === 0 ? this.#revision : this.#revision + 1;
  }

  /** The oldest readable revision, or −1 if the store was never compacted. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** The number of writes in the open transaction. */
  get changes(): number {
    return this.#changes;
  }

  /** The weight of all versions that can still be read. */
  get weight(): number {
    return this.#weight;
  }

  get log(): RevisionLog<V> {
    return this.#log;
  }

  /** The number of keys, including deleted ones whose tombstone has not been pruned yet. */
  get cellCount(): number {
    return this.#cells.size;
  }

  cell(key: K): Cell<K, V> | undefined {
    return this.#cells.get(key);
  }

  /** Returns the cell of `key` for writing, creating it if necessary. */
  cellFor(key: K): Cell<K, V> {
    let cell = this.#cells.get(key);
    if (cell === undefined) {
      cell = new Cell<K, V>(key);
      this.#cells.set(key, cell);
    }
    return cell;
  }

  /** Returns the version current at `revision` (by default, the latest). Throws `RangeError` if it was compacted. */
  at(key: K, revision: number = this.readRevision): V | undefined {
    this.#expectReadable(revision);
    const cell = this.#cells.get(key);
    return cell === undefined ? undefined : versionAt<K, V>(cell, revision);
  }

  /**
   * Visits the versions current at `revision` in [low, high), in key order, until `visit` returns false. An undefined
   * `high` means no upper bound. Throws `RangeError` if the revision was compacted.
   */
  scan(low: K, high: K | undefined, revision: number, visit: (version: V) => boolean): void {
    this.#expectReadable(revision);
    this.#cells.scan(low, high, (cell) => {
      const version = versionAt<K, V>(cell, revision);
      return version === undefined || visit(version);
    });
  }

  /** Adds a version to its cell. Its `previous` must be the cell's newest version, and its revision `revision + 1`. */
  write(version: V): void {
    const { cell, previous } = version;
    assert(version.revision === this.#revision + 1, 'a version must carry the next revision');
    assert(previous === cell.newest, 'a version must follow the newest version of its cell');
    cell.newest = version;
    this.#changes += 1;
    this.#record(version, previous);
  }

  /** Ends the transaction. Returns whether it wrote anything, in which case the revision has advanced. */
  commit(): boolean {
    if (this.#changes === 0) return false;
    this.#changes = 0;
    this.#revision += 1;
    return true;
  }

  /** Advances to a later revision without a change, for example after a restore. */
  skipTo(revision: number): void {
    assert(this.#changes === 0, 'cannot skip revisions in the middle of a transaction');
    assert(Number.isSafeInteger(revision) && revision >= this.#revision, `cannot skip to revision ${revision}`);
    this.#revision = revision;
  }

  /** Makes the revisions below `revision` unreadable. */
  compact(revision: number): 'done' | 'compacted' | 'future' {
    assert(this.#changes === 0, 'cannot compact in the middle of a transaction');
    assert(Number.isInteger(revision), `a revision must be a whole number, not ${revision}`);
    if (revision <= this.#compactRevision) return 'compacted';
    if (revision > this.#revision) return 'future';
    this.#weight -= this.weightBelow(revision);
    this.#compactRevision = revision;
    return 'done';
  }

  /** By how much `weight` would fall if everything below `revision` were compacted now: O(log n). */
  weightBelow(revision: number): number {
    const log = this.#log;
    const from = log.seek(this.#compactRevision + 1);
    const to = log.seek(Math.min(revision, this.#revision) + 1);
    return to <= from ? 0 : log.weightBefore(to) - log.weightBefore(from);
  }

  /** Frees the memory of up to `budget` compacted changes. Returns whether more can be pruned now. */
  prune(budget: number): boolean {
    assert(budget > 0, `budget must be > 0, not ${budget}`);
    if (this.#frozen > 0) return false;
    const log = this.#log;
    const target = log.seek(this.#compactRevision + 1);
    const stop = Math.min(target, Math.max(this.#pruned, log.first) + budget);
    for (let place = Math.max(this.#pruned, log.first); place < stop; place++) this.#unlinkPrevious(log.at(place));
    this.#pruned = Math.max(this.#pruned, stop);
    const keepFrom = Math.min(log.seek(this.#compactRevision), stop);
    const forgetTo = Math.min(keepFrom, log.first + budget);
    for (let place = log.first; place < forgetTo; place++) this.#forget(log.at(place));
    log.dropBefore(forgetTo);
    return stop < target || log.first < keepFrom;
  }

  /** Keeps `revision` readable despite later writes and compactions. O(1). Throws `RangeError` if it was compacted. */
  pin(revision: number): PinnedStore<K, V> {
    this.#expectReadable(revision);
    this.#frozen += 1;
    let released = false;
    return {
      look: (low, high) => scanInSlices<K, V>(this.#cells, low, high, revision),
      release: () => {
        if (!released) this.#frozen -= 1;
        released = true;
      },
    };
  }

  /** Takes a snapshot of the committed revisions. It leaves out the writes of an open transaction. */
  freeze(): FrozenStore<V> {
    this.#frozen += 1;
    let released = false;
    const compactRevision = this.#compactRevision;
    const cells = this.#cells.frozen();
    const log = this.#log;
    const [from, to] = [log.seek(compactRevision), log.end - this.#changes];
    return {
      revision: this.#revision,
      compactRevision,
      base: () => (compactRevision < 0 ? [] : currentVersions<K, V>(cells, compactRevision, compactRevision)),
      inForce: (revision) => currentVersions<K, V>(cells, revision, Number.POSITIVE_INFINITY),
      *changes() {
        for (let place = from; place < to; place++) yield log.at(place);
      },
      release: () => {
        if (!released) this.#frozen -= 1;
        released = true;
      },
    };
  }

  /** Sets the revisions of an empty store to those of a snapshot, before `load` fills it. */
  reset(revision: number, compactRevision: number): void {
    assert(this.#revision === 1 && this.#cells.size === 0, 'only an empty store can be reset to a snapshot');
    this.#revision = revision;
    this.#compactRevision = compactRevision;
  }

  /** Adds a version from a snapshot. Load all of its `base` first, then all of its `changes`. */
  load(version: V): void {
    const { cell, previous } = version;
    cell.newest = version;
    if (version.revision < this.#compactRevision) this.#weight += this.#weigh(version);
    else this.#record(version, previous);
  }

  /** Rejects compacted revisions, whose content would depend on the progress of pruning. */
  #expectReadable(revision: number): void {
    if (!(revision >= this.#compactRevision))
      throw new RangeError(
        `revision ${revision} cannot be read: the oldest readable revision is ${this.#compactRevision}`,
      );
  }

  #record(version: V, previous: V | undefined): void {
    const weight = this.#weigh(version);
    const replaced = previous === undefined || previous.deleted ? 0 : this.#weigh(previous);
    if (previous !== undefined && previous.revision === version.revision) this.#shadowed.set(previous, version);
    if (version.revision > this.#compactRevision) {
      this.#weight += weight;
      this.#log.append(version, replaced + (version.deleted ? weight : 0));
    } else {
      // This version is loaded from a snapshot, at its compact revision. Do not count what that compaction freed.
      this.#weight += (version.deleted ? 0 : weight) - replaced;
      this.#log.append(version, 0);
    }
  }

  /** Unlinks the predecessor of a version at or below the compact revision, since no read can reach it. */
  #unlinkPrevious(version: V): void {
    const { previous } = version;
    if (previous === undefined) return;
    version.previous = undefined;
    if (!previous.deleted && previous.revision < version.revision) this.#dropped(previous);
  }

  /** Cleans up after a version that is being removed from the log. */
  #forget(version: V): void {
    const { cell } = version;
    if (version.deleted && cell.newest === version) this.#cells.delete(cell.key);
    const successor = this.#shadowed.size === 0 ? undefined : this.#shadowed.get(version);
    if (successor === undefined) return;
    this.#shadowed.delete(version);
    if (successor.previous === version) successor.previous = undefined;
    if (!version.deleted) this.#dropped(version);
  }
}

/** Yields the versions that are current at `revision` and older than `before`. */
function* currentVersions<K, V extends Version<K, V>>(
  cells: Iterable<Cell<K, V>>,
  revision: number,
  before: number,
): Generator<V | undefined, void> {
  let visited = 0;
  for (const cell of cells) {
    let version = cell.newest;
    while (version !== undefined && version.revision > revision) {
      version = version.previous;
      visited += 1;
      if (visited % SCAN_SLICE === 0) yield undefined;
    }
    visited += 1;
    if (version !== undefined && !version.deleted && version.revision < before) yield version;
    else if (visited % SCAN_SLICE === 0) yield undefined;
  }
}

function* scanInSlices<K, V extends Version<K, V>>(
  all: OrderedMap<K, Cell<K, V>>,
  low: K,
  high: K | undefined,
  revision: number,
): Generator<V | undefined, void> {
  let visited = 0;
  let from = low;
  let last: K | undefined;
  for (;;) {
    // Collect one slice of cells before yielding: the map may change between slices, but not during a scan.
    const cells: Cell<K, V>[] = [];
    all.scan(from, high, (cell) => cell.key === last || cells.push(cell) < SCAN_SLICE);
    for (const cell of cells) {
      let version = cell.newest;
      while (version !== undefined && version.revision > revision) {
        version = version.previous;
        visited += 1;
        if (visited % SCAN_SLICE === 0) yield undefined;
      }
      visited += 1;
      if (visited % SCAN_SLICE === 0) yield undefined;
      if (version !== undefined && !version.deleted) yield version;
    }
    if (cells.length < SCAN_SLICE) return;
    from = cells[cells.length - 1]!.key;
    last = from;
  }
}
