import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { compareMemberStates, joinMemberStates, type MemberState, MembershipTable, refute } from './index.ts';

const state: fc.Arbitrary<MemberState> = fc.record({
  epoch: fc.integer({ min: 1, max: 3 }),
  sequence: fc.integer({ min: 0, max: 2 }),
  rank: fc.constantFrom('alive', 'suspect', 'dead', 'left'),
});
const news = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), state), { maxLength: 12 });
const tableOf = (all: readonly (readonly [string, MemberState])[]): MembershipTable => {
  const table = new MembershipTable();
  for (const [member, known] of all) table.observe(member, known);
  return table;
};
const runs = { numRuns: 300, seed: 3 };

describe('laws of a join-semilattice', () => {
  test('the join of states is associative, commutative and idempotent, and an upper bound', async () => {
    await fc.assert(
      fc.property(state, state, state, (a, b, c) => {
        expect(joinMemberStates(a, joinMemberStates(b, c))).toEqual(joinMemberStates(joinMemberStates(a, b), c));
        expect(joinMemberStates(a, b)).toEqual(joinMemberStates(b, a));
        expect(joinMemberStates(a, a)).toEqual(a);
        expect(compareMemberStates(joinMemberStates(a, b), a)).toBeGreaterThanOrEqual(0);
      }),
      runs,
    );
  });
  test('tables that receive the same updates are equal, regardless of order and duplicates', async () => {
    await fc.assert(
      fc.property(news, fc.iterator(fc.nat(), { minLength: Infinity }), (all, order) => {
        const shuffled = [...all, ...all].map((one) => [order.next().value as number, one] as const);
        const other = shuffled.sort((x, y) => x[0] - y[0]).map(([, one]) => one);
        expect(tableOf(other).equals(tableOf(all))).toBe(true);
      }),
      runs,
    );
  });
  test('merging tables equals observing the updates of both, and is idempotent', async () => {
    await fc.assert(
      fc.property(news, news, (mine, theirs) => {
        const merged = tableOf(mine);
        merged.merge(tableOf(theirs));
        expect(merged.equals(tableOf([...mine, ...theirs]))).toBe(true);
        expect(merged.merge(tableOf(theirs))).toBe(0);
      }),
      runs,
    );
  });
});

describe('precedence', () => {
  const of = (epoch: number, sequence: number, rank: MemberState['rank']): MemberState => ({ epoch, sequence, rank });
  test('a restart overrides every state of the previous run', async () => {
    await fc.assert(
      fc.property(state, (said) => {
        const restarted = of(said.epoch + 1, 0, 'alive');
        expect(joinMemberStates(said, restarted)).toEqual(restarted);
      }),
      runs,
    );
  });
  test('a dead state with a higher sequence is kept, so a stale alive state cannot revive the member', () => {
    const table = new MembershipTable();
    const seen = [of(1, 1, 'alive'), of(1, 1, 'dead'), of(1, 10, 'dead'), of(1, 2, 'alive')];
    expect(seen.map((one) => table.observe('x', one))).toEqual(['changed', 'changed', 'changed', 'known']);
    expect(table.get('x')).toEqual(of(1, 10, 'dead'));
  });
  test('the death of an unknown member overrides an alive state that arrives later', () => {
    expect(
      tableOf([
        ['x', of(1, 4, 'dead')],
        ['x', of(1, 4, 'alive')],
      ]).get('x'),
    ).toEqual(of(1, 4, 'dead'));
  });
  test('refute raises the sequence, ignores stale suspicions, and reports a later epoch as superseded', () => {
    const self = of(2, 3, 'alive');
    expect(refute(self, of(2, 3, 'suspect'))).toEqual(of(2, 4, 'alive'));
    expect(refute(self, of(2, 9, 'dead'))).toEqual(of(2, 10, 'alive'));
    expect(refute(self, of(2, 2, 'dead'))).toBeUndefined();
    expect(refute(self, of(1, 9, 'dead'))).toBeUndefined();
    expect(refute(self, of(3, 0, 'alive'))).toBe('superseded');
  });
  test('the table is bounded, and only tombstones can be forgotten', () => {
    const table = new MembershipTable(1);
    table.observe('a', of(1, 0, 'alive'));
    expect(table.observe('b', of(1, 0, 'alive'))).toBe('full');
    expect(table.observe('a', of(1, 0, 'suspect'))).toBe('changed');
    expect(() => table.forget('a')).toThrow(/suspect/);
    table.observe('a', of(1, 0, 'left'));
    table.forget('a');
    expect([table.size, [...table.entries()]]).toEqual([0, []]);
    expect(() => new MembershipTable(0)).toThrow(/maxMembers/);
  });
});
