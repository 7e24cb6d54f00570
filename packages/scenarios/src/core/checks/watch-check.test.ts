import type { WatchBatch } from '@quorate/cluster/client';
import type { WatchEvent } from '@quorate/cluster/core';
import { beforeEach, describe, expect, test } from 'vitest';
import { bytes, keyValue, TestHistory } from './test-history.fixture.ts';
import { WatchCheck, type Watched } from './watch-check.ts';

const ALL: Watched = { name: 'w1', from: 'k', to: 'l', previous: false, without: undefined };

const put = (...kv: Parameters<typeof keyValue>): WatchEvent => ({ type: 'put', kv: keyValue(...kv) });
const gone = (key: string, revision: number): WatchEvent => ({
  type: 'delete',
  kv: { key: bytes(key), value: bytes(''), createRevision: 0, modRevision: revision, version: 0, lease: 0 },
});
const batch = (revision: number, ...events: readonly WatchEvent[]): WatchBatch => ({ revision, events }) as WatchBatch;

describe('a watcher starting at revision 2', () => {
  let history: TestHistory;
  const watch = (watched: Partial<Watched> = {}, next = 2): WatchCheck =>
    new WatchCheck(history.reference, history.violations, { ...ALL, ...watched }, next);
  /** The history: k0 is written at revisions 2 and 3, another key at 4, and k0 is deleted at 5. */
  const FIRST = put('k0', 1, 2);
  const SECOND = put('k0', 2, 2, 3, 2);
  const LAST = gone('k0', 5);

  beforeEach(() => {
    history = new TestHistory();
    history.put('k0', 1);
    history.put('k0', 2);
    history.put('other', 3);
    history.commit({ kind: 'delete-range', key: bytes('k0') });
  });

  test('receives every change of its keys in order, however they are batched', () => {
    const check = watch();
    check.seen(batch(2, FIRST));
    check.seen(batch(4, SECOND));
    expect(check.outstanding).toBe(1);
    check.seen(batch(5, LAST));
    expect(check.outstanding).toBe(0);
    expect(history.found).toEqual([]);
  });

  test.each([
    ['miss a change', [batch(3, SECOND)]],
    ['miss an event between two batches', [batch(2, FIRST), batch(5, LAST)]],
    ['hear one twice', [batch(3, FIRST, FIRST, SECOND)]],
    ['hear one again', [batch(2, FIRST), batch(3, FIRST, SECOND)]],
    ['receive events out of order', [batch(3, SECOND, FIRST)]],
    ['hear another value', [batch(2, put('k0', 9, 2))]],
    ['receive events for other keys', [batch(4, FIRST, SECOND, put('other', 3, 4))]],
    ['receive a progress notification that skips events', [batch(5)]],
    ['receive uncommitted revisions', [batch(6, FIRST, SECOND, LAST)]],
  ] as const)('must not %s', (_what, batches) => {
    const check = watch();
    for (const each of batches) check.seen(each);
    expect(history.found).toEqual(['watch']);
  });

  test('receives previous values if it requests them', () => {
    const check = watch({ previous: true });
    check.seen(batch(3, FIRST, { ...SECOND, prevKv: keyValue('k0', 1, 2) }));
    expect(history.found).toEqual([]);
    check.seen(batch(5, { ...LAST, prevKv: keyValue('k0', 1, 2) }));
    expect(history.found).toEqual(['watch']);
  });

  test('may lack a previous value only after compaction', () => {
    const early = watch({ previous: true });
    early.seen(batch(3, FIRST, SECOND));
    expect(history.found).toEqual(['watch']);
    const late = new TestHistory();
    late.put('k0', 1);
    late.put('k0', 2);
    late.commit({ kind: 'compact', revision: 3 });
    new WatchCheck(late.reference, late.violations, { ...ALL, previous: true }, 2).seen(batch(3, FIRST, SECOND));
    expect(late.found).toEqual([]);
  });

  test('receives no deletes if it filters them out', () => {
    const check = watch({ without: 'deletes' });
    check.seen(batch(5, FIRST, SECOND));
    expect(history.found).toEqual([]);
    watch({ without: 'puts' }).seen(batch(5, FIRST, SECOND, LAST));
    expect(history.found).toEqual(['watch']);
  });

  test('gets a compaction error if its history is compacted', () => {
    history.commit({ kind: 'compact', revision: 4 });
    watch().compacted(2, 5);
    expect(history.found).toEqual([]);
  });

  test.each([
    ['nothing is compacted', 2, 3],
    ['the requested revision is available', 5, 5],
  ])('must not get a compaction error when %s', (_why, requested, available) => {
    if (requested === 5) history.commit({ kind: 'compact', revision: 4 });
    watch().compacted(requested, available);
    expect(history.found).toEqual(['watch']);
  });
});
