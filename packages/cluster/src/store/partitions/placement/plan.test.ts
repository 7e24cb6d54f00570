import { expect, test } from 'vitest';
import { type Owners, sameNames } from './placement.ts';
import { hasQuorum, planStep } from './plan.ts';

const PARTITIONS = 24;
const nodes = (names: string) => [...names].map((id) => ({ id }));
const stable = (names: string): Owners => ({ owners: [...names], next: [...names] });

/** Until nothing is to be changed any more, with every move completed. Returns the moves of each partition. */
function settle(members: string, gone: string, current: (Owners | undefined)[]): number {
  for (let steps = 0; ; ) {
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

test('nobody keeps anything: all is placed at once, each in three processes', () => {
  const current: (Owners | undefined)[] = Array(PARTITIONS).fill(undefined);
  expect(settle('abcd', '', current)).toBe(0);
  expect(current.every((placed) => new Set(placed!.owners).size === 3)).toBe(true);
});

test('one that joins gets its share, one owner of a partition at a time, and nothing else moves', () => {
  const current = Array.from({ length: PARTITIONS }, () => stable('abc'));
  expect(settle('abcd', '', current)).toBe((PARTITIONS * 3) / 4);
});

test('where one is gone another takes its place, and who was there stays', () => {
  const current = Array.from({ length: PARTITIONS }, () => stable('abc'));
  expect(settle('abd', 'c', current)).toBe(PARTITIONS);
  expect(current.every((placed) => sameNames(placed!.owners, ['a', 'b', 'd']))).toBe(true);
});

test('with fewer processes than copies each has all, and one alone decides nothing', () => {
  const current: (Owners | undefined)[] = [undefined];
  expect(hasQuorum({ replicas: 3, members: nodes('ab'), present: new Set('a') })).toBe(false);
  settle('ab', '', current);
  expect(current).toEqual([stable('ab')]);
});

test('where most owners cannot be reached nobody takes their place', () => {
  const current = [stable('abc'), stable('ade')];
  const request = { replicas: 3, members: nodes('acde'), gone: new Set('b'), lost: new Set<string>(), current };
  expect(planStep({ ...request, present: new Set('ade') })).toEqual([]);
  expect(planStep({ ...request, present: new Set('acde') }).map(([partition]) => partition)).toEqual([0]);
});

test('who is given up is not waited for, and where nobody else had anything others begin anew', () => {
  const current = [stable('abc'), stable('ab')];
  const [gone, lost, present] = [new Set('ab'), new Set('ab'), new Set('cde')];
  const changes = planStep({ replicas: 3, members: nodes('cde'), gone, lost, present, current });
  expect(changes.map(([, { owners }]) => owners.length)).toEqual([1, 3]);
});

test('a move that is under way is left alone, unless somebody is gone that it needs', () => {
  const request = {
    replicas: 3,
    lost: new Set<string>(),
    current: [{ owners: ['a', 'b', 'c'], next: ['a', 'b', 'd'] }],
  };
  expect(planStep({ ...request, members: nodes('abde'), gone: new Set(), present: new Set('abde') })).toEqual([]);
  const again = planStep({ ...request, members: nodes('abe'), gone: new Set('cd'), present: new Set('abe') });
  expect(again).toEqual([[0, { owners: ['a', 'b'], next: ['a', 'b', 'e'] }]]);
});

test('a partition is in all zones at each step, while all of them grow', () => {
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
