/**
 * Key-range partitions: the ordered key space is divided into ranges that split as they grow and merge as they shrink.
 * Scans stay local, and partitions stay balanced for any key distribution. Chang et al., "Bigtable", OSDI 2006, section
 * 5.1 (tablets); Joshi, "Patterns of Distributed Systems", "Key-Range Partitions".
 *
 * Keys are compared by code unit, like `<`. Numbers are compared as strings (see `textKey`). Convert binary keys with
 * `binaryFromBytes` from `base`. Immutable.
 */
import { textKey } from '../base/index.ts';

export interface KeyRange {
  /**
   * Never reused. A split gives both halves new ids, so that a message for the old range is not applied to one of them.
   */
  readonly id: number;
  /** The inclusive lower bound, or '' for the first range. */
  readonly start: string;
  /** The exclusive upper bound, or undefined for the last range. */
  readonly end: string | undefined;
  /** The nodes that hold it, the leader first. */
  readonly replicas: readonly string[];
}

export const KEY_RANGES_MAX = 1_000_000;

export class KeyRanges {
  /** Increases by one with each change. */
  readonly epoch: number;
  /** The ranges in ascending order. They cover the key space without overlap. */
  readonly ranges: readonly KeyRange[];
  /** The id of the next range to be created. */
  readonly nextId: number;

  private constructor(epoch: number, ranges: readonly KeyRange[], nextId: number) {
    this.epoch = epoch;
    this.ranges = ranges;
    this.nextId = nextId;
  }

  /** Creates a table with a single range, with id 1, that covers all keys. */
  static whole(replicas: readonly string[]): KeyRanges {
    return new KeyRanges(0, [{ id: 1, start: '', end: undefined, replicas }], 2);
  }

  /** Restores stored ranges. Throws `RangeError` if they have a gap or overlap, or if an id is not below `nextId`. */
  static of(epoch: number, ranges: readonly KeyRange[], nextId: number): KeyRanges {
    if (ranges.length < 1 || ranges.length > KEY_RANGES_MAX)
      throw new RangeError(`there must be 1 to ${KEY_RANGES_MAX} ranges, got ${ranges.length}`);
    if (!Number.isSafeInteger(epoch) || epoch < 0)
      throw new RangeError(`the epoch of ranges must be a non-negative integer, got ${epoch}`);
    if (!Number.isSafeInteger(nextId)) throw new RangeError(`nextId must be a whole number, got ${nextId}`);
    ranges.forEach((range, i) => {
      const start = i === 0 ? '' : ranges[i - 1]!.end;
      const isLast = i === ranges.length - 1;
      const ends = range.end === undefined ? isLast : !isLast && range.end > range.start;
      if (range.start !== start || !ends)
        throw new RangeError(`range ${range.id} must begin where the one before it ends, and end later`);
      if (!(range.id < nextId))
        throw new RangeError(`range ${range.id} must have an id below nextId, which is ${nextId}`);
    });
    if (new Set(ranges.map(({ id }) => id)).size < ranges.length) throw new RangeError('the ids of ranges must differ');
    return new KeyRanges(epoch, ranges, nextId);
  }

  /** The range of a key. O(log ranges) comparisons; allocates nothing. */
  rangeOf(key: string): KeyRange {
    return this.ranges[this.#indexOf(key)]!;
  }

  /** Returns the leader of a key's range, or undefined if the range is unassigned. */
  ownerOf(key: string): string | undefined {
    return this.rangeOf(key).replicas[0];
  }

  /**
   * Returns the ranges that overlap `[start, end)`, in ascending order. Omit `end` for no upper bound. O(log ranges +
   * result).
   */
  overlapping(start: string, end?: string): KeyRange[] {
    const until = end === undefined ? undefined : textKey(end);
    if (until !== undefined && until <= textKey(start)) return [];
    const found: KeyRange[] = [];
    for (let i = this.#indexOf(start); i < this.ranges.length; i++) {
      const range = this.ranges[i]!;
      if (until !== undefined && range.start >= until) break;
      found.push(range);
    }
    return found;
  }

  /**
   * Splits the range that contains `at`, so that the second half starts at `at`. Both halves keep the replicas, so no
   * data moves. Throws `RangeError` if a range already starts there, or if there are too many ranges.
   */
  split(at: string): KeyRanges {
    const cut = textKey(at);
    const index = this.#indexOf(cut);
    const { id, start, end, replicas } = this.ranges[index]!;
    if (start === cut)
      throw new RangeError(`range ${id} begins at ${JSON.stringify(cut)} already: split it at a later key`);
    const parts: KeyRange[] = [
      { id: this.nextId, start, end: cut, replicas },
      { id: this.nextId + 1, start: cut, end, replicas },
    ];
    return this.#with(index, 1, parts, this.nextId + 2);
  }

  /**
   * Merges a range with its successor. Throws `RangeError` if the range is unknown or the last one, or if the two have
   * different replicas. In that case, move one of them first.
   */
  merge(id: number): KeyRanges {
    const index = this.#indexOfId(id);
    const [left, right] = [this.ranges[index]!, this.ranges[index + 1]];
    if (right === undefined) throw new RangeError(`range ${id} is the last one: it has no successor to merge with`);
    const held = new Set(left.replicas);
    if (left.replicas.length !== right.replicas.length || !right.replicas.every((node) => held.has(node)))
      throw new RangeError(`ranges ${id} and ${right.id} must be held by the same nodes before they are joined`);
    const joined: KeyRange = { id: this.nextId, start: left.start, end: right.end, replicas: left.replicas };
    return this.#with(index, 2, [joined], this.nextId + 1);
  }

  /** Assigns a range to other nodes. It keeps its id. Throws `RangeError` if the range is unknown. */
  move(id: number, replicas: readonly string[]): KeyRanges {
    const index = this.#indexOfId(id);
    return this.#with(index, 1, [{ ...this.ranges[index]!, replicas }], this.nextId);
  }

  #with(index: number, count: number, ranges: readonly KeyRange[], nextId: number): KeyRanges {
    if (this.ranges.length - count + ranges.length > KEY_RANGES_MAX)
      throw new RangeError(`the limit of ${KEY_RANGES_MAX} ranges is reached: merge some ranges first`);
    return new KeyRanges(this.epoch + 1, this.ranges.toSpliced(index, count, ...ranges), nextId);
  }

  #indexOf(key: string): number {
    const { ranges } = this;
    const text = textKey(key);
    let low = 0;
    let high = ranges.length;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (ranges[middle]!.start <= text) low = middle;
      else high = middle;
    }
    return low;
  }

  #indexOfId(id: number): number {
    const index = this.ranges.findIndex((range) => range.id === id);
    if (index < 0)
      throw new RangeError(`there is no range ${id}; it may have been split or merged, so look up its keys again`);
    return index;
  }
}
