import { expect, test } from 'vitest';
import type { Line } from './line.ts';
import { Placement } from './placement.ts';
import { PARTITIONS, type Ring } from './ring.ts';
import { standingIn } from './standing-in.ts';

const owners = ['a', 'b', 'c'];
const placement = new Placement(1, 'a', { owners, next: owners });

/** For each partition, who takes the part of `a` and `b`. */
function standIns(names: string): string[][] {
  const ring = { keepers: [...names].map((name) => ({ name })) } as unknown as Ring;
  const line = { isUp: (name: string) => name > 'b' } as unknown as Line;
  return Array.from({ length: PARTITIONS }, (_, partition) =>
    standingIn(placement, { replicas: 3, partition }, { ring, line }).slice(1),
  );
}

test('all others stand in for some partitions, and go on when one of them has gone', () => {
  const before = standIns('abcdefgh');
  expect([...new Set(before.flat())].sort()).toEqual([...'defgh']);
  const after = standIns('abcdefg');
  for (const [partition, names] of before.entries())
    expect(after[partition]).toEqual(expect.arrayContaining(names.filter((name) => name !== 'h')));
});

test('where too few are left, those stand in who are there', () => {
  expect(standIns('abcd')[0]).toEqual(['d']);
  expect(standIns('abc')[0]).toEqual([]);
});

test('one of another zone than that of the copy that is left stands in first', () => {
  const keepers = [...'abcdefgh'].map((name) => ({ name, zone: 'cdef'.includes(name) ? 'east' : 'west' }));
  const ring = { keepers } as unknown as Ring;
  const line = { isUp: (name: string) => name > 'b' } as unknown as Line;
  for (let partition = 0; partition < PARTITIONS; partition++)
    expect(standingIn(placement, { replicas: 3, partition }, { ring, line }).join('')).toMatch(/[gh]/);
});
