/** The figures of one queue, workflow or stream over some time, in memory and as they are stored. */
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import type { Values } from '../../runtime/values/values.ts';
import { decodeGroup, type ErrorGroup, encodeGroup, errorGroupOf, groupIdOf } from './error-groups.ts';
import { Histogram, type StoredHistogram } from './histogram.ts';

/** How many step names or consumer groups, and how many error groups, a stored series has at most. */
export const PARTS_MAX = 50;
const GROUPS_MAX = 20;
/** A process keeps more, so that the most frequent ones can be chosen. */
const RECORDED_MAX = 200;
/** Some places go to the errors of the last minutes. Otherwise a new error could never catch up with the old ones. */
const RECENT_GROUPS = 5;
const RECENT_MS = 900_000;
const PART_MAX_LENGTH = 512;
/** A larger series is stored with fewer parts. Every backend accepts a record of this size. */
const SERIES_MAX_LENGTH = 200_000;

export const OTHER_PART = '(other)';
export const OTHER_ERRORS = 'other';

/** A step name or consumer group, or null for the queue, workflow or stream itself. */
export type Part = string | null;

export interface ErrorCount {
  retried: number;
  failed: number;
  firstMs: number;
  lastMs: number;
}

/** `group` is an index into the series' `groups`, or -1 for the other errors. */
type StoredErrorCount = readonly [group: number, retried: number, failed: number, firstMs: number, lastMs: number];

/** `minute` counts from the Unix epoch. Of a longer interval, it is the first. */
type StoredPoint = readonly [
  minute: number,
  added: number,
  completed: number,
  backlog: number | null,
  wait: StoredHistogram | null,
  run: StoredHistogram | null,
  errors?: readonly StoredErrorCount[],
  attemptMax?: number,
  discarded?: number,
  delayMaxMs?: number,
];

export interface StoredSeries {
  /** From `encodeGroup`. */
  readonly groups: readonly string[];
  readonly parts: readonly (readonly [part: Part, points: readonly StoredPoint[]])[];
}

/** The figures of one part in one interval. */
export class Tally {
  added = 0;
  completed = 0;
  backlog: number | undefined;
  /** The highest number of an attempt that has failed and is retried. */
  attemptMax = 0;
  /** The longest delay before such a retry. */
  delayMaxMs = 0;
  /** The failures whose job or run is not kept for long enough to be reported as a problem. */
  discarded = 0;
  readonly wait: Histogram = new Histogram();
  readonly run: Histogram = new Histogram();
  /** By the key of their group in the series. */
  readonly errors: Map<string, ErrorCount> = new Map();

  count(outcome: 'retried' | 'failed'): number {
    let sum = 0;
    for (const each of this.errors.values()) sum += each[outcome];
    return sum;
  }

  measured(backlog: number): void {
    this.backlog = Math.max(this.backlog ?? 0, backlog);
  }

  addErrors(key: string, { retried, failed, firstMs, lastMs }: ErrorCount): void {
    const known = this.errors.get(key);
    this.errors.set(key, {
      retried: retried + (known?.retried ?? 0),
      failed: failed + (known?.failed ?? 0),
      firstMs: Math.min(firstMs, known?.firstMs ?? firstMs),
      lastMs: Math.max(lastMs, known?.lastMs ?? lastMs),
    });
  }

  /** @param keyOf Defines which errors are added up, if not those with the same key. */
  add(other: Tally, keyOf: (key: string) => string = String): this {
    this.added += other.added;
    this.completed += other.completed;
    if (other.backlog !== undefined) this.measured(other.backlog);
    this.attemptMax = Math.max(this.attemptMax, other.attemptMax);
    this.delayMaxMs = Math.max(this.delayMaxMs, other.delayMaxMs);
    this.discarded += other.discarded;
    this.wait.merge(other.wait.stored);
    this.run.merge(other.run.stored);
    for (const [key, count] of other.errors) this.addErrors(keyOf(key), count);
    return this;
  }

  /** @param keys The key of each group of the stored series. */
  load(point: StoredPoint, keys: readonly string[]): void {
    const [, added, completed, backlog, wait, run, errors = [], attemptMax = 0, discarded = 0, delayMaxMs = 0] = point;
    this.added += added;
    this.completed += completed;
    if (backlog !== null) this.measured(backlog);
    this.attemptMax = Math.max(this.attemptMax, attemptMax);
    this.delayMaxMs = Math.max(this.delayMaxMs, delayMaxMs);
    this.discarded += discarded;
    this.wait.merge(wait);
    this.run.merge(run);
    for (const [group, retried, failed, firstMs, lastMs] of errors)
      this.addErrors(keys[group] ?? OTHER_ERRORS, { retried, failed, firstMs, lastMs });
  }

  stored(minute: number, keys: readonly string[]): StoredPoint {
    const point = [
      minute,
      this.added,
      this.completed,
      this.backlog ?? null,
      this.wait.stored,
      this.run.stored,
    ] as const;
    if (this.errors.size === 0) return point;
    const errors = Array.from(
      this.errors,
      ([key, each]): StoredErrorCount => [keys.indexOf(key), each.retried, each.failed, each.firstMs, each.lastMs],
    );
    return [...point, errors, this.attemptMax, this.discarded, this.delayMaxMs];
  }
}

export const sumOf = (tallies: Iterable<Tally>): Tally =>
  Iterator.from(tallies).reduce((sum, each) => sum.add(each), new Tally());

/** Returns the keys with the greatest weights, the greatest first. */
const heaviest = <Key>(weights: ReadonlyMap<Key, number>, count: number): Key[] =>
  [...weights.keys()].sort((a, b) => weights.get(b)! - weights.get(a)!).slice(0, count);

export class Series {
  /** The tallies of each part, by their first minute. */
  readonly parts: Map<Part, Map<number, Tally>> = new Map();
  /** By their id. A group that cannot be decoded is undefined, and has its stored text as its key. */
  readonly groups: Map<string, ErrorGroup | undefined> = new Map();

  tally(part: Part, minute: number): Tally {
    return this.parts.get(part)?.get(minute) ?? this.#newTally(part, minute);
  }

  #newTally(part: Part, minute: number): Tally {
    return this.parts.getOrInsertComputed(part, () => new Map()).getOrInsert(minute, new Tally());
  }

  /** Like `tally`, for a name from the application, of which there may be any number. */
  boundedTally(part: Part, minute: number): Tally {
    const fits =
      part === null || this.parts.has(part) || (this.parts.size < RECORDED_MAX && part.length <= PART_MAX_LENGTH);
    return this.tally(fits ? part : OTHER_PART, minute);
  }

  /** Notes where an error has occurred, and returns the key under which to count it. */
  groupOf(error: ErrorDetails, origin: Pick<ErrorGroup, 'atMs' | 'jobId' | 'part'>): string {
    const { id, ...cause } = errorGroupOf(error);
    if (!this.groups.has(id) && this.groups.size >= RECORDED_MAX) this.#dropRareGroups();
    const part = origin.part !== undefined && origin.part.length > PART_MAX_LENGTH ? undefined : origin.part;
    return this.#addGroup(id, { ...cause, ...origin, part });
  }

  /** @param place Returns the minute under which to add a point, or undefined to leave it out. */
  load(values: Values, stored: StoredSeries, place: (minute: number) => number | undefined): this {
    const keys = stored.groups.map((text) => {
      const group = decodeGroup(values, text);
      return this.#addGroup(group === undefined ? text : groupIdOf(group), group);
    });
    for (const [part, points] of stored.parts)
      for (const point of points) {
        const minute = place(point[0]);
        if (minute !== undefined) this.tally(part, minute).load(point, keys);
      }
    return this;
  }

  /** Returns a copy in which the least active parts and the rarest errors are added up. */
  limited(partsMax: number, groupsMax: number): Series {
    const parts = new Map<Part, number>();
    for (const [part, tallies] of this.parts)
      if (part !== null && part !== OTHER_PART)
        for (const tally of tallies.values())
          parts.set(part, (parts.get(part) ?? 0) + tally.completed + tally.count('retried') + tally.count('failed'));
    const copy = new Series();
    for (const key of this.#mainGroups(groupsMax)) copy.groups.set(key, this.groups.get(key));
    const keptParts = new Set([null, ...heaviest(parts, partsMax)]);
    const keyOf = (key: string): string => (copy.groups.has(key) ? key : OTHER_ERRORS);
    for (const [part, tallies] of this.parts)
      for (const [minute, tally] of tallies)
        copy.tally(keptParts.has(part) ? part : OTHER_PART, minute).add(tally, keyOf);
    return copy;
  }

  /** Returns a copy whose times are later by `ms`, and whose tallies are later by `minutes`. */
  shifted(ms: number, minutes: number): Series {
    const copy = new Series();
    for (const [key, group] of this.groups) copy.groups.set(key, group && { ...group, atMs: group.atMs + ms });
    for (const [part, tallies] of this.parts)
      for (const [minute, tally] of tallies) {
        const { errors } = copy.tally(part, minute + minutes).add(tally);
        for (const [key, each] of errors)
          errors.set(key, { ...each, firstMs: each.firstMs + ms, lastMs: each.lastMs + ms });
      }
    return copy;
  }

  stored(values: Values): StoredSeries {
    for (let partsMax = PARTS_MAX; ; partsMax >>= 1) {
      const { parts, groups } = this.limited(partsMax, GROUPS_MAX);
      const keys = [...groups.keys()];
      const stored: StoredSeries = {
        groups: Array.from(groups, ([key, group]) => (group === undefined ? key : encodeGroup(values, group))),
        parts: Array.from(parts, ([part, tallies]) => [
          part,
          Array.from(tallies, ([minute, tally]) => tally.stored(minute, keys)),
        ]),
      };
      if (partsMax === 0 || parts.size === 1 || JSON.stringify(stored).length <= SERIES_MAX_LENGTH) return stored;
    }
  }

  *#tallies(): Generator<Tally> {
    for (const tallies of this.parts.values()) yield* tallies.values();
  }

  /** Returns the keys of the most frequent groups, and of a few that are the most frequent among the recent ones. */
  #mainGroups(count: number): Set<string> {
    const sum = new Tally();
    for (const { errors } of this.#tallies())
      for (const [key, each] of errors) if (key !== OTHER_ERRORS) sum.addErrors(key, each);
    const weights = new Map(Array.from(sum.errors, ([key, { retried, failed }]) => [key, retried + failed]));
    const all = heaviest(weights, Number.POSITIVE_INFINITY);
    const latestMs = sum.errors.values().reduce((ms, { lastMs }) => Math.max(ms, lastMs), 0);
    const rest = all.splice(count - RECENT_GROUPS);
    const recent = rest.filter((key) => sum.errors.get(key)!.lastMs > latestMs - RECENT_MS);
    return new Set([...new Set([...all, ...recent, ...rest])].slice(0, count));
  }

  /** Makes room for new groups, one of which may turn out to be the most frequent. */
  #dropRareGroups(): void {
    const kept = this.#mainGroups(RECORDED_MAX / 2);
    for (const key of this.groups.keys()) if (!kept.has(key)) this.groups.delete(key);
    for (const tally of this.#tallies())
      for (const [key, count] of tally.errors) {
        if (key === OTHER_ERRORS || kept.has(key)) continue;
        tally.errors.delete(key);
        tally.addErrors(OTHER_ERRORS, count);
      }
  }

  #addGroup(key: string, group: ErrorGroup | undefined): string {
    const known = this.groups.get(key);
    if (known === undefined || group === undefined || group.atMs >= known.atMs) this.groups.set(key, group);
    return key;
  }
}
