import { expect, test } from 'vitest';
import { ByteReader, ByteWriter } from '../base/index.ts';
import { DotContext, DottedVersionVectorSet, VectorClock } from './index.ts';

const clock = (counters: Record<string, number>): VectorClock => VectorClock.of(Object.entries(counters));

test('Dynamo, figure 3: the evolution of an object over time', () => {
  const d1 = VectorClock.empty.advance('Sx');
  const d2 = d1.advance('Sx');
  const d3 = d2.advance('Sy');
  const d4 = d2.advance('Sz');
  const d5 = d3.merge(d4).advance('Sx');
  expect(d2.compare(d1)).toBe('after');
  expect(d3.compare(d4)).toBe('concurrent');
  expect(d5.toString()).toBe('{Sx:3, Sy:1, Sz:1}');
  expect([d3.compare(d5), d5.compare(d4)]).toEqual(['before', 'after']);
});

test('an absent actor has the counter 0', () => {
  expect(clock({ a: 1, b: 0 }).equals(clock({ a: 1 }))).toBe(true);
  expect(clock({ a: 1 }).get('b')).toBe(0);
  expect(clock({ b: 1 }).compare(clock({ a: 1, b: 1 }))).toBe('before');
});

test('a clock lists its actors and counters', () => {
  expect([...clock({ b: 2, a: 1 }).entries()]).toEqual([
    ['a', 1],
    ['b', 2],
  ]);
});

test('a merge that adds nothing returns the same instance', () => {
  const both = clock({ a: 2, b: 3 });
  expect(both.merge(clock({ b: 3 }))).toBe(both);
  expect(both.merge(VectorClock.empty)).toBe(both);
  expect(VectorClock.empty.merge(both)).toBe(both);
  expect(clock({ b: 4 }).merge(both).toString()).toBe('{a:2, b:4}');
});

test('rejects malformed clocks', () => {
  expect(() => clock({ a: -1 })).toThrow(/above 0/);
  for (const by of [0, -1, 0.5]) expect(() => VectorClock.empty.advance('a', by)).toThrow(/above 0/);
  expect(() => VectorClock.of([['a', 1], ['a', 2]])).toThrow(/appear only once/); // biome-ignore format: short
  expect(() => clock({ a: 2 ** 53 - 1 }).advance('a')).toThrow(/safe integer/);
  const bytes = (...of: number[]): ByteReader => new ByteReader(Uint8Array.from(of));
  expect(() => VectorClock.read(bytes(2, 1, 98, 1, 1, 97, 1))).toThrow(/ascending/);
  expect(() => VectorClock.read(bytes(2, 1, 97, 1, 1, 97, 1))).toThrow(/ascending/);
  expect(() => VectorClock.read(bytes(1, 1, 97, 0))).toThrow(/counter of 0/);
  expect(() => VectorClock.read(bytes(9, 1, 97, 1))).toThrow(/truncated/);
  // Each counter and each name length takes at least one byte.
  expect(() => VectorClock.read(bytes(2, 0, 1, 1))).toThrow(/2 items claimed/);
  expect(VectorClock.read(bytes(1, 0, 1)).toString()).toBe('{:1}');
});

test('the encoding takes one byte per counter and length, plus the names', () => {
  const writer = new ByteWriter();
  clock({ a: 1, b: 300 }).write(writer);
  const bytes = writer.take();
  expect([...bytes]).toEqual([2, 1, 97, 1, 1, 98, 0xac, 2]);
  expect(VectorClock.read(new ByteReader(bytes)).toString()).toBe('{a:1, b:300}');
  expect(VectorClock.read(new ByteReader(Uint8Array.of(0)))).toBe(VectorClock.empty);
});

const limits = { smallCount: 3, bigCount: 5, youngMs: 1000, oldMs: 10_000 };
/** Returns a clock with the actors a, b, c, …, last advanced at the given times. */
const touched = (...timesMs: number[]): VectorClock =>
  timesMs.reduce((c, atMs, n) => c.advance(String.fromCharCode(97 + n), 1, atMs), VectorClock.empty);

test('Riak: a small clock is never pruned, however old', () => {
  const small = touched(0, 0, 0);
  expect(small.prune(1e9, limits)).toBe(small);
});

test('Riak: a young clock is never pruned, however big', () => {
  const young = touched(0, 0, 0, 0, 0, 0, 0);
  expect(young.prune(999, limits)).toBe(young);
});

test('Riak: a big clock loses its oldest actors until it is no longer big', () => {
  expect(touched(4, 1, 2, 3, 7, 6, 5).prune(2000, limits).actors).toEqual(['a', 'd', 'e', 'f', 'g']);
});

test('Riak: between smallCount and bigCount, only old actors are pruned', () => {
  expect(touched(0, 1, 2, 3, 9000).prune(10_001, limits).actors).toEqual(['b', 'c', 'd', 'e']);
  expect(touched(0, 0, 0, 9000, 9000).prune(20_000, limits).actors).toEqual(['c', 'd', 'e']);
});

test('prunes actors with equal times in name order, so that replicas agree', () => {
  expect(touched(1, 1, 1, 1, 1, 1, 1).prune(5000, limits).actors).toEqual(['c', 'd', 'e', 'f', 'g']);
});

/** Returns a clock with `count` actors, the n-th of which last advanced at n ms. */
const many = (count: number): VectorClock => touched(...Array.from({ length: count }, (_, n) => n));

test('by default, prunes actors idle for 20 s down to 50', () => {
  expect(many(50).prune(1e9).size).toBe(50);
  expect(many(53).prune(20_060).actors).toEqual(many(53).actors.slice(3));
  expect(many(53).prune(20_001).actors).toEqual(many(53).actors.slice(2));
});

test('by default, prunes below 50 actors only those idle for more than a day', () => {
  expect(many(51).prune(30_000, { smallCount: 40 }).size).toBe(50);
  expect(many(50).prune(30_000, { smallCount: 40 }).size).toBe(50);
  expect(many(50).prune(86_400_003, { smallCount: 40 }).actors).toEqual(many(50).actors.slice(3));
});

/** Returns the actors that advanced at or after `atMs`, by pruning all others. */
const since = (c: VectorClock, atMs: number): string =>
  c.prune(atMs, { smallCount: 0, bigCount: 0, youngMs: 1 }).actors.join('');
/** Returns when each actor last advanced. */
const timesOf = (c: VectorClock): Record<string, number> =>
  Object.fromEntries(
    c.actors.map((actor) => [actor, [...Array(100).keys()].findLast((t) => since(c, t).includes(actor))!]),
  );

test('merge takes the time of the larger counter, or the later time for equal counters', () => {
  const a = VectorClock.empty.advance('x', 1, 50).advance('x', 1, 20).advance('y', 1, 10).advance('z', 1, 40);
  const b = VectorClock.empty.advance('w', 1, 5).advance('x', 1, 90).advance('y', 1, 30);
  // x is 2 at time 50. The time 90 belongs to a lower counter of x.
  const both = { w: 5, x: 50, y: 30, z: 40 };
  expect([timesOf(a.merge(b)), timesOf(b.merge(a))]).toEqual([both, both]);
});

test('an actor without a time counts as the oldest after any merge', () => {
  const untimed = clock({ a: 1, x: 2 });
  const timed = VectorClock.empty.advance('x', 1, 50).advance('y', 1, 60);
  const both = { a: 0, x: 0, y: 60 };
  expect([timesOf(untimed.merge(timed)), timesOf(timed.merge(untimed))]).toEqual([both, both]);
  expect(timesOf(untimed.advance('b', 1, 7).advance('c').advance('b'))).toEqual({ a: 0, b: 7, c: 0, x: 0 });
  expect(timesOf(untimed.advance('b', 1, 7).advance('a').advance('c').advance('c', 1, 8))).toEqual({
    a: 0,
    b: 7,
    c: 8,
    x: 0,
  });
  expect(timesOf(untimed)).toEqual({ a: 0, x: 0 });
  // For equal counters, the known time wins.
  expect(timesOf(clock({ x: 1 }).merge(timed))).toEqual({ x: 50, y: 60 });
});

test('a merge that adds no counters or times returns the same instance', () => {
  const timed = VectorClock.empty.advance('x', 1, 50).advance('y', 1, 60);
  for (const less of [timed, VectorClock.empty, clock({ x: 1 }), VectorClock.empty.advance('y', 1, 60)])
    expect(timed.merge(less)).toBe(timed);
  expect(timesOf(timed.merge(VectorClock.empty.advance('x', 1, 51)))).toEqual({ x: 51, y: 60 });
});

test('operations leave the original unchanged and keep the remaining actors’ times', () => {
  const before = VectorClock.empty.advance('x', 1, 50).advance('y', 1, 60);
  expect(timesOf(before.advance('x', 1, 70).advance('a', 1, 80))).toEqual({ a: 80, x: 70, y: 60 });
  expect(timesOf(before)).toEqual({ x: 50, y: 60 });
  const pruned = before.prune(55, { smallCount: 0, bigCount: 0, youngMs: 1 });
  expect(timesOf(pruned.advance('a', 1, 80))).toEqual({ a: 80, y: 60 });
});

test('pruning can cause a false sibling but never a false order', () => {
  const whole = touched(1, 2, 3, 4, 5, 6);
  const pruned = whole.prune(5000, limits);
  expect(pruned.advance('f').compare(whole)).toBe('concurrent');
});

test('rejects an actor with a lone surrogate immediately', () => {
  const half = 'x\ud83d';
  for (const make of [
    () => VectorClock.empty.advance(half),
    () => VectorClock.of([[half, 1]]),
    () => DotContext.ofOne(half, 1),
    () => DotContext.of([{ actor: half, counter: 1 }]),
    () => DotContext.empty.add(half, 1),
  ])
    expect(make).toThrow(/an actor must be well-formed text/);
});

test('converts numeric actors to strings', () => {
  const name = (actor: unknown): string => actor as string;
  const clock = VectorClock.empty.advance(name(10)).advance(name(9)).advance('9');
  expect(clock.toString()).toBe('{10:1, 9:2}');
  expect([clock.get(name(9)), clock.get('10')]).toEqual([2, 1]);
  const context = DotContext.of([
    { actor: name(9), counter: 1 },
    { actor: '9', counter: 2 },
  ]).add(name(10), 1);
  expect(context.toString()).toBe('{10:1, 9:1-2}');
  expect([context.has(name(9), 2), context.last(name(10))]).toEqual([true, 1]);
  expect(context.next(name(9))).toEqual({ actor: '9', counter: 3 });
  const written = DottedVersionVectorSet.write(VectorClock.empty, 'x').update(name(9));
  const both = DottedVersionVectorSet.write(VectorClock.empty, 'y').update(name(10), written);
  expect(both.context.toString()).toBe('{10:1, 9:1}');
  expect(both.entries.map(({ actor }) => actor)).toEqual(['10', '9']);
  expect(DottedVersionVectorSet.of([{ actor: name(9), counter: 1, values: ['x'] }]).entries).toEqual(written.entries);
  for (const none of [undefined, Number.NaN])
    expect(() => clock.get(name(none))).toThrow(/an actor must be a string or a number/);
});
