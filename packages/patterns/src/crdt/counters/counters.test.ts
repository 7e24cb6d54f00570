import { expect, test } from 'vitest';
import { boundedCounter, CRDT_FORMAT_VERSION, decodeCrdt, gCounter, pnCounter } from '../index.ts';

test('G-Counter: counts each increment once, however often it is merged', () => {
  const a = gCounter.increment(gCounter.empty, 'a', 3);
  const b = gCounter.increment(gCounter.empty, 'b');
  const both = gCounter.merge(gCounter.merge(a, b), a);
  expect(gCounter.value(both)).toBe(4);
  expect(gCounter.merge(both, b)).toBe(both);
  expect(gCounter.value(gCounter.merge(both, gCounter.increment(both, 'a', 2)))).toBe(6);
});

test('G-Counter: a delta contains only one actor', () => {
  const big = gCounter.merge(gCounter.increment(gCounter.empty, 'a'), gCounter.increment(gCounter.empty, 'b'));
  expect(gCounter.increment(big, 'b').toString()).toBe('{b:2}');
});

test('G-Counter: accepts only positive integer increments', () => {
  const three = gCounter.increment(gCounter.empty, 'a', 3);
  for (const by of [0, -1, 0.5, Number.NaN, 2 ** 53])
    expect(() => gCounter.increment(three, 'a', by)).toThrow(
      'the increment of a counter must be a safe integer above 0',
    );
});

test('PN-Counter: merging an old increment does not undo a decrement', () => {
  let state = pnCounter.merge(pnCounter.empty, pnCounter.increment(pnCounter.empty, 'a', 5));
  state = pnCounter.merge(state, pnCounter.decrement(state, 'b', 7));
  expect(pnCounter.value(state)).toBe(-2);
  expect(pnCounter.merge(state, pnCounter.decrement(pnCounter.empty, 'b', 7))).toBe(state);
});

const step = <S>(merge: (a: S, b: S) => S, state: S, delta: S | undefined): S => merge(state, delta!);

test('bounded counter: an actor can decrement only by its own increments and transferred rights', () => {
  const { merge } = boundedCounter;
  let state = step(merge, boundedCounter.empty, boundedCounter.increment(boundedCounter.empty, 'a', 10));
  expect(boundedCounter.decrement(state, 'b')).toBeUndefined();
  expect(boundedCounter.transfer(state, 'a', 'b', 11)).toBeUndefined();
  state = step(merge, state, boundedCounter.transfer(state, 'a', 'b', 4));
  state = step(merge, state, boundedCounter.transfer(state, 'b', 'c', 1));
  expect(['a', 'b', 'c', 'd'].map((actor) => boundedCounter.rights(state, actor))).toEqual([6, 3, 1, 0]);
  expect(boundedCounter.decrement(state, 'a', 7)).toBeUndefined();
  state = step(merge, state, boundedCounter.decrement(state, 'a', 6));
  state = step(merge, state, boundedCounter.decrement(state, 'b', 3));
  expect(boundedCounter.value(state)).toBe(1);
  expect(boundedCounter.rights(state, 'a')).toBe(0);
});

test('bounded counter: transfers in both directions each count once', () => {
  const { merge } = boundedCounter;
  let state = step(merge, boundedCounter.empty, boundedCounter.increment(boundedCounter.empty, 'a', 2));
  for (const [from, to] of [['a', 'b'], ['b', 'a'], ['a', 'b']] as const) // biome-ignore format: three transfers
    state = step(merge, state, boundedCounter.transfer(state, from, to, 2));
  expect(['a', 'b'].map((actor) => boundedCounter.rights(state, actor))).toEqual([0, 2]);
  expect(() => boundedCounter.transfer(state, 'a', 'a', 1)).toThrow(/a different actor/);
  for (const by of [0, -1, 0.5, Number.NaN]) {
    const moves = 'the amount for a bounded counter must be a safe integer above 0';
    expect(() => boundedCounter.increment(state, 'a', by)).toThrow(moves);
    expect(() => boundedCounter.decrement(state, 'b', by)).toThrow(moves);
    expect(() => boundedCounter.transfer(state, 'b', 'a', by)).toThrow(moves);
  }
});

test('bounded counter: partitioned replicas cannot take it below 0', () => {
  const start = boundedCounter.increment(boundedCounter.empty, 'a', 3);
  const shared = boundedCounter.merge(start, boundedCounter.transfer(start, 'a', 'b', 1)!);
  const apart = (actor: string) => {
    let state = shared;
    for (let delta = boundedCounter.decrement(state, actor); delta; delta = boundedCounter.decrement(state, actor))
      state = boundedCounter.merge(state, delta);
    return state;
  };
  expect(boundedCounter.value(boundedCounter.merge(apart('a'), apart('b')))).toBe(0);
});

test('counters change by 1 by default', () => {
  const up = pnCounter.increment(pnCounter.empty, 'a');
  expect([pnCounter.value(up), pnCounter.value(pnCounter.decrement(pnCounter.empty, 'a'))]).toEqual([1, -1]);
  const one = boundedCounter.increment(boundedCounter.empty, 'a');
  expect([boundedCounter.value(one), boundedCounter.rights(one, 'a')]).toEqual([1, 1]);
  expect(boundedCounter.value(boundedCounter.merge(one, boundedCounter.decrement(one, 'a')!))).toBe(0);
});

test('bounded counter: states with different senders of rights are not equal', () => {
  const start = ['a', 'b'].reduce(
    (state, actor) => boundedCounter.merge(state, boundedCounter.increment(state, actor, 2)),
    boundedCounter.empty,
  );
  const handed = (from: string, to: string, count: number) =>
    boundedCounter.merge(start, boundedCounter.transfer(start, from, to, count)!);
  const states = [start, handed('a', 'c', 1), handed('a', 'c', 2), handed('b', 'c', 1), handed('a', 'd', 1)];
  for (const x of states) for (const y of states) expect(boundedCounter.equals(x, y)).toBe(x === y);
});

test('bounded counter: rejects empty, reflexive and unsorted transfers, and decodes minimal ones', () => {
  const read = (...given: number[]) =>
    decodeCrdt(boundedCounter, Uint8Array.from([CRDT_FORMAT_VERSION, boundedCounter.code, 0, 0, ...given]));
  const fromNobodyToA = [0, 1, 1, 97, 1];
  const fromAToB = [1, 97, 1, 1, 98, 1];
  expect(boundedCounter.rights(read(1, ...fromNobodyToA), 'a')).toBe(1);
  expect(read(2, ...fromNobodyToA, ...fromAToB).given.size).toBe(2);
  expect(() => read(1, ...fromNobodyToA.slice(0, 4))).toThrow(/1 items claimed, 4 bytes left/);
  expect(() => read(2, ...fromAToB, ...fromNobodyToA)).toThrow(/senders .* ascending/);
  expect(() => read(2, ...fromAToB, ...fromAToB)).toThrow(/senders .* ascending/);
  expect(() => read(1, 1, 97, 1, 1, 97, 1)).toThrow(/to a different actor/);
  expect(() => read(1, 1, 97, 0, 0, 0, 0)).toThrow(/to a different actor/);
});

test('bounded counter: stays at 0 if a decrement arrives before its increment', () => {
  const { merge, value, rights } = boundedCounter;
  const added = boundedCounter.increment(boundedCounter.empty, 'a', 5);
  const taken = boundedCounter.decrement(added, 'a', 2)!;
  const given = boundedCounter.transfer(merge(added, taken), 'a', 'b', 3)!;
  const elsewhere = merge(merge(boundedCounter.empty, taken), given);
  expect([value(elsewhere), rights(elsewhere, 'a'), rights(elsewhere, 'b')]).toEqual([0, 0, 3]);
  expect(boundedCounter.decrement(elsewhere, 'a')).toBeUndefined();
  expect(value(merge(elsewhere, added))).toBe(3);
});

test('PN-Counter: the value is exact even if the totals exceed the safe integers', () => {
  const most = Number.MAX_SAFE_INTEGER;
  const { empty, increment, decrement, merge } = pnCounter;
  const deltas = [increment(empty, 'a', most), decrement(empty, 'a', most), increment(empty, 'b', 2)];
  expect(pnCounter.value(deltas.reduce(merge))).toBe(2);
});
