import { expect, test } from 'vitest';
import type { RangeRequest } from '../../protocol/requests.ts';
import { KeySpace } from './key-space.ts';
import { readRange } from './range.ts';
import { ReplicatedLeases } from './replicated-leases.ts';
import { spanOf } from './value-arena.ts';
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
