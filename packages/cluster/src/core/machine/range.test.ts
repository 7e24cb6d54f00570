import { expect, test } from 'vitest';
import type { RangeRequest, RangeResponse } from '../../protocol/requests.ts';
import { KeySpace } from './keys/key-space.ts';
import { spanOf } from './keys/value-arena.ts';
import { ReplicatedLeases } from './leases/replicated-leases.ts';
import { readRange } from './range.ts';
import { runToEnd, WorkMeter } from './work-meter.ts';

test('a page examines only the keys it returns and still reports the total, at any revision', () => {
  const space = new KeySpace(new ReplicatedLeases());
  const put = (i: number): void => {
    space.put(`key/${String(i).padStart(4, '0')}`, spanOf(new Uint8Array(1)), 0);
    space.commit();
  };
  for (let i = 0; i < 2000; i++) put(i);
  const before = space.revision;
  for (let i = 0; i < 100; i++) {
    space.delete(space.at(`key/${String(1900 + i)}`)!);
    space.commit();
  }
  put(5000);
  /** Reads with a slice that is far too short for a scan of all keys. */
  const readInOneSlice = (request: RangeRequest): unknown =>
    readRange(space, request, space.revision, new WorkMeter(150)).next().value;
  const key = new TextEncoder().encode('key/0');
  const page = { kind: 'range', key, rangeEnd: new Uint8Array(1), limit: 10 } as const;
  expect(readInOneSlice(page)).toMatchObject({ count: 1901, more: true });
  expect(readInOneSlice({ ...page, revision: before })).toMatchObject({ count: 2000, more: true });
  expect(readInOneSlice({ ...page, sortOrder: 'ascend' })).toMatchObject({ count: 1901, more: true });
  expect(readInOneSlice({ ...page, countOnly: true })).toMatchObject({ count: 1901 });
});

test('yields while searching a long version history', () => {
  const space = new KeySpace(new ReplicatedLeases());
  for (let i = 0; i < 70_000; i++) {
    space.put('hot', spanOf(new Uint8Array(1)), 0);
    space.commit();
  }
  const old = { kind: 'range', key: new TextEncoder().encode('hot'), revision: 5 } as const;
  const read = () => readRange(space, old, space.revision, new WorkMeter(4096));
  expect([...read()].length).toBeGreaterThan(10);
  expect(runToEnd(read())).toMatchObject({ kvs: [{ modRevision: 5 }] });
});

test('a scan ends when a slice ends exactly at the oldest version of a key that is too new', () => {
  const space = new KeySpace(new ReplicatedLeases());
  for (let i = 0; i < 4; i++) {
    space.put('new', spanOf(new Uint8Array(1)), 0);
    space.commit();
  }
  const request = { kind: 'range', key: new TextEncoder().encode('new'), revision: 1 } as const;
  const reading = readRange(space, request, space.revision, new WorkMeter(4));
  expect([reading.next(), reading.next()].find(({ done }) => done)?.value).toMatchObject({ count: 0 });
});

test('a page jumps over deleted keys, but not over those that existed at its revision', () => {
  const space = new KeySpace(new ReplicatedLeases());
  const keyOf = (i: number): string => `key/${String(i).padStart(4, '0')}`;
  const commit = (numbers: readonly number[], what: 'put' | 'delete'): number => {
    for (const i of numbers) {
      if (what === 'put') space.put(keyOf(i), spanOf(new Uint8Array(1)), 0);
      else space.delete(space.at(keyOf(i))!);
    }
    space.commit();
    return space.revision;
  };
  const all = Array.from({ length: 5000 }, (_, i) => i);
  commit([...all, 9000], 'put');
  const first = commit(
    all.filter((i) => i % 1000 !== 999),
    'delete',
  );
  const second = commit([999, 2999], 'delete');
  const third = commit([500, 999], 'put');
  // A transaction that is being applied in slices has not been committed yet.
  space.delete(space.at(keyOf(1999))!);
  /** Reads with a slice that is far too short for a scan of all keys. */
  const readInOneSlice = (revision: number): unknown => {
    const [key, rangeEnd] = [keyOf(0), keyOf(9000)].map((text) => new TextEncoder().encode(text));
    const request = { kind: 'range', key: key!, rangeEnd, revision } as const;
    const { value } = readRange(space, request, space.revision, new WorkMeter(1000)).next();
    return (value as RangeResponse | undefined)?.kvs.map((kv) => Number(new TextDecoder().decode(kv.key).slice(4)));
  };
  expect(readInOneSlice(first)).toEqual([999, 1999, 2999, 3999, 4999]);
  expect(readInOneSlice(second)).toEqual([1999, 3999, 4999]);
  expect(readInOneSlice(third)).toEqual([500, 999, 1999, 3999, 4999]);
});
