import { expect, test } from 'vitest';
import { CellEdit } from '../api/cell-store.ts';
import { cellsType } from '../records/kinds.ts';
import { forEachRecord } from '../records/packed-block.ts';
import { onlyCellTimeIn } from '../records/packed-cell.ts';
import { isBlock } from '../records/records.ts';
import { Replica } from '../testing/replica.fixture.ts';

const OPTIONS = { levels: 1, cachedMax: 8 };
const KEYS = Array.from({ length: 800 }, (_, at) => `key ${at}`);

function fullAndEmpty(): [full: Replica, empty: Replica] {
  const full = new Replica('a', OPTIONS);
  for (const key of KEYS) full.edit('register', key, 'set', key);
  return [full, new Replica('b', OPTIONS)];
}

const countOf = ({ records }: Replica): number => records.namespace('register', 'register').held;

test.each(['pull', 'push'])('a replica that lacks most keys gets them in packed form, once each (%s)', async (how) => {
  const [full, empty] = fullAndEmpty();
  empty.edit('register', 'key 5', 'set', 'concurrent');
  empty.edit('register', 'own', 'set', 1);
  await (how === 'pull' ? empty.compareWith(full) : full.compareWith(empty));
  expect(empty.digest).toBe(full.digest);
  expect([countOf(empty), empty.records.bytes, empty.records.withSiblings]).toEqual([801, full.records.bytes, 1]);
  expect(empty.receivedPacked).toBeGreaterThan(780);
  expect(empty.received).toBeLessThan(810);
});

test.each(['pull', 'push'])('a peer of release 0.1 exchanges only plain changes (%s)', async (how) => {
  const [full, empty] = fullAndEmpty();
  const [initiator, responder] = how === 'pull' ? [empty, full] : [full, empty];
  responder.isReleased = true;
  await initiator.compareWith(responder);
  expect([empty.digest, empty.receivedPacked]).toEqual([full.digest, 0]);
});

test('cached keys of a large store are exported in packed form, unless their fingerprint is out of date', () => {
  const [full, empty] = fullAndEmpty();
  for (const value of [1, 2, 3]) full.edit('register', 'key 5', 'set', value);
  const { records } = full;
  const buckets = Array.from({ length: records.buckets }, (_, bucket) => bucket);
  const updates = buckets.flatMap((bucket) => records.exportBucket(bucket));
  expect(updates.filter((update) => !isBlock(update))).toContainEqual(expect.objectContaining({ key: 'key 5' }));
  expect(full.exported.every(isBlock)).toBe(true);
  empty.take(updates);
  expect(empty.digest).toBe(full.digest);
  for (const { records: each } of [full, empty])
    expect(buckets.map((bucket) => each.countIn(bucket))).toEqual(buckets.map((at) => [...each.bucket(at)].length));
});

test('a replica that missed a few writes receives only those', async () => {
  const [full, other] = fullAndEmpty();
  await other.compareWith(full);
  other.received = 0;
  for (const key of KEYS.slice(0, 50)) full.edit('register', key, 'set', 'new');
  await other.compareWith(full);
  expect([other.digest, other.received]).toEqual([full.digest, 50]);
});

test('a block from a stale replica does not bring back deleted keys', async () => {
  const [stale, current] = fullAndEmpty();
  await current.compareWith(stale);
  for (const key of KEYS.slice(1)) current.edit('register', key, 'clear');
  void current.records.tree;
  expect(current.records.namespace('register', 'register').size).toBe(1);
  current.take(stale.exported);
  expect(countOf(current)).toBe(1);
  await current.compareWith(stale);
  expect([countOf(current), countOf(stale)]).toEqual([1, 1]);
});

test('listeners and the log see each key of a block once', () => {
  const [full, empty] = fullAndEmpty();
  const replayed = new Replica('c', OPTIONS);
  const seen: string[] = [];
  empty.records.onChange('register', (key) => seen.push(key));
  empty.records.keep = (update) => replayed.records.restore(update);
  for (const _ of [1, 2]) empty.take(full.exported);
  expect(seen.sort()).toEqual([...KEYS].sort());
  expect(replayed.digest).toBe(full.digest);
});

test('a listener is skipped for keys of a block only if every listener accepts their packed form', () => {
  const [full, empty] = fullAndEmpty();
  const [first, ...others] = full.exported.filter(isBlock);
  let calls = 0;
  const subscribe = (accepts: boolean): Disposable =>
    empty.records.onChange(
      'register',
      () => calls++,
      () => accepts,
    );
  subscribe(true);
  const demanding = subscribe(false);
  empty.take([first!]);
  demanding[Symbol.dispose]();
  empty.take(others);
  expect([calls, empty.digest]).toEqual([2 * first!.count, full.digest]);
});

test('the timestamp of a key with one cell can be read from its packed form', () => {
  const replica = new Replica('a', OPTIONS);
  const { records } = replica;
  const namespace = records.namespace('cells', 'cells');
  const write = (key: string, actor: string, name: string): void => {
    const edit = new CellEdit(cellsType.empty, actor, 2 ** 48 + 1);
    edit.set(name, Uint8Array.of(1));
    records.merge(namespace, key, edit.delta);
  };
  for (const key of ['plain', 'concurrent', 'two cells']) write(key, 'a', 's');
  write('concurrent', 'b', 's');
  write('two cells', 'b', 'x');
  for (const key of KEYS) write(key, 'a', 's');
  const times: Record<string, number | string> = {};
  for (const block of replica.exported.filter(isBlock))
    forEachRecord(block, (key, packed) => {
      times[key] = onlyCellTimeIn(packed) ?? 'unknown';
    });
  expect(times).toMatchObject({ plain: 2 ** 48 + 1, concurrent: 'unknown', 'two cells': 'unknown' });
});

test('a block of another type, or with states in an unknown format, is rejected', () => {
  const [full, empty] = fullAndEmpty();
  const block = full.exported.find(isBlock)!;
  expect(() => empty.records.receive({ ...block, kind: 'set' })).toThrow('not a valid state of type set');
  expect(() => empty.records.receive(block)).toThrow('holds values of type set');
});
