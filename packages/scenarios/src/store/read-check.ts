/** Checks whether the result of a read is possible, given the recorded writes. */
import type { Violations } from '../core/violations.ts';
import type { Entry, Setting, WriteHistory } from './write-history.ts';

/** Decides whether a read is required to see a write. */
export type IsDue = (entry: Entry) => boolean;

/** Up to this many writes with unknown outcome, all their subset sums are checked. */
const OPEN_MAX = 24;

export class ReadCheck {
  readonly #writeHistory: WriteHistory;
  readonly #violations: Violations;

  constructor(writeHistory: WriteHistory, violations: Violations) {
    this.#writeHistory = writeHistory;
    this.#violations = violations;
  }

  /** Checks a counter read. `due` holds the writes that had to be visible throughout the read. */
  count(reader: string, place: string, found: number, due: ReadonlySet<Entry>): void {
    const counted = this.#writeHistory.increments.filter((each) => each.place === place && each.fate !== 'refused');
    const least = sum(counted.filter((each) => due.has(each)).map(({ by }) => by));
    const open = counted.flatMap((each) => (due.has(each) ? [] : [each.by]));
    if (canBeSum(found - least, open)) return;
    const known = `${least} were acknowledged, and ${open.length} other increments may each count once`;
    this.#violations.report('counter', `${reader} reads ${found} at ${place}: ${known}`);
  }

  items(reader: string, place: string, found: readonly string[], due: ReadonlySet<Entry>): void {
    const { items, removals } = this.#writeHistory;
    const there = new Set(found);
    for (const [id, item] of items)
      if (item.place === place && due.has(item) && !there.has(id) && !this.#writeHistory.mayBeRemoved(id))
        this.#violations.report('set', `${reader} is missing ${id} at ${place}: it was added and never removed`);
    for (const id of found) {
      const item = items.get(id);
      if (item?.place !== place)
        this.#violations.report('set', `${reader} reads ${id} at ${place}, which was never added there`);
      else if (item.fate === 'refused')
        this.#violations.report(
          'refused',
          `${reader} reads ${id} at ${place}, although adding it was reported as not applied`,
        );
    }
    for (const removal of removals)
      for (const id of removal.items)
        if (due.has(removal) && there.has(id))
          this.#violations.report('set', `${reader} reads ${id} at ${place}, although it was removed`);
  }

  /** Checks a register read. With `isAll`, the read must return all concurrent values, not only the latest. */
  values(reader: string, place: string, found: readonly string[], due: ReadonlySet<Entry>, isAll: boolean): void {
    const written = [...this.#writeHistory.settings.values()].filter((each) => each.place === place);
    const must = written.filter((each) => due.has(each));
    if (must.length > 0 && found.length === 0)
      this.#violations.report('register', `${reader} reads no value at ${place}, although one was set`);
    const replaced = new Set(must.flatMap(({ over }) => over));
    for (const id of found) this.#value(reader, place, id, replaced);
    const lacks = (setting: Setting): boolean =>
      !found.includes(setting.id) && !this.#writeHistory.mayBeReplaced(setting);
    for (const setting of isAll ? must.filter(lacks) : [])
      this.#violations.report('register', `${reader} is missing ${setting.id} at ${place}: it was never overwritten`);
  }

  #value(reader: string, place: string, id: string, replaced: ReadonlySet<string>): void {
    const setting = this.#writeHistory.settings.get(id);
    if (setting?.place !== place)
      this.#violations.report('register', `${reader} reads ${id} at ${place}, which was never written there`);
    else if (setting.fate === 'refused')
      this.#violations.report(
        'refused',
        `${reader} reads ${id} at ${place}, although setting it was reported as not applied`,
      );
    else if (replaced.has(id))
      this.#violations.report('register', `${reader} reads ${id} at ${place}, although it was overwritten`);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/** Checks whether a subset of `numbers` sums to `wanted`. For many numbers, it checks only the range. */
function canBeSum(wanted: number, numbers: readonly number[]): boolean {
  if (numbers.length > OPEN_MAX) return wanted >= 0 && wanted <= sum(numbers);
  const half = numbers.length >> 1;
  const others = new Set(sumsOf(numbers.slice(half)));
  return sumsOf(numbers.slice(0, half)).some((some) => others.has(wanted - some));
}

function sumsOf(numbers: readonly number[]): readonly number[] {
  const sums = [0];
  for (const each of numbers) for (let at = sums.length; at > 0; at--) sums.push(sums[at - 1]! + each);
  return sums;
}
