/**
 * What this process has of stores with `replicas`: its share of each partition that it holds, how much reads may expect of that, and who keeps which partitions. With a disk all of it is
 * there too, in the order in which it happened: so a share is never taken for more than it is.
 *
 * It is apart from the data that all processes have: that may be anybody's, and this is of use only to the process that others know under its name.
 */
import type { ByteReader } from '@quorate/patterns/base';
import { GroupId } from '../../storage/index.ts';
import { keyOf, type Place } from '../partitions/placement/placement.ts';
import { KEEPERS, PLACEMENTS, Records, type Update } from '../records/records.ts';
import { writeUpdates } from '../replication/codec.ts';
import type { Content, ReadMode, Write } from './content.ts';
import { piecesOf, replay, storedUpdates } from './replicated-data.ts';

/** 256 buckets: a partition is a small part of all. */
const TREE_LEVELS = 2;
/** Of each of the 128 partitions. */
const CACHED_MAX = 256;

/** What stands on the disk, by number. A number is never reused. */
const Item = {
  /** Changes of data that all processes have. */
  common: 0,
  /** Changes of a share. */
  changes: 1,
  /** `Share.level`. */
  level: 2,
  /** A share that is no longer held. */
  dropped: 3,
  /** `Shares.run`. */
  run: 4,
} as const;

/** Of what all processes have: what is only of use with their shares, and is kept with them. */
export const isAboutShares = (namespace: string): boolean => namespace === PLACEMENTS || namespace === KEEPERS;

export interface Share {
  readonly place: Place;
  readonly records: Records;
  /** See `Holding.level`. */
  readonly level: number;
}

/** A process while it runs, or a part of that time. */
export interface Run {
  /** What others call the process. */
  readonly name: string;
  /** Another one each time. */
  readonly id: string;
}

/** Where changes are kept. */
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

  /** `common`: what all processes have. */
  constructor(common: Records) {
    this.#common = common;
  }

  [Symbol.iterator](): IterableIterator<Share> {
    return this.#shares.values();
  }

  /** The last one that has kept something here. */
  get run(): Run | undefined {
    return this.#run;
  }

  begin(run: Run): void {
    this.#run = run;
    this.#keep((to) => writeRun(run, to));
  }

  /** From now on all is kept there; nowhere when undefined. */
  keepIn(kept: ShareJournal | undefined): void {
    this.#kept = kept;
  }

  /** Whether there is a disk. */
  get isKept(): boolean {
    return this.#kept !== undefined;
  }

  /** Resolves when all is on the disk; undefined when it is already, or when there is none. Rejects when the disk has failed. */
  written(): Promise<void> | undefined {
    return this.#kept?.written();
  }

  /** Begins one, unless it is held already. */
  hold(place: Place): Share {
    const found = this.#shares.get(keyOf(place));
    if (found !== undefined) return found;
    const records = new Records({ levels: TREE_LEVELS, cachedMax: CACHED_MAX });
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

  /** Something that was acknowledged may be missing in any of them. */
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
    // As they are before their data is looked at, which may say more by then, and never less.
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
