import { expect, test } from 'vitest';
import { ByteReader, ByteWriter } from '../base/index.ts';
import { IntervalTreeClock as Itc, type ItcEvents, type ItcId } from './index.ts';

const shown = (id: ItcId, events: ItcEvents): string => Itc.of(id, events).toString();

test('section 5.2: normal form', () => {
  expect(shown([1, 1], 0)).toBe('(1,0)');
  expect(shown([0, [0, 0]], 0)).toBe('(0,0)');
  expect(shown(1, [2, 1, 1])).toBe('(1,3)');
  expect(shown(1, [2, [2, 1, 0], 3])).toBe('(1,(4,(0,1,0),1))');
});

test('section 5.3.1: fork splits the identity and keeps the history', () => {
  const forked = (id: ItcId): string[] => Itc.of(id, 0).fork().map(String);
  expect(forked(1)).toEqual(['((1,0),0)', '((0,1),0)']);
  expect(forked([0, 1])).toEqual(['((0,(1,0)),0)', '((0,(0,1)),0)']);
  expect(forked([1, 0])).toEqual(['(((1,0),0),0)', '(((0,1),0),0)']);
  expect(forked([1, [0, 1]])).toEqual(['((1,0),0)', '((0,(0,1)),0)']);
  expect(forked([0, [[1, 0], 0]])).toEqual(['((0,(((1,0),0),0)),0)', '((0,(((0,1),0),0)),0)']);
});

test('section 4, the example: forks, events, a join that retires a member, and the stamp that simplifies', () => {
  const [a, b] = Itc.seed.fork();
  const a1 = a.event();
  const b1 = b.event().event();
  expect([a1, b1].map(String)).toEqual(['((1,0),(0,1,0))', '((0,1),(0,0,2))']);
  const [a2, c] = a1.fork();
  const a3 = a2.event();
  expect(String(a3)).toBe('(((1,0),0),(0,(1,1,0),0))');
  const joined = b1.join(c);
  expect(String(joined)).toBe('(((0,1),1),(1,0,1))');
  const [d, e] = joined.fork();
  expect([d, e].map(String)).toEqual(['(((0,1),0),(1,0,1))', '((0,1),(1,0,1))']);
  const f = a3.join(d);
  expect(String(f)).toBe('((1,0),(1,(0,1,0),1))');
  expect(String(f.event())).toBe('((1,0),2)');
});

test('event fills the tree if possible, and otherwise grows it at the lowest cost', () => {
  expect(String(Itc.of(1, [1, 0, 2]).event())).toBe('(1,3)');
  expect(String(Itc.of(1, [1, 2, 0]).event())).toBe('(1,3)');
  expect(String(Itc.of([1, 0], [0, 0, 2]).event())).toBe('((1,0),2)');
  expect(String(Itc.of([1, [0, 1]], [0, 0, [1, 0, 2]]).event())).toBe('((1,(0,1)),(1,0,(0,0,2)))');
  expect(String(Itc.of([[0, 1], [1, 0]], 3).event())).toBe('(((0,1),(1,0)),(3,0,(0,1,0)))'); // biome-ignore format: one id
  expect(String(Itc.of([[0, 1], 1], [0, [1, 0, 1], 0]).event())).toBe('(((0,1),1),(1,(0,0,1),0))');
});

test('event fills only the parts that the identity owns, at any depth', () => {
  const halves = Itc.of([[1, 0], [0, 1]], [0, [0, 0, 1], [0, 1, 0]]); // biome-ignore format: one stamp
  expect(String(halves.event())).toBe('(((1,0),(0,1)),1)');
  const right = Itc.of([0, 1], [0, [0, [1, 0, 1], 0], 2]);
  expect(String(right.event())).toBe('((0,1),(0,(0,(1,0,1),0),3))');
});

test('deepening the tree costs more than incrementing any existing leaf', () => {
  const there = Itc.of([[1, 0], [1, 0]], [0, [0, 1, 0], 0]); // biome-ignore format: one stamp
  expect(String(there.event())).toBe('(((1,0),(1,0)),(0,(0,2,0),0))');
});

test('grow prefers the shallower leaf, on either side', () => {
  const twoRight: [ItcId, ItcEvents] = [[0, [0, 1]], [0, 0, [0, 0, 1]]]; // biome-ignore format: a share and its events
  const threeLeft: [ItcId, ItcEvents] = [[[[1, 0], 0], 0], [0, [0, [0, 1, 0], 0], 0]]; // biome-ignore format: a share and its events
  const grown = (left: [ItcId, ItcEvents], right: [ItcId, ItcEvents]): string =>
    String(Itc.of([left[0], right[0]], [0, left[1], right[1]]).event());
  expect(grown(twoRight, threeLeft)).toBe('(((0,(0,1)),(((1,0),0),0)),(0,(0,0,(0,0,2)),(0,(0,(0,1,0),0),0)))');
  expect(grown(threeLeft, twoRight)).toBe('(((((1,0),0),0),(0,(0,1))),(0,(0,(0,(0,1,0),0),0),(0,0,(0,0,2))))');
});

test('grow prefers the shallower leaf, and the right one on a tie', () => {
  const near = Itc.of(
    [
      [[1, 0], 0],
      [1, 0],
    ],
    [0, [0, [0, 1, 0], 0], [0, 1, 0]],
  );
  expect(String(near.event())).toBe('((((1,0),0),(1,0)),(0,(0,(0,1,0),0),(0,2,0)))');
  const equal = Itc.of([[1, 0], [1, 0]], [0, [0, 1, 0], [0, 1, 0]]); // biome-ignore format: one stamp
  expect(String(equal.event())).toBe('(((1,0),(1,0)),(0,(0,1,0),(0,2,0)))');
});

test('a peeked stamp has the history but no identity', () => {
  const [a, b] = Itc.seed.fork();
  const message = a.event().peek();
  expect(String(message)).toBe('(0,(0,1,0))');
  expect(String(b.join(message).event())).toBe('((0,1),1)');
  expect([b.compare(message), message.compare(b), message.compare(message)]).toEqual(['before', 'after', 'equal']);
  expect(b.event().compare(message)).toBe('concurrent');
  expect([message.descends(b), b.descends(message)]).toEqual([true, false]);
});

test('an anonymous stamp cannot fork or record events, and join detects overlapping identities', () => {
  expect(() => Itc.seed.peek().fork()).toThrow(/no share/);
  expect(() => Itc.seed.peek().event()).toThrow(/no events/);
  const [a] = Itc.seed.fork();
  expect(() => a.join(a)).toThrow(/overlap/);
  expect(() => Itc.seed.join(a)).toThrow(/overlap/);
  const [part] = a.fork();
  expect(() => Itc.seed.join(part)).toThrow(/overlap/);
  expect(() => part.join(Itc.seed)).toThrow(/overlap/);
});

test('encodes small counts in one byte per node and rejects stamps not in normal form', () => {
  const writer = new ByteWriter();
  Itc.of([0, 1], [3, 0, [0, 2, 0]]).write(writer);
  const bytes = writer.take();
  expect([...bytes]).toEqual([2, 0, 1, 7, 0, 1, 4, 0]);
  expect(String(Itc.read(new ByteReader(bytes)))).toBe('((0,1),(3,0,(0,2,0)))');
  const read =
    (...from: number[]) =>
    () =>
      Itc.read(new ByteReader(Uint8Array.from(from)));
  expect(read(2, 1, 1, 0)).toThrow(/normal form/);
  expect(read(3, 0)).toThrow(/0, 1 or 2/);
  expect(read(1, 1, 2, 2)).toThrow(/normal form/);
  expect(read(1, 1, 2, 4)).toThrow(/normal form/);
  expect(read(1, 1, 0, 0)).toThrow(/normal form/);
});

/** Returns a stamp after `count` forks, keeping the given half each time. */
const afterForks = (count: number, half: 0 | 1): Itc => {
  let id: ItcId = 1;
  for (let n = 0; n < count; n++) id = half === 0 ? [id, 0] : [0, id];
  return Itc.of(id, 0);
};

test('allows 1,000 successive forks, which survive a round trip, and rejects the next', () => {
  for (const half of [0, 1] as const) {
    expect(String(afterForks(2, half))).toBe(String(Itc.seed.fork()[half].fork()[half]));
    const clock = afterForks(999, half).fork()[half].event();
    const writer = new ByteWriter();
    clock.write(writer);
    expect(String(Itc.read(new ByteReader(writer.take())))).toBe(String(clock));
    expect(() => clock.fork()).toThrow(/larger share/);
  }
});

test('rejects an encoded stamp that is too deep on either side', () => {
  const chain = (count: number, ...node: number[]): number[] => Array.from({ length: count }, () => node).flat();
  const read = (...from: number[]): Itc => Itc.read(new ByteReader(Uint8Array.from(from)));
  expect(() => read(...chain(1001, 2), 1, ...chain(1001, 0), 0)).toThrow(/identity must not be deeper/);
  expect(() => read(...chain(1001, 2, 0), 1, 0)).toThrow(/identity must not be deeper/);
  expect(() => read(1, ...chain(1001, 1), 2, ...chain(1001, 0))).toThrow(/event tree must not be deeper/);
  expect(() => read(1, ...chain(1001, 1, 0), 2)).toThrow(/event tree must not be deeper/);
});

test('rejects invalid identities and event counts', () => {
  for (const id of [2, Number.NaN, '1', undefined, [1, 2]])
    expect(() => Itc.of(id as ItcId, 0)).toThrow('a share must be 0, 1 or a pair of shares');
  for (const events of [-1, 0.5, Number.NaN, '1', [Number.NaN, 0, 1], [0, 1, -1]])
    expect(() => Itc.of(1, events as ItcEvents)).toThrow('an event count must be a non-negative integer');
});
