import { expect, test, vi } from 'vitest';
import { KeySpace } from './key-space.ts';
import { readLongRange, readRange, takesLong } from './range.ts';
import { ReplicatedLeases } from './replicated-leases.ts';
import { spanOf } from './value-arena.ts';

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
  const scan = vi.spyOn(space, 'scan');
  let looks = 0;
  scan.mockImplementation((range, revision, visit) => {
    KeySpace.prototype.scan.call(space, range, revision, (version) => {
      looks += 1;
      return visit(version);
    });
  });
  const key = new TextEncoder().encode('key/0');
  const page = { kind: 'range', key, rangeEnd: new Uint8Array(1), limit: 10 } as const;
  expect(readRange(space, page)).toMatchObject({ count: 1901, more: true });
  expect(readRange(space, { ...page, revision: before })).toMatchObject({ count: 2000, more: true });
  expect(readRange(space, { ...page, sortOrder: 'ascend' })).toMatchObject({ count: 1901, more: true });
  expect(readRange(space, { ...page, countOnly: true })).toMatchObject({ count: 1901 });
  expect(looks).toBe(33);
});

test('a long read sees one revision despite concurrent writes, compaction and pruning', () => {
  const space = new KeySpace(new ReplicatedLeases());
  const value = (text: string) => spanOf(new TextEncoder().encode(text));
  const keys = Array.from({ length: 10_000 }, (_, i) => `key/${String(i).padStart(5, '0')}`);
  for (const key of keys) space.put(key, value('before'), 0);
  space.commit();
  const all = { kind: 'range', key: new TextEncoder().encode('key/'), rangeEnd: new Uint8Array(1) } as const;
  expect(takesLong(space, all)).toBe(true);
  expect(takesLong(space, { ...all, limit: 1000 })).toBe(false);
  const reading = readLongRange(space, all, true);
  let pauses = 0;
  let step = reading.next();
  for (; step.done !== true; step = reading.next(), pauses++) {
    for (const key of keys.slice(pauses * 500, pauses * 500 + 1000)) space.put(key, value('after'), 0);
    space.put(`key/new/${pauses}`, value('after'), 0);
    space.delete(space.at(keys[9999 - pauses]!)!);
    space.commit();
    space.compact(space.revision);
    while (space.prune(10_000)) {}
  }
  expect(pauses).toBeGreaterThan(4);
  const { kvs, count } = step.value as { kvs: readonly { value: Uint8Array }[]; count: number };
  expect(count).toBe(10_000);
  expect(new Set(kvs.map((kv) => new TextDecoder().decode(kv.value)))).toEqual(new Set(['before']));
  // The read no longer pins the old versions.
  const kept = space.log.size;
  while (space.prune(10_000)) {}
  expect(space.log.size).toBeLessThan(kept);
});

test('yields while searching a long version history', () => {
  const space = new KeySpace(new ReplicatedLeases());
  for (let i = 0; i < 70_000; i++) {
    space.put('hot', spanOf(new Uint8Array(1)), 0);
    space.commit();
  }
  const old = { kind: 'range', key: new TextEncoder().encode('hot'), revision: 5 } as const;
  expect(takesLong(space, old)).toBe(true);
  const steps = [...readLongRange(space, old, true)];
  expect(steps.length).toBeGreaterThan(10);
});
