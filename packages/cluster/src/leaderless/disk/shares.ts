/**
 * This process's part of the partitioned stores: its replica of each partition, how complete each replica is, and the
 * partition assignments. All of it is logged in order, so a recovered replica never appears more complete than it is.
 *
 * It is stored separately from the fully replicated data. Any process can adopt that, whereas this is useful only under
 * the name by which the other processes know this one.
 */
import type { ByteReader } from '@quorate/patterns/base';
import { GroupId } from '../../storage/index.ts';
import { keyOf, type Place } from '../partitions/placement/placement.ts';
import { KEEPERS, PLACEMENTS, Records, type Update } from '../records/records.ts';
import { writeUpdates } from '../replication/codec.ts';
import type { Content, ReadMode, Write } from './content.ts';
import { piecesOf, replay, storedUpdates } from './replicated-data.ts';

/** 256 buckets, because a partition is a small part of the data. */
const TREE_LEVELS = 2;
/** The number of decoded keys in each of the 128 partitions. */
const CACHED_MAX = 256;

/** The item types on disk. Numbers are never reused. */
const Item = {
  /** Updates of the replicated namespaces that describe partitions. */
  common: 0,
  /** Updates of one partition. */
  changes: 1,
  /** `Share.level`. */
  level: 2,
  /** A partition that is no longer stored here. */
  dropped: 3,
  /** `Shares.run`. */
  run: 4,
} as const;

/** Whether a fully replicated namespace is useful only together with the partitions, and so is stored with them. */
export const isAboutShares = (namespace: string): boolean => namespace === PLACEMENTS || namespace === KEEPERS;

export const newPartitionRecords = (): Records => new Records({ levels: TREE_LEVELS, cachedMax: CACHED_MAX });

export interface Share {
  readonly place: Place;
  readonly records: Records;
  /** See `Holding.level`. */
  readonly level: number;
}

/** One run of a process, or a part of one. */
export interface Run {
  /** The name by which other processes know this one. */
  readonly name: string;
  /** Unique for each run. */
  readonly id: string;
}

/** The log to which changes are written. */
export interface ShareJournal {
  keep(write: Write): void;
  written(): Promise<void> | undefined;
}

export class Shares implements Content {
  readonly group: GroupId = GroupId.of(2);
  readonly #common: Records;
  readonly #shares: Map<string, Share> = new Map();
  #run: Run | undefined;
  #kept: ShareJournal | undefined;

  /** `common` is the fully replicated data. */
  constructor(common: Records) {
    this.#common = common;
  }

  [Symbol.iterator](): IterableIterator<Share> {
    return this.#shares.values();
  }

  /** The last run that wrote to this disk. */
  get run(): Run | undefined {
    return this.#run;
  }

  begin(run: Run): void {
    this.#run = run;
    this.#keep((to) => writeRun(run, to));
  }

  /** Sets the log for all further changes. Undefined turns persistence off. */
  keepIn(kept: ShareJournal | undefined): void {
    this.#kept = kept;
  }

  /** Whether there is a disk. */
  get isKept(): boolean {
    return this.#kept !== undefined;
  }

  /**
   * Resolves when all writes so far are durable. Returns undefined if they already are or there is no disk. Rejects if
   * the disk has failed.
   */
  written(): Promise<void> | undefined {
    return this.#kept?.written();
  }

  /** Returns the replica of a partition, creating it if necessary. */
  hold(place: Place): Share {
    const found = this.#shares.get(keyOf(place));
    if (found !== undefined) return found;
    const records = newPartitionRecords();
    records.keep = (change) => this.#keep((to) => writeChange(place, [change], to));
    const share: Share = { place, records, level: 0 };
    this.#shares.set(keyOf(place), share);
    return share;
  }

  setLevel(place: Place, level: number): void {
    const share = this.hold(place);
    if (share.level === level) return;
    this.#shares.set(keyOf(place), { ...share, level });
    this.#keep((to) => writeLevel(place, level, to));
  }

  drop(place: Place): void {
    const share = this.#shares.get(keyOf(place));
    if (share === undefined) return;
    share.records.keep = undefined;
    this.#shares.delete(keyOf(place));
    this.#keep((to) => writePlace(Item.dropped, place, to));
  }

  /** Marks all replicas as incomplete, because acknowledged writes may be missing from any of them. */
  doubt(): void {
    for (const { place } of [...this.#shares.values()]) this.setLevel(place, 0);
  }

  keepCommon(change: Update): void {
    this.#keep((to) => writeCommon([change], to));
  }

  read(from: ByteReader, mode: ReadMode): void {
    while (from.remaining > 0) {
      const item = from.u8();
      if (item === Item.run) this.#run = { name: from.text(), id: from.text() };
      else if (item === Item.common) replay(this.#common, storedUpdates(from, mode), mode);
      else this.#readOf({ replicas: from.uint(), partition: from.uint() }, item, from, mode);
    }
  }

  *pieces(): Generator<Write> {
    const { run } = this;
    // Read the levels before the data, which can only have become more complete by then.
    const shares = [...this.#shares.values()];
    if (run !== undefined) yield (to) => writeRun(run, to);
    yield* piecesOf(this.#common, writeCommon, isAboutShares);
    for (const { place, records, level } of shares) {
      yield* piecesOf(records, (updates, to) => writeChange(place, updates, to));
      yield (to) => writeLevel(place, level, to);
    }
  }

  #readOf(place: Place, item: number, from: ByteReader, mode: ReadMode): void {
    if (item === Item.changes) replay(this.hold(place).records, storedUpdates(from, mode), mode);
    else if (item === Item.level) this.setLevel(place, from.u8());
    else if (item === Item.dropped) this.drop(place);
    else throw new TypeError(`this release does not know item ${item} of the partition state on disk`);
  }

  #keep(write: Write): void {
    this.#kept?.keep(write);
  }
}

function writeRun({ name, id }: Run, to: Parameters<Write>[0]): void {
  to.u8(Item.run);
  to.text(name);
  to.text(id);
}

function writeCommon(updates: readonly Update[], to: Parameters<Write>[0]): void {
  to.u8(Item.common);
  writeUpdates(updates, to);
}

function writeChange(place: Place, updates: readonly Update[], to: Parameters<Write>[0]): void {
  writePlace(Item.changes, place, to);
  writeUpdates(updates, to);
}

function writeLevel(place: Place, level: number, to: Parameters<Write>[0]): void {
  writePlace(Item.level, place, to);
  to.u8(level);
}

function writePlace(item: number, { replicas, partition }: Place, to: Parameters<Write>[0]): void {
  to.u8(item);
  to.uint(replicas);
  to.uint(partition);
}
