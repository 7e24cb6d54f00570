import { describe, expect, test } from 'vitest';
import { encodeBatch, encodeCommand } from '../../commands/encoding.ts';
import type { Command } from '../../commands/table.ts';
import type { RangeResponse, TxnOperation } from '../../protocol/requests.ts';
import { checkTxn } from '../../protocol/validation.ts';
import { Bench, del, get, put, show, shown, txn, when } from './machine.fixture.ts';
import type { Reply } from './reply.ts';
import { runToEnd, sortInSlices, WorkMeter } from './work-meter.ts';

const KEYS = 60;
const LEASE = 7;
const times = (count: number, operation: TxnOperation): TxnOperation[] => Array(count).fill(operation);

/** A machine with a session, and with keys that are all attached to one lease. */
function filled(sliceUnits?: number): Bench {
  const bench = new Bench({ sliceUnits });
  bench.do({ kind: 'session-open' });
  bench.do({ kind: 'lease-grant', id: LEASE, ttlSeconds: 10 });
  for (let i = 0; i < KEYS; i++) bench.put(`k${(i * 7) % KEYS}`, `v${i % 5}`, { lease: LEASE });
  return bench;
}

/** Applies a command in the session, and calls `between` after each slice. */
function applyInSlices(bench: Bench, command: Command, between: () => void): { reply: Reply; slices: number } {
  const entry = encodeBatch([encodeCommand(command, { session: 1, sequence: 1, acknowledgedBelow: 0 })]);
  const result = { reply: undefined as unknown as Reply, slices: 1 };
  const proposal = { reply: (_nth: number, reply: Reply) => (result.reply = reply), refused() {}, lost() {} };
  for (const _ of bench.machine.applyInSlices(++bench.index, entry, proposal)) {
    result.slices += 1;
    between();
  }
  return result;
}

const sorted = { sortTarget: 'value', sortOrder: 'descend' } as const;
const COMMANDS: Readonly<Record<string, Command>> = {
  'a range delete': del('k', 'l'),
  'a range delete with previous values': del('k', 'l', true),
  'a lease revocation': { kind: 'lease-revoke', id: LEASE },
  'a transaction': txn(
    [when('k', 'version', 'equal', 1, 'l')],
    [
      put('a', '1', { lease: LEASE }),
      get('k', 'l', sorted),
      del('k', 'l', true),
      txn([], [get('a', 'z', { revision: 30 })]),
    ],
  ),
};

describe.each(Object.entries(COMMANDS))('%s in slices', (_name, command) => {
  test('gives the same response and snapshot as in one piece', async () => {
    const [whole, sliced] = [filled(), filled(5)];
    const expected = applyInSlices(whole, command, () => {});
    const actual = applyInSlices(sliced, command, () => {});
    expect([expected.slices, actual.slices > KEYS / 2]).toEqual([1, true]);
    expect(actual.reply.bytes).toEqual(expected.reply.bytes);
    expect(show(runToEnd(actual.reply.valueInSlices()))).toEqual(show(expected.reply.value));
    expect(Buffer.concat(await sliced.snapshot())).toEqual(Buffer.concat(await whole.snapshot()));
  });

  test('is invisible until it commits, and reaches a watcher in one message', () => {
    const bench = filled(20);
    const { machine } = bench;
    const watcher = bench.watch('k', 'l', { prevKv: true });
    const observe = (): unknown => ({
      content: bench.content(),
      count: bench.range(get('a', 'z', { countOnly: true })).count,
      key: bench.kv('k0')?.modRevision,
      hash: bench.hash(),
      leaseKeys: runToEnd(machine.leaseKeys(machine.lease(LEASE)!)),
      events: watcher.events.length,
      appliedIndex: machine.appliedIndex,
    });
    const [before, revision] = [observe(), machine.revision];
    applyInSlices(bench, command, () => {
      bench.flush();
      if (machine.revision === revision) expect(observe()).toEqual(before);
    });
    bench.flush();
    expect(watcher.kinds).toEqual(['created', 'events']);
    expect(watcher.events.filter((event) => event.includes('(was'))).toHaveLength(KEYS);
  });
});

test('an entry of many small commands yields between them', () => {
  const entry = encodeBatch(Array.from({ length: 100 }, (_, i) => encodeCommand(put(`k${i}`))));
  expect([...new Bench({ sliceUnits: 40 }).machine.applyInSlices(1, entry, undefined)]).toHaveLength(9);
});

test('a long read sees one revision despite concurrent writes, compaction and pruning', () => {
  const bench = filled(20);
  const before = shown(bench.range(get('k', 'l', sorted)).kvs);
  const reading = bench.machine.longRange(get('k', 'l', sorted), true);
  let step = reading.next();
  let slices = 0;
  for (; step.done !== true; step = reading.next(), slices++) {
    bench.put(`k${slices}`, 'after');
    bench.do(del(`k${KEYS - 1 - slices}`));
    bench.do({ kind: 'compact', revision: bench.machine.revision });
    bench.flush();
  }
  expect(slices).toBeGreaterThan(10);
  expect(shown((step.value as RangeResponse).kvs)).toEqual(before);
});

test('a read of a few large values yields too', () => {
  const bench = new Bench();
  for (let i = 0; i < 8; i++) bench.put(`k${i}`, 'v'.repeat(1024 * 1024));
  expect([...bench.machine.longRange(get('k', 'l'), true)].length).toBeGreaterThanOrEqual(4);
});

test.each([0, 1])('a large revision reaches a watcher over several turns, with %i revisions to catch up', (lag) => {
  const bench = filled(10);
  const synced = lag === 0 ? bench.watch('k', 'l') : undefined;
  bench.flush();
  const { revision } = bench.do<'delete-range'>(del('k', 'l'));
  const watcher = synced ?? bench.watch('k', 'l', { startRevision: revision });
  let turns = 0;
  while (bench.machine.work()) {
    turns += 1;
    if (watcher.events.length === 0) expect(watcher.handle.revision).toBeLessThan(revision);
  }
  expect(turns).toBeGreaterThan(KEYS / 2);
  expect([watcher.kinds, watcher.events.length]).toEqual([['created', 'events'], KEYS]);
});

test('a watch that requires previous versions is canceled if one has been compacted', () => {
  const bench = new Bench();
  bench.put('k', '1');
  const revision = bench.put('k', '2');
  bench.put('k', '3');
  bench.do({ kind: 'compact', revision });
  bench.flush();
  const from = (startRevision: number, requirePrevKv: boolean) =>
    bench.watch('k', undefined, { startRevision, prevKv: true, requirePrevKv });
  const [strict, later, asEtcd] = [from(revision, true), from(revision + 1, true), from(revision, false)];
  bench.flush();
  expect(strict.heard).toMatchObject([{ kind: 'created' }, { kind: 'canceled', compactRevision: revision + 1 }]);
  expect(later.events).toEqual(['put k=3@4 (was k=2@3)']);
  expect(asEtcd.events).toEqual(['put k=2@3', 'put k=3@4 (was k=2@3)']);
});

test('only nesting can make a transaction compare too many keys', () => {
  const bench = new Bench();
  bench.applyEncoded(...Array.from({ length: 4000 }, (_, i) => encodeCommand(put(`k${i}`))));
  const comparing = (count: number) => txn(Array(count).fill(when('k', 'version', 'equal', 1, 'l')), []);
  expect(bench.machine.checkTxnCost(comparing(128))).toBeUndefined();
  expect(bench.machine.checkTxnCost(txn([], times(64, comparing(64))))).toMatchObject({
    code: 'request-too-large',
    outcome: 'not-applied',
  });
});

test('a transaction may have 16,384 operations in total', () => {
  const nested = (count: number) => txn([], times(count, txn([], times(32, txn([], times(31, get('k')))))));
  const { machine } = new Bench();
  expect(machine.checkTxnCost(nested(15))).toBeUndefined();
  expect(machine.checkTxnCost(nested(16))).toMatchObject({ code: 'too-many-operations', outcome: 'not-applied' });
});

test('finds a put that conflicts with a delete of an earlier nested transaction', () => {
  const deletes = txn([], [del('m', 'p'), del('a', 'c'), del('b', 'e'), del('x'), del('z', 'a')]);
  const conflicts = (key: string): boolean => checkTxn(txn([], [deletes, txn([], [put(key)])])) !== undefined;
  expect([...'adelmopxyz', 'x\0'].filter(conflicts)).toEqual([...'admox']);
});

test('sorting in slices is stable', () => {
  const items = Array.from({ length: 101 }, (_, i) => ({ i, rank: (i * 37) % 5 }));
  const byRank = (a: { rank: number }, b: { rank: number }): number => a.rank - b.rank;
  expect(runToEnd(sortInSlices([...items], new WorkMeter(3), byRank))).toEqual(items.toSorted(byRank));
});
