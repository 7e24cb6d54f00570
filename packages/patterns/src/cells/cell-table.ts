/**
 * An immutable routing table from keys to cells. A key hashes to one of a fixed number of buckets, and the table maps
 * buckets to cells. Individual keys, such as large tenants, can be pinned to a cell. See AWS, "Reducing the Scope of
 * Impact with Cell-Based Architecture" (two-step mapping).
 *
 * A unit is a bucket or a pinned key, and moves as a whole. Each table has an epoch and records the epoch at which each
 * unit reached its cell, so that stale routing can be detected.
 */
import { textKey } from '../base/index.ts';
import { PARTITIONS_MAX, partitionOf } from '../partitioning/fixed-partitions.ts';

/** The name of a unit: `#` and a bucket number (`#17`), or `=` and a pinned key (`=acme`). */
export type Unit = string;

export interface Home {
  readonly cell: string;
  /** The epoch of the table in which the unit came to this cell. */
  readonly since: number;
}

/** A table as plain data. */
export interface CellTableData {
  readonly epoch: number;
  readonly buckets: readonly Home[];
  readonly pins: readonly (readonly [key: string, home: Home])[];
}

export const PINS_MAX = 10_000;

/** An immutable routing table from keys to cells. */
export class CellTable {
  /** Grows by one with each change. */
  readonly epoch: number;
  readonly #buckets: readonly Home[];
  readonly #pins: ReadonlyMap<string, Home>;

  private constructor(epoch: number, buckets: readonly Home[], pins: ReadonlyMap<string, Home>) {
    this.epoch = epoch;
    this.#buckets = buckets;
    this.#pins = pins;
  }

  /**
   * Creates the initial table, at epoch 1, with bucket b in `cells[b]`. Use far more buckets than you will ever have
   * cells. Throws `RangeError` unless there are 1 to 65,536 buckets.
   */
  static of(cells: readonly string[]): CellTable {
    return CellTable.restore({ epoch: 1, buckets: cells.map((cell) => ({ cell, since: 1 })), pins: [] });
  }

  /**
   * Restores a stored table. Throws `RangeError` for an invalid epoch, an invalid number of buckets or too many pins.
   */
  static restore({ epoch, buckets, pins }: CellTableData): CellTable {
    if (buckets.length < 1 || buckets.length > PARTITIONS_MAX)
      throw new RangeError(`a table must have 1 to ${PARTITIONS_MAX} buckets, got ${buckets.length}`);
    // An invalid epoch would make tables incomparable.
    if (!Number.isSafeInteger(epoch)) throw new RangeError(`epoch must be a whole number, not ${epoch}`);
    if (pins.length > PINS_MAX) throw new RangeError(`a table can have at most ${PINS_MAX} pins, got ${pins.length}`);
    return new CellTable(epoch, buckets, new Map(pins));
  }

  get data(): CellTableData {
    return { epoch: this.epoch, buckets: this.#buckets, pins: [...this.#pins] };
  }

  get bucketCount(): number {
    return this.#buckets.length;
  }

  /** All pinned keys. */
  get pins(): readonly string[] {
    return [...this.#pins.keys()];
  }

  bucketOf(key: string): number {
    return partitionOf(key, this.#buckets.length);
  }

  /** Returns the key's own unit if it is pinned, otherwise its bucket. O(length of the key). */
  unitOf(key: string): Unit {
    return this.#pins.has(textKey(key)) ? keyUnit(key) : bucketUnit(this.bucketOf(key));
  }

  /** Where a key is served. */
  homeOf(key: string): Home {
    return this.#pins.get(textKey(key)) ?? this.homeOfBucketOf(key);
  }

  /** Returns the home of the key's bucket, ignoring any pin. */
  homeOfBucketOf(key: string): Home {
    return this.#buckets[this.bucketOf(key)]!;
  }

  /** Returns a unit's home. An unpinned key has its bucket's home. Throws `RangeError` for an unknown bucket. */
  homeOfUnit(unit: Unit): Home {
    const key = keyOf(unit);
    if (key !== undefined) return this.homeOf(key);
    const home = this.#buckets[numberOf(unit)];
    if (home === undefined) throw new RangeError(`there is no bucket ${unit}: they are numbered from 0`);
    return home;
  }

  /** The cells that own at least one unit. */
  get cells(): ReadonlySet<string> {
    return new Set([...this.#buckets, ...this.#pins.values()].map(({ cell }) => cell));
  }

  /** Returns the next table, with the unit in `cell`. Moving a key pins it. O(buckets). */
  move(unit: Unit, cell: string): CellTable {
    const epoch = this.epoch + 1;
    const home: Home = { cell, since: epoch };
    const key = keyOf(unit);
    if (key !== undefined) {
      if (this.#pins.size >= PINS_MAX && !this.#pins.has(key))
        throw new RangeError(`cannot pin another key: a table can have at most ${PINS_MAX} pins`);
      return new CellTable(epoch, this.#buckets, new Map(this.#pins).set(key, home));
    }
    this.homeOfUnit(unit);
    return new CellTable(epoch, this.#buckets.with(numberOf(unit), home), this.#pins);
  }

  /**
   * Returns the next table, without the key's pin. Throws `RangeError` unless the key is already in its bucket's cell.
   */
  unpin(key: string): CellTable {
    const name = textKey(key);
    const pinned = this.#pins.get(name);
    const bucket = this.homeOfBucketOf(name);
    if (pinned?.cell !== bucket.cell)
      throw new RangeError(
        `${JSON.stringify(key)} must be moved to ${bucket.cell}, where its bucket is, to be unpinned`,
      );
    const pins = new Map(this.#pins);
    pins.delete(name);
    return new CellTable(this.epoch + 1, this.#buckets, pins);
  }
}

export function bucketUnit(bucket: number): Unit {
  return `#${bucket}`;
}

export function keyUnit(key: string): Unit {
  return `=${key}`;
}

/** Returns the key of a key unit, or undefined for a bucket. */
export function keyOf(unit: Unit): string | undefined {
  return unit.startsWith('=') ? unit.slice(1) : undefined;
}

/** Returns the unit's bucket number. For a key, this is the bucket it hashes to. */
export function bucketOfUnit(unit: Unit, bucketCount: number): number {
  const key = keyOf(unit);
  return key === undefined ? numberOf(unit) : partitionOf(key, bucketCount);
}

/** Returns the bucket number, or NaN if the unit is not a bucket. */
function numberOf(unit: Unit): number {
  return /^#\d+$/.test(unit) ? Number(unit.slice(1)) : Number.NaN;
}
