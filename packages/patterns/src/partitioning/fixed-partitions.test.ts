import { describe, expect, test } from 'vitest';
import { hashKey, PartitionTable, partitionOf } from './index.ts';

describe('fixed partitions', () => {
  test('a key’s partition is its hash modulo the partition count', () => {
    const table = PartitionTable.empty(12);
    const later = table.change([[3, ['a']]]);
    for (let i = 0; i < 200; i++) {
      expect(table.partitionOf(`key ${i}`)).toBe(hashKey(`key ${i}`) % 12);
      expect(later.partitionOf(`key ${i}`)).toBe(partitionOf(`key ${i}`, 12));
    }
  });

  test('change returns a table with the next epoch and leaves the old one unchanged', () => {
    const table = PartitionTable.of(4, [['a', 'b'], ['b'], []]);
    const next = table.change([[2, ['c', 'a']]]);
    expect([table.epoch, next.epoch]).toEqual([4, 5]);
    expect(table.replicas[2]).toEqual([]);
    expect(next.replicas).toEqual([['a', 'b'], ['b'], ['c', 'a']]);
    expect([next.heldBy('a'), next.heldBy('c'), next.heldBy('x')]).toEqual([[0, 2], [2], []]);
  });

  test('returns a key’s replicas, leader first', () => {
    const table = PartitionTable.of(0, [['a', 'b'], []]);
    const [first, second] = [0, 1].map(
      (wanted) => [...Array(20).keys()].map(String).find((key) => partitionOf(key, 2) === wanted)!,
    );
    expect([table.ownerOf(first!), table.replicasOf(first!)]).toEqual(['a', ['a', 'b']]);
    expect(table.ownerOf(second!)).toBeUndefined();
  });

  test('reports whether the table or the request is stale', () => {
    const table = PartitionTable.of(5, [[]]);
    expect([4, 5, 6].map((epoch) => table.standing(epoch))).toEqual(['ahead', 'current', 'behind']);
  });

  test('rejects invalid tables', () => {
    expect(() => PartitionTable.empty(0)).toThrow(/1 to 65536 partitions/);
    expect(() => PartitionTable.empty(65_537)).toThrow(RangeError);
    expect(() => PartitionTable.empty(1.5)).toThrow(/1 to 65536 partitions, got 1.5/);
    for (const count of [0, -1, 1.5, Number.NaN]) expect(() => partitionOf('key', count)).toThrow(RangeError);
    expect(() => PartitionTable.of(Number.NaN, [[]])).toThrow(/epoch of a table must be a non-negative integer/);
    expect(() => PartitionTable.empty(2).change([[2, ['a']]])).toThrow(/no partition 2/);
    expect(() => PartitionTable.empty(2).change([[1, ['a', 'a']]])).toThrow(/partition 1 must be distinct/);
  });
});

test('tables that adopt the same entries in any order are equal', () => {
  const entries = [
    { epoch: 1, by: 'z', nodes: ['a'] },
    { epoch: 2, by: 'a', nodes: ['b'] },
    { epoch: 2, by: 'b', nodes: ['c'] },
  ];
  for (const order of [entries, entries.toReversed()]) {
    const table = order.reduce((before, entry) => before.adopt(1, entry), PartitionTable.empty(2));
    expect([table.entries, table.heldBy('c'), table.heldBy('b')]).toEqual([[undefined, entries[2]], [1], []]);
    expect(table.adopt(1, { ...entries[2]! })).toBe(table);
    expect(() => table.adopt(2, entries[0]!)).toThrow(RangeError);
  }
});
