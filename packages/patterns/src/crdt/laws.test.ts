import { describe, expect, test } from 'vitest';
import { brokenTypes, change, isDelta, type Letters, letters } from './broken.fixture.ts';
import { checkLaws } from './index.ts';
import { randomFrom, subjects } from './laws.fixture.ts';

describe('the laws of CRDTs hold for', () => {
  for (const [at, subject] of subjects.entries())
    test(`${subject.crdt.name} (${at})`, () => {
      for (let seed = 1; seed <= 300; seed++) {
        const found = checkLaws(subject, randomFrom(seed), 14);
        expect(found === undefined ? undefined : `${found}, seed ${seed}`).toBeUndefined();
      }
    });
});

describe('checkLaws detects the violated law when', () => {
  for (const { mistake, law, subject, steps } of brokenTypes)
    test(`${mistake}: ${law}`, () => {
      const found = new Set<string | undefined>();
      for (let seed = 1; seed <= 400 && !found.has(law); seed++) found.add(checkLaws(subject, randomFrom(seed), steps));
      expect([...found]).toContain(law);
    });
});

/** Records one run of `checkLaws` on a correct type that allows at most `changesMax` mutations. */
function watched(random: (bound: number) => number, steps?: number, changesMax: number = 1000) {
  const merges: { readonly a: Letters; readonly b: Letters; readonly isHistory: boolean; readonly shows: number }[] =
    [];
  const deltas: Letters[] = [];
  let [asked, shows, looks] = [0, 0, 0];
  let isHistory = true;
  const crdt = {
    ...letters,
    merge: (a: Letters, b: Letters): Letters => {
      merges.push({ a, b, isHistory, shows });
      return letters.merge(a, b);
    },
    equals: (a: Letters, b: Letters): boolean => {
      // The history compares twice per mutation. The next comparison belongs to the first law.
      if (looks === 0) isHistory = false;
      looks -= 1;
      return letters.equals(a, b);
    },
  };
  const mutate = (...of: Parameters<typeof change>): Letters | undefined => {
    asked += 1;
    if (deltas.length === changesMax) return undefined;
    deltas.push(change(...of));
    looks = 2;
    return deltas.at(-1);
  };
  const show = ({ all }: Letters): string => {
    shows += 1;
    return [...all].sort().join('');
  };
  expect(checkLaws({ crdt, mutate, show }, random, steps)).toBeUndefined();
  return { merges, deltas, asked };
}

describe('a random history', () => {
  test('has the requested number of steps, 12 by default', () => {
    const alwaysChange = (): number => 0;
    expect(watched(alwaysChange, 5).asked).toBe(5);
    expect(watched(alwaysChange).asked).toBe(12);
  });

  test('is half mutations, a quarter full-state merges and a quarter late or duplicate deltas', () => {
    const counts = { changes: 0, states: 0, deltas: 0 };
    for (let seed = 1; seed <= 100; seed++) {
      const { merges, deltas } = watched(randomFrom(seed), 40);
      // The last merge belongs to the first law. Each mutation makes three merges, two of them with its delta.
      const history = merges.filter(({ isHistory }) => isHistory).slice(0, -1);
      const withDelta = history.filter(({ b }) => isDelta(b)).length;
      counts.changes += deltas.length;
      counts.states += history.length - withDelta - deltas.length;
      counts.deltas += withDelta - 2 * deltas.length;
    }
    const shares = Object.values(counts).map((count) => count / (100 * 40));
    for (const [at, share] of [0.5, 0.25, 0.25].entries()) expect(Math.abs(shares[at]! - share)).toBeLessThan(0.03);
  });

  test('delivers a delta to other replicas even if it is the only one', () => {
    const seeds = Array.from({ length: 20 }, (_, seed) => seed);
    const isBrought = (seed: number): boolean => {
      const { merges } = watched(randomFrom(seed), 12, 1);
      return merges.filter(({ b, isHistory }) => isHistory && isDelta(b)).length > 2;
    };
    expect(seeds.some(isBrought)).toBe(true);
  });
});

test('deltas are delivered in every order, with duplicates, and split into two groups at every position', () => {
  const orders = new Set<string>();
  const cuts = new Set<string>();
  for (let seed = 1; seed <= 600; seed++) {
    const { merges, deltas } = watched(randomFrom(seed), 6, 2);
    // `show` runs once for the final state and for five more permutations. The shuffled deltas follow, then their
    // groups.
    const shuffled = merges.filter(({ shows }) => shows === 6).map(({ b }) => deltas.indexOf(b) + 1);
    const grouping = merges.filter(({ shows }) => shows === 7);
    const inSecond = grouping.filter(({ a }) => isDelta(a)).length;
    if (deltas.length < 2) continue;
    orders.add(shuffled.join(''));
    // The second group starts from its first delta, and the first group from empty. The last merge joins the groups.
    if (shuffled.length === 2) cuts.add(`${inSecond}, ${grouping.length - inSecond - 1}`);
  }
  const [once, oneTwice, bothTwice] = [['12', '21'], ['112', '121', '211', '122', '212', '221'], ['1122', '1212', '1221', '2112', '2121', '2211']]; // biome-ignore format: by length
  expect([...orders].sort()).toEqual([...once!, ...oneTwice!, ...bothTwice!].sort());
  expect([...cuts].sort()).toEqual(['0, 1', '0, 2', '1, 0']);
});
