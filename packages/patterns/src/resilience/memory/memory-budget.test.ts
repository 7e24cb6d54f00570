import { expect, test } from 'vitest';
import { Feed } from '../../channels/feed.ts';
import { LruMap } from '../cache/lru-map.ts';
import { heapSizeOf } from './heap-size.ts';
import { MemoryBudget } from './memory-budget.ts';

test('maps that share a budget stay within it, and the largest loses its oldest entries', () => {
  const budget = new MemoryBudget(1000);
  const [small, large] = [new LruMap<number, number>(1000, budget), new LruMap<number, number>(1000, budget)];
  for (let key = 0; key < 10; key++) small.set(key, key, 10);
  for (let key = 0; key < 100; key++) {
    large.set(key, key, 50);
    expect(budget.sizeBytes).toBeLessThanOrEqual(1000);
  }
  expect([small.size, large.peek(0), large.peek(99)]).toEqual([10, undefined, 99]);
  for (const map of [small, large]) for (const key of [...map.keys()]) map.delete(key);
  expect(budget.sizeBytes).toBe(0);
});

test('an entry that is too large replaces the old value with none, and displaces nothing', () => {
  const map = new LruMap<string>(10, new MemoryBudget(1000));
  for (const key of ['a', 'b']) map.set(key, 'old', 10);
  map.set('a', 'huge', 2000);
  expect([map.peek('a'), map.peek('b'), map.sizeBytes]).toEqual([undefined, 'old', 10]);
});

test('reservations are scaled down together, and recover when one ends', () => {
  const budget = new MemoryBudget(1000);
  const holders = [{}, {}];
  const [first, second] = holders.map((holder) => budget.open(holder));
  expect([first!.reserve(500), second!.reserve(1500), first!.reserve(500)]).toEqual([500, 750, 250]);
  second!.reserve(0);
  expect(first!.reserve(500)).toBe(500);
});

test('an empty budget has room for anything, and a used one only up to its limit', () => {
  const budget = new MemoryBudget(1000);
  expect(budget.hasRoomFor(5000)).toBe(true);
  budget.open(budget).add(600);
  expect([budget.hasRoomFor(400), budget.hasRoomFor(401)]).toEqual([true, false]);
});

test('what a collected holder kept is free again', () => {
  const budget = new MemoryBudget(1000, () => ({ deref: () => undefined }));
  budget.open({}).add(900);
  expect([budget.hasRoomFor(500), budget.sizeBytes]).toEqual([true, 0]);
});

test('of the feeds that share a budget, only the one that is far behind fails', async () => {
  const budget = new MemoryBudget(10_000);
  const open = (): Feed<number> => new Feed({ budget, ended() {}, tooSlow: () => new Error('too slow') });
  const [slow, quick] = [open(), open()];
  for (let item = 0; item < 9; item++) slow.push(item, 1000);
  quick.push(1, 1000);
  await expect(slow.next()).rejects.toThrow('too slow');
  expect([(await quick.next()).value, budget.sizeBytes]).toEqual([1, 0]);
});

test('the size of a value includes its strings and bytes, and each object once', () => {
  const shared = { text: 'x'.repeat(10_000) };
  const value: unknown[] = [shared, new Map([[1, shared]]), new Set(['€'.repeat(10_000)]), new Uint8Array(10_000)];
  value.push(value);
  expect(Math.round(heapSizeOf(value) / 10_000)).toBe(4);
});

test('measuring calls no getter, and does not follow a chain of instances', () => {
  class Link {
    readonly next: unknown;
    constructor(next: unknown) {
      this.next = next;
    }
  }
  let reads = 0;
  const lazy = Object.defineProperty({}, 'rows', { enumerable: true, get: () => ++reads });
  expect(heapSizeOf([lazy, new Link(new Link(new Link('x'.repeat(10_000))))])).toBeLessThan(1000);
  expect(reads).toBe(0);
});
