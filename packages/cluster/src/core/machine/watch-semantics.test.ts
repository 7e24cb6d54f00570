/**
 * Behaviour that etcd clients rely on and that is easy to get wrong. Each case was also checked against etcd 3.4.23.
 */
import { describe, expect, test } from 'vitest';
import { errorText } from '../../protocol/messages.ts';
import { Bench, bytes, del, put, txn } from './machine.fixture.ts';

describe('watches', () => {
  test('delivers `created` first, and nothing synchronously', () => {
    const bench = new Bench();
    const watcher = bench.watch('a');
    bench.put('a', '1');
    expect(watcher.heard).toEqual([]);
    bench.flush();
    expect(watcher.kinds).toEqual(['created', 'events']);
    expect(watcher.heard[0]).toEqual({ kind: 'created', revision: 2 });
  });

  test('starts after the current revision by default', () => {
    const bench = new Bench();
    bench.put('a', '1');
    const watcher = bench.watch('a');
    bench.put('a', '2');
    bench.flush();
    expect(watcher.events).toEqual(['put a=2@3']);
  });

  test('accepts a future start revision and delivers nothing older', () => {
    const bench = new Bench();
    const watcher = bench.watch('a', undefined, { startRevision: 4 });
    for (const value of ['1', '2', '3', '4']) {
      bench.put('a', value);
      bench.flush();
    }
    expect(watcher.events).toEqual(['put a=3@4', 'put a=4@5']);
  });

  test('a compacted start revision yields `created`, then `canceled` with the first available revision', () => {
    const bench = new Bench();
    for (const value of ['1', '2', '3']) bench.put('a', value);
    bench.do({ kind: 'compact', revision: 3 });
    const watcher = bench.watch('a', undefined, { startRevision: 2 });
    bench.flush();
    expect(watcher.heard).toEqual([
      { kind: 'created', revision: 4 },
      { kind: 'canceled', revision: 4, reason: errorText('compacted'), compactRevision: 3 },
    ]);
    const retry = bench.watch('a', undefined, { startRevision: 3 });
    bench.flush();
    expect(retry.events).toEqual(['put a=2@3', 'put a=3@4']);
  });

  test('a delete at the compact revision is not lost', async () => {
    const bench = new Bench();
    bench.put('a', '1');
    bench.do(del('a'));
    bench.do({ kind: 'compact', revision: 3 });
    bench.flush();
    const watcher = bench.watch('a', undefined, { startRevision: 3 });
    bench.flush();
    expect(watcher.events).toEqual(['delete a@3']);
    const restored = new Bench();
    await restored.restore(await bench.snapshot());
    const again = restored.watch('a', undefined, { startRevision: 3 });
    restored.flush();
    expect(again.events).toEqual(['delete a@3']);
  });

  test('delivers all events of one revision in one message, in order', () => {
    const bench = new Bench();
    bench.put('b');
    const watcher = bench.watch('\u0000', '\u0000');
    bench.txn(txn([], [put('c'), del('b'), put('a')]));
    bench.flush();
    expect(watcher.kinds).toEqual(['created', 'events']);
    expect(watcher.events).toEqual(['put c=@3', 'delete b@3', 'put a=@3']);
  });

  test('a delete event has only the key and the revision', () => {
    const bench = new Bench();
    bench.put('a', '1');
    const watcher = bench.watch('a');
    bench.do(del('a'));
    bench.flush();
    expect(watcher.heard[1]).toEqual({
      kind: 'events',
      revision: 3,
      events: [
        {
          type: 'delete',
          kv: { key: bytes('a'), value: bytes(''), createRevision: 0, modRevision: 3, version: 0, lease: 0 },
          prevKv: undefined,
        },
      ],
    });
  });

  test('prevKv is the version just before the event, and is absent if compacted', () => {
    const bench = new Bench();
    bench.put('a', '1');
    bench.put('a', '2');
    bench.put('a', '3');
    bench.do(del('a'));
    bench.do({ kind: 'compact', revision: 3 });
    for (const flushedFirst of [false, true]) {
      if (flushedFirst) bench.flush();
      const watcher = bench.watch('a', undefined, { startRevision: 3, prevKv: true });
      bench.flush();
      expect(watcher.events.slice(1)).toEqual(['put a=3@4 (was a=2@3)', 'delete a@5 (was a=3@4)']);
      if (flushedFirst) expect(watcher.events[0]).toBe('put a=2@3');
    }
  });

  test('prevKv does not depend on pruning progress', async () => {
    const bench = new Bench();
    bench.put('a', '1');
    bench.put('a', '2');
    const snapshot = bench.machine.snapshot()[Symbol.asyncIterator]();
    await snapshot.next();
    bench.do({ kind: 'compact', revision: 3 });
    bench.flush();
    const watcher = bench.watch('a', undefined, { startRevision: 3, prevKv: true });
    bench.flush();
    expect(watcher.events).toEqual(['put a=2@3']);
    await snapshot.return?.();
  });

  test('filters omit puts, deletes, or both', () => {
    const bench = new Bench();
    const ears = [
      bench.watch('a', undefined, { withoutPuts: true }),
      bench.watch('a', undefined, { withoutDeletes: true }),
      bench.watch('a', undefined, { withoutPuts: true, withoutDeletes: true }),
    ];
    bench.put('a');
    bench.do(del('a'));
    bench.flush();
    expect(ears.map((watcher) => watcher.events.join())).toEqual(['delete a@3', 'put a=@2', '']);
    expect(ears[2]!.kinds).toEqual(['created']);
  });

  test('reports progress only after all earlier events are delivered', () => {
    const bench = new Bench();
    const watcher = bench.watch('a');
    bench.put('a');
    watcher.handle.requestProgress();
    bench.flush();
    expect(watcher.kinds).toEqual(['created', 'events', 'progress']);
    expect(watcher.heard[2]).toEqual({ kind: 'progress', revision: 2 });
    watcher.handle.pause();
    watcher.handle.requestProgress();
    bench.put('a');
    bench.flush();
    expect(watcher.kinds.length).toBe(3);
    watcher.handle.resume();
    bench.flush();
    expect(watcher.kinds.slice(3)).toEqual(['events', 'progress']);
  });

  test('a paused watcher loses no events', () => {
    const bench = new Bench();
    const watcher = bench.watch('a', 'c', { prevKv: true });
    bench.put('a', '1');
    bench.flush();
    watcher.handle.pause();
    for (let i = 0; i < 5000; i++) bench.put(i % 2 === 0 ? 'b' : 'x', `${i}`);
    bench.flush();
    expect(watcher.events.length).toBe(1);
    expect(watcher.handle.revision).toBe(2);
    watcher.handle.resume();
    bench.flush();
    expect(watcher.events.length).toBe(2501);
    expect(watcher.events.at(-1)).toBe('put b=4998@5001 (was b=4996@4999)');
    expect(watcher.handle.revision).toBe(5002);
  });

  test('a watch of an empty range is created and canceled', () => {
    const bench = new Bench();
    const watcher = bench.watch('c', 'b');
    bench.flush();
    expect(watcher.heard[1]).toMatchObject({ kind: 'canceled', reason: 'mvcc: watcher range is empty' });
  });

  test('a canceled watch receives no more messages', () => {
    const bench = new Bench();
    const watcher = bench.watch('a');
    bench.flush();
    bench.put('a');
    watcher.handle[Symbol.dispose]();
    bench.flush();
    expect(watcher.kinds).toEqual(['created']);
    expect(bench.machine.watcherCount).toBe(0);
  });

  test('requests a wake-up when a watch has pending events and no entry is applied', () => {
    let woken = 0;
    const bench = new Bench({ wake: () => (woken += 1) });
    const watcher = bench.watch('a');
    watcher.handle.requestProgress();
    watcher.handle.pause();
    watcher.handle.resume();
    expect(woken).toBe(3);
  });
});
