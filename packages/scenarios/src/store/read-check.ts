/** Checks whether the result of a read is possible, given the recorded writes. */
import type { Violations } from '../core/violations.ts';
import type { RecordedWrite, RegisterWrite, WriteHistory } from './write-history.ts';

/** Decides whether a read is required to see a write. */
export type MustBeVisible = (entry: RecordedWrite) => boolean;

/**
 * Up to this many increments that a read may or may not include, the counter is compared with every possible sum. Above
 * it, only the lower and upper bounds are checked.
 */
const UNCERTAIN_MAX = 24;

export class ReadCheck {
  readonly #writeHistory: WriteHistory;
  readonly #violations: Violations;

  constructor(writeHistory: WriteHistory, violations: Violations) {
    this.#writeHistory = writeHistory;
    this.#violations = violations;
  }

  /** Checks a counter read. `required` holds the writes that had to be visible throughout the read. */
  count(reader: string, location: string, found: number, required: ReadonlySet<RecordedWrite>): void {
    const counted = this.#writeHistory.increments.filter(
      (each) => each.location === location && each.outcome !== 'refused',
    );
    const least = sum(counted.filter((each) => required.has(each)).map(({ by }) => by));
    const uncertain = counted.flatMap((each) => (required.has(each) ? [] : [each.by]));
    if (canBeSum(found - least, uncertain)) return;
    const known = `the increments that it must include total ${least}, and no subset of the other ${uncertain.length} explains the difference`;
    this.#violations.report('counter', `${reader} reads ${found} at ${location}: ${known}`);
  }

  items(reader: string, location: string, found: readonly string[], required: ReadonlySet<RecordedWrite>): void {
    const { items, removals } = this.#writeHistory;
    const present = new Set(found);
    for (const [id, item] of items)
      if (item.location === location && required.has(item) && !present.has(id) && !this.#writeHistory.mayBeRemoved(id))
        this.#violations.report('set', `${reader} is missing ${id} at ${location}: it was added and never removed`);
    for (const id of found) {
      const item = items.get(id);
      if (item?.location !== location)
        this.#violations.report('set', `${reader} reads ${id} at ${location}, which was never added there`);
      else if (item.outcome === 'refused')
        this.#violations.report(
          'refused',
          `${reader} reads ${id} at ${location}, although adding it was reported as not applied`,
        );
    }
    for (const removal of removals)
      for (const id of removal.items)
        if (required.has(removal) && present.has(id))
          this.#violations.report('set', `${reader} reads ${id} at ${location}, although it was removed`);
  }

  /**
   * Checks a register read. With `returnsConcurrent`, the read must return all concurrent values, not only the latest.
   */
  values(
    reader: string,
    location: string,
    found: readonly string[],
    required: ReadonlySet<RecordedWrite>,
    returnsConcurrent: boolean,
  ): void {
    const written = [...this.#writeHistory.registerWrites.values()].filter((each) => each.location === location);
    const must = written.filter((each) => required.has(each));
    if (must.length > 0 && found.length === 0)
      this.#violations.report('register', `${reader} reads no value at ${location}, although one was set`);
    const replaced = new Set(must.flatMap(({ overwritten }) => overwritten));
    for (const id of found) this.#value(reader, location, id, replaced);
    const lacks = (registerWrite: RegisterWrite): boolean =>
      !found.includes(registerWrite.id) && !this.#writeHistory.mayBeReplaced(registerWrite);
    for (const registerWrite of returnsConcurrent ? must.filter(lacks) : [])
      this.#violations.report(
        'register',
        `${reader} is missing ${registerWrite.id} at ${location}: it was never overwritten`,
      );
  }

  #value(reader: string, location: string, id: string, replaced: ReadonlySet<string>): void {
    const registerWrite = this.#writeHistory.registerWrites.get(id);
    if (registerWrite?.location !== location)
      this.#violations.report('register', `${reader} reads ${id} at ${location}, which was never written there`);
    else if (registerWrite.outcome === 'refused')
      this.#violations.report(
        'refused',
        `${reader} reads ${id} at ${location}, although setting it was reported as not applied`,
      );
    else if (replaced.has(id))
      this.#violations.report('register', `${reader} reads ${id} at ${location}, although it was overwritten`);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/** Checks whether a subset of `numbers` sums to `wanted`. For many numbers, it checks only the range. */
function canBeSum(wanted: number, numbers: readonly number[]): boolean {
  if (numbers.length > UNCERTAIN_MAX) return wanted >= 0 && wanted <= sum(numbers);
  const half = numbers.length >> 1;
  const others = new Set(sumsOf(numbers.slice(half)));
  return sumsOf(numbers.slice(0, half)).some((some) => others.has(wanted - some));
}

function sumsOf(numbers: readonly number[]): readonly number[] {
  const sums = [0];
  for (const each of numbers) for (let at = sums.length; at > 0; at--) sums.push(sums[at - 1]! + each);
  return sums;
}
