import { expect, test } from 'vitest';
import { type Owners, sameNames } from './placement.ts';
import { hasQuorum, planStep } from './plan.ts';

const PARTITIONS = 24;
const nodes = (names: string) => [...names].map((id) => ({ id }));
const stable = (names: string): Owners => ({ owners: [...names], next: [...names] });

/** Plans and completes moves until nothing changes. Returns the number of moves. */
function settle(members: string, gone: string, current: (Owners | undefined)[]): number {
  for (let steps = 0; ;) {
    const changes = planStep({
      replicas: 3,
      members: nodes(members),
      gone: new Set(gone),
      present: new Set(members),
      lost: new Set(),
      current,
    });
    if (changes.length === 0) return steps;
    for (const [partition, { owners, next }] of changes) {
      expect(next.filter((owner) => !owners.includes(owner)).length).toBeLessThanOrEqual(1);
      expect(owners.filter((owner) => !next.includes(owner)).length).toBeLessThanOrEqual(1);
      if (!sameNames(owners, next)) steps += 1;
      current[partition] = { owners: next, next };
    }
  }
}

test('the first plan assigns every partition to three nodes', () => {
  const current: (Owners | undefined)[] = Array(PARTITIONS).fill(undefined);
  expect(settle('abcd', '', current)).toBe(0);
  expect(current.every((placed) => new Set(placed!.owners).size === 3)).toBe(true);
});

test('a new node gets its share, one owner per partition at a time, and nothing else moves', () => {
  const current = Array.from({ length: PARTITIONS }, () => stable('abc'));
  expect(settle('abcd', '', current)).toBe((PARTITIONS * 3) / 4);
});

test('a node that is gone is replaced, and the other owners stay', () => {
  const current = Array.from({ length: PARTITIONS }, () => stable('abc'));
  expect(settle('abd', 'c', current)).toBe(PARTITIONS);
  expect(current.every((placed) => sameNames(placed!.owners, ['a', 'b', 'd']))).toBe(true);
});

test('with fewer nodes than replicas each owns everything, and one node alone has no quorum', () => {
  const current: (Owners | undefined)[] = [undefined];
  expect(hasQuorum({ replicas: 3, members: nodes('ab'), present: new Set('a') })).toBe(false);
  settle('ab', '', current);
  expect(current).toEqual([stable('ab')]);
});

test('a partition with most owners unreachable is not reassigned', () => {
  const current = [stable('abc'), stable('ade')];
  const request = { replicas: 3, members: nodes('acde'), gone: new Set('b'), lost: new Set<string>(), current };
  expect(planStep({ ...request, present: new Set('ade') })).toEqual([]);
  expect(planStep({ ...request, present: new Set('acde') }).map(([partition]) => partition)).toEqual([0]);
});

test('lost owners are not waited for, and a partition with only lost owners starts again', () => {
  const current = [stable('abc'), stable('ab')];
  const [gone, lost, present] = [new Set('ab'), new Set('ab'), new Set('cde')];
  const changes = planStep({ replicas: 3, members: nodes('cde'), gone, lost, present, current });
  expect(changes.map(([, { owners }]) => owners.length)).toEqual([1, 3]);
});

test('a move in progress is left alone unless it needs a node that is gone', () => {
  const request = {
    replicas: 3,
    lost: new Set<string>(),
    current: [{ owners: ['a', 'b', 'c'], next: ['a', 'b', 'd'] }],
  };
  expect(planStep({ ...request, members: nodes('abde'), gone: new Set(), present: new Set('abde') })).toEqual([]);
  const again = planStep({ ...request, members: nodes('abe'), gone: new Set('cd'), present: new Set('abe') });
  expect(again).toEqual([[0, { owners: ['a', 'b'], next: ['a', 'b', 'e'] }]]);
});

test('a partition stays in every zone at each step while all zones grow', () => {
  const members = [...'abcABC'].map((id) => ({ id, zone: id.toLowerCase() }));
  const current = Array.from({ length: 128 }, () => stable('cab'));
  const none = new Set<string>();
  const step = () => planStep({ replicas: 3, members, gone: none, lost: none, present: new Set('abcABC'), current });
  expect.hasAssertions();
  for (let changes = step(); changes.length > 0; changes = step())
    for (const [partition, { next }] of changes) {
      expect(new Set(next.join('').toLowerCase()).size).toBe(3);
      current[partition] = { owners: next, next };
    }
});
