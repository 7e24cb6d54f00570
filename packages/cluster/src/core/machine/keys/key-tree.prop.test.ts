import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeyTree } from './key-tree.ts';

/** Few keys, with many shared prefixes, some that are prefixes of others, and the lowest and highest characters. */
const start = fc.constantFrom('', 'a', 'key/', 'key/0000/', 'key/0000/\xff\xff', '\0', '\xff');
const number = fc.nat(3000);
const key = fc.tuple(start, number).map(([before, n]) => before + String(n).padStart(4, '0'));
const stretch = fc.record({
  start,
  from: number,
  many: fc.nat(1000),
  step: fc.constantFrom(1, -1, 7, 1013),
  what: fc.constantFrom('set', 'set', 'delete', 'turn', 'freeze'),
});
type Stretch = typeof stretch extends fc.Arbitrary<infer T> ? T : never;

class Model {
  readonly tree = new KeyTree<object>();
  readonly values = new Map<string, object>();
  readonly counted = new Set<string>();
  readonly frozen: { readonly values: Iterable<object>; readonly expected: readonly object[] }[] = [];

  do({ start: before, from, many, step, what }: Stretch): void {
    if (what === 'freeze') {
      this.frozen.push({ values: this.tree.frozen(), expected: this.inOrder('', undefined).map(([, value]) => value) });
      return;
    }
    for (let i = 0; i < many; i++) {
      const each = before + String((from + i * step + 3_000_000) % 3001).padStart(4, '0');
      if (what === 'set') this.set(each, i % 3 > 0);
      else if (what === 'delete') this.delete(each);
      else if (this.values.has(each)) this.turn(each);
    }
  }

  set(each: string, counts: boolean): void {
    const value = {};
    if (this.tree.get(each) === undefined && counts) {
      this.tree.set(each, value);
      this.turn(each);
    } else this.tree.set(each, value);
    this.values.set(each, value);
  }

  delete(each: string): void {
    this.tree.delete(each);
    this.values.delete(each);
    this.counted.delete(each);
  }

  turn(each: string): void {
    const counts = this.counted.delete(each);
    if (!counts) this.counted.add(each);
    this.tree.recount(each, counts ? -1 : 1);
  }

  inOrder(low: string, high: string | undefined): [string, object][] {
    return [...this.values]
      .filter(([each]) => each >= low && (high === undefined || each < high))
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }
}

test('matches a sorted list after any sequence of inserts and removals', async () => {
  await fc.assert(
    fc.property(
      fc.array(stretch, { maxLength: 10 }),
      fc.array(fc.tuple(key, fc.option(key, { nil: undefined })), { minLength: 1, maxLength: 6 }),
      (stretches, ranges) => {
        const model = new Model();
        for (const each of stretches) model.do(each);
        const { tree, values, counted, frozen } = model;
        expect(tree.size).toBe(values.size);
        expect([...values].filter(([each, value]) => tree.get(each) !== value)).toEqual([]);
        for (const [low, high] of [['', undefined] as const, ...ranges]) {
          const expected = model.inOrder(low, high);
          expect(tree.get(low)).toBe(values.get(low));
          expect(tree.count(low, high)).toBe(expected.filter(([each]) => counted.has(each)).length);
          expect(tree.firstLive(low)).toBe([...counted].filter((each) => each >= low).sort()[0]);
          const found: object[] = [];
          tree.scan(low, high, (value) => found.push(value) < 50);
          expect(found.length).toBe(Math.min(50, expected.length));
          expect(found.every((value, i) => value === expected[i]![1])).toBe(true);
        }
        for (const { values: then, expected } of frozen) {
          const found = [...then];
          expect(found.length).toBe(expected.length);
          expect(found.every((value, i) => value === expected[i])).toBe(true);
        }
      },
    ),
    { numRuns: 100 },
  );
});
