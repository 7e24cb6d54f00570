/** Database rows often have numeric ids, which JavaScript callers pass as keys without converting them. */
import { expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import {
  Directory,
  HashRing,
  HotPartitions,
  hashKey,
  jumpKey,
  Ketama,
  KeyRanges,
  Maglev,
  PartitionTable,
  type Placement,
  partitionOf,
  Rendezvous,
  saltedKey,
  splitPoint,
  unsaltedKey,
} from './index.ts';

/** Bypasses the type check, as a JavaScript caller could. */
const untyped = (key: unknown): string => key as string;

const ids = ['a', 'b', 'c', 'd'];
const nodes = ids.map((id) => ({ id }));
const ranges = KeyRanges.whole(['a']).split('5');
const table = PartitionTable.empty(64);
const PLACES: Readonly<Record<string, (key: string) => string | number>> = {
  hashKey,
  partitionOf: (key) => partitionOf(key, 64),
  jumpKey: (key) => jumpKey(key, 64),
  'PartitionTable.partitionOf': (key) => table.partitionOf(key),
  'HashRing.ownerOf': (key) => HashRing.of(nodes).ownerOf(key),
  'HashRing.preferenceList': (key) => HashRing.of(nodes).preferenceList(key, 3).join(),
  'Rendezvous.ownerOf': (key) => Rendezvous.of(nodes).ownerOf(key),
  'Maglev.ownerOf': (key) => Maglev.of(nodes, { tableSize: 1009 }).ownerOf(key),
  'Ketama.serverOf': (key) => Ketama.of(ids.map((host) => ({ host }))).serverOf(key).host,
  'KeyRanges.rangeOf': (key) => ranges.rangeOf(key).id,
  'KeyRanges.overlapping': (key) => ranges.overlapping(key, untyped(9999)).length,
  saltedKey: (key) => unsaltedKey(saltedKey(key, 4, 3)),
};

for (const [name, placeOf] of Object.entries(PLACES)) {
  test(`${name} treats a number as its string form and rejects other types`, () => {
    for (const id of [0, 7, 4711, 52, 2 ** 40, 3n]) expect(placeOf(untyped(id))).toBe(placeOf(String(id)));
    expect(new Set(Array.from({ length: 100 }, (_, id) => placeOf(untyped(id)))).size).toBeGreaterThan(1);
    for (const none of [undefined, null, Number.NaN, {}])
      expect(() => placeOf(untyped(none))).toThrow(/must be a string or a number/);
  });
}

test('a directory treats a number and its string form as the same key', () => {
  const directory = new Directory({ keysMax: 10 });
  directory.add(untyped(7), 'a');
  expect(directory.lookup('7')?.home).toBe('a');
  expect(directory.add('7', 'b').kind).toBe('conflict');
  expect(directory.remove(untyped(7), 1).kind).toBe('done');
  expect([directory.size, directory.servedBy('a')]).toEqual([0, []]);
  expect(() => directory.lookup(untyped(undefined))).toThrow(/must be a string or a number/);
});

test('hot-key detection treats a number and its string form as the same key', () => {
  const hot = new HotPartitions({ partitions: 8, partitionOf: (key) => partitionOf(key, 8) }, Instant.of(0));
  const now = Instant.of(10_000);
  hot.record('read', '7', now, 2_000);
  hot.record('read', untyped(7), now, 2_000);
  expect(hot.advise(now).map((advice) => advice.kind === 'cache' && advice.key)).toEqual(['7']);
});

test('splitPoint returns a string for numeric samples', () => {
  expect(splitPoint([3, 5, 7, 9].map(untyped), '')).toBe('7');
});

test('nodes with numeric ids own keys and keep their ids as given', () => {
  const numbered = [9, 10, 11].map((id) => ({ id: untyped(id) }));
  const named = numbered.map(({ id }) => ({ id: String(id) }));
  const placements: readonly ((of: typeof nodes) => Placement)[] = [
    (of) => HashRing.of(of),
    (of) => Rendezvous.of(of),
    (of) => Maglev.of(of, { tableSize: 1009 }),
  ];
  for (const of of placements) {
    const [numbers, names] = [of(numbered), of(named)];
    const owners = Array.from({ length: 100 }, (_, i) => numbers.ownerOf(`k${i}`));
    expect(new Set(owners)).toEqual(new Set([9, 10, 11]));
    expect(owners.map(String)).toEqual(owners.map((_, i) => names.ownerOf(`k${i}`)));
  }
  expect(() => HashRing.of([{ id: untyped(1) }, { id: '1' }])).toThrow(/differ/);
  expect(() => HashRing.of([{ id: untyped(undefined) }])).toThrow('the id of a node must be a string or a number');
});

test('a range split at a number starts at its string form', () => {
  expect(KeyRanges.whole([]).split(untyped(5)).rangeOf('5').start).toBe('5');
});

test('a node with a numeric id can be removed or updated by its string form', () => {
  const nodes = [5, 6].map((id) => ({ id: untyped(id) }));
  for (const placement of [HashRing.of(nodes), Maglev.of(nodes), Rendezvous.of(nodes)]) {
    expect(placement.without('5').nodes).toEqual([{ id: 6 }]);
    expect(placement.with({ id: '5', weight: 2 }).nodes).toEqual([{ id: '5', weight: 2 }, { id: 6 }]);
  }
});
