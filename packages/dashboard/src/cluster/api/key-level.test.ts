import type { Core, KeyValue, RangeRequest } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { type KeyRow, readKeyLevel } from './key-level.ts';

/** A fake key space that counts the keys it returns. */
class Keys {
  readonly #keys: readonly string[];
  looked = 0;

  constructor(keys: readonly string[]) {
    this.#keys = [...keys].sort();
  }

  readonly range = async ({ key, rangeEnd, limit = 0, countOnly }: RangeRequest): Promise<unknown> => {
    const [low, high] = [latin(key), latin(rangeEnd!)];
    const inRange = this.#keys.filter((one) => one >= low && (high === '\0' || one < high));
    const found = countOnly === true ? [] : inRange.slice(0, limit);
    this.looked += found.length;
    const kvs = found.map((one) => ({ key: Buffer.from(one, 'latin1'), modRevision: 7 }) as unknown as KeyValue);
    return { kind: 'range', revision: 9, kvs, more: inRange.length > found.length, count: inRange.length };
  };
}
const latin = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const shown = (row: KeyRow): string => (row.kind === 'folder' ? `${latin(row.prefix)} (${row.count})` : latin(row.key));

async function level(keys: Keys, under: string, rowsMax = 100, from?: Uint8Array) {
  return readKeyLevel(keys as unknown as Core, { under: bytes(under), from, rowsMax, revision: 0 });
}

test('a level lists its keys, and its folders with their key counts', async () => {
  const keys = new Keys(['a', 'jobs', 'jobs/', 'jobs/1', 'jobs/2/x', 'jobs/2/y', 'jobs0', 'z/\xff']);
  const top = await level(keys, '');
  expect(top.rows.map(shown)).toEqual(['a', 'jobs', 'jobs/ (4)', 'jobs0', 'z/ (1)']);
  expect([top.count, top.next]).toEqual([8, undefined]);
  expect((await level(keys, 'jobs/')).rows.map(shown)).toEqual(['jobs/', 'jobs/1', 'jobs/2/ (2)']);
  // The prefix need not end at a folder boundary.
  expect((await level(keys, 'jobs')).rows.map(shown)).toEqual(['jobs', 'jobs/ (4)', 'jobs0']);
  expect((await level(keys, 'none')).rows).toEqual([]);
});

test('pagination yields every row once, for any page size', async () => {
  const names = Array.from({ length: 90 }, (_, i) => `k${i % 9}${i % 2 === 0 ? '/' : ''}${i}`);
  const keys = new Keys(names);
  const whole = (await level(keys, 'k', 1000)).rows.map(shown);
  for (const rowsMax of [1, 2, 7, 33]) {
    const found: string[] = [];
    let from: Uint8Array | undefined;
    do {
      const page = await level(keys, 'k', rowsMax, from);
      expect(page.rows.length).toBeLessThanOrEqual(rowsMax);
      found.push(...page.rows.map(shown));
      from = page.next;
    } while (from !== undefined);
    expect(found).toEqual(whole);
  }
});

test('the contents of folders are skipped, not read', async () => {
  const keys = new Keys(Array.from({ length: 20_000 }, (_, i) => `big${i % 4}/${i}`));
  expect((await level(keys, '')).rows.map(shown)).toEqual(
    ['big0/', 'big1/', 'big2/', 'big3/'].map((name) => `${name} (5000)`),
  );
  expect(keys.looked).toBeLessThan(500);
});

test('a page that starts before the prefix contains only keys with the prefix', async () => {
  const keys = new Keys(['a', 'a/1', 'b/1']);
  for (const from of ['', 'a']) expect((await level(keys, 'b/', 100, bytes(from))).rows.map(shown)).toEqual(['b/1']);
});
