import { describe, expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import {
  DeadlineHeap,
  LeaseTable,
  type LeaseTableEffect,
  LockTable,
  type LockTableEffect,
  type LockTableInput,
  TimingWheel,
} from './index.ts';

const at = Instant.of;

describe('a lease table', () => {
  const primary = (options = {}): LeaseTable => {
    const table = new LeaseTable(options);
    table.step({ kind: 'promote', term: 1, leases: [{ id: 1, ttlMs: 100 }], extendMs: 0 }, at(0), []);
    return table;
  };
  const expired = (table: LeaseTable, now: number): number[] => {
    const out: LeaseTableEffect[] = [];
    table.step({ kind: 'tick' }, at(now), out);
    return out.map(({ id }) => id);
  };
  test('with an infinite rate limit expires due leases, even after two ticks at the same time', () => {
    const table = primary({ expiriesPerSecondMax: Number.POSITIVE_INFINITY });
    expect([expired(table, 50), expired(table, 50), expired(table, 100)]).toEqual([[], [], [1]]);
  });
  test('rejects a non-finite time, and keeps working', () => {
    const table = primary();
    expect(() => expired(table, Number.NaN)).toThrow('now must be a finite number of milliseconds, not NaN');
    expect(expired(table, 100)).toEqual([1]);
    expect(() => new TimingWheel(at(Number.NaN))).toThrow('now must be a finite number of milliseconds');
  });
});

describe('a lock', () => {
  const step = (table: LockTable, input: LockTableInput): string[] => {
    const out: LockTableEffect[] = [];
    table.step(input, out);
    return out.map(({ kind, owner }) => `${owner} ${kind}`);
  };
  const acquire = (key: unknown, owner: unknown): LockTableInput => ({
    ...{ kind: 'acquire', mode: 'exclusive', waits: true },
    ...{ key: key as string, owner: owner as string },
  });
  test('with a numeric key is the same as with its decimal string, and ends with its owner', () => {
    const table = new LockTable();
    expect(step(table, acquire(7, 1))).toEqual(['1 granted']);
    expect(step(table, acquire('7', 2))).toEqual(['2 queued']);
    expect(step(table, { kind: 'ended', owner: '1' })).toEqual(['2 granted']);
    expect(() => step(table, acquire(undefined, 3))).toThrow('a key must be a string or a number, not undefined');
  });
  test('cannot be loaded with a last token below one that is held', () => {
    const table = new LockTable();
    step(table, acquire('k', 'a'));
    const { locks } = table.freeze();
    expect(() => new LockTable().load({ lastToken: 0, locks })).toThrow(/lastToken must be at least the token of k, 1/);
  });
});

test('a promotion with an invalid term or extension is rejected, and changes nothing', () => {
  const table = new LeaseTable();
  const promote = { kind: 'promote', term: 1, leases: [{ id: 1, ttlMs: 10 }], extendMs: 0 } as const;
  table.step(promote, Instant.of(0), []);
  for (const odd of [{ extendMs: Number.NaN }, { extendMs: -1 }, { term: Number.NaN }])
    expect(() => table.step({ ...promote, ...odd }, Instant.of(5), [])).toThrow(Object.keys(odd)[0]);
  expect([table.term, table.remainingMs(1, Instant.of(5))]).toEqual([1, 5]);
});

test('an item that was removed from a heap can be changed and added again', () => {
  const heap = new DeadlineHeap<{ dueAt: number; gone: boolean; readonly name: string }>();
  const items = [5, 3, 8, 1, 9, 7].map((dueAt) => ({ dueAt, gone: false, name: `${dueAt}` }));
  for (const item of items) heap.add(item);
  const [five, three] = items as [(typeof items)[0], (typeof items)[0]];
  heap.remove(three);
  heap.remove(three);
  three.dueAt = 100;
  heap.remove(five);
  five.dueAt = 6;
  heap.add(five);
  heap.add(three);
  const taken: string[] = [];
  for (let next = heap.take(); next !== undefined; next = heap.take()) taken.push(next.name);
  expect(taken).toEqual(['1', '5', '7', '8', '9', '3']);
  expect(() => heap.add({ dueAt: Number.NaN, gone: false, name: '' })).toThrow('dueAt must be a number');
});
