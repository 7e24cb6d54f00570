/** Concurrent writes to one key on two nodes. */
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Keyspace } from '../data/keyspace.ts';
import type { ValueEdit } from '../data/value-edit.ts';

type Change = (edit: ValueEdit) => unknown;

const BYTES = new Uint8Array([97]);
const POLL = { timeout: 10_000, interval: 5 };
const keyspaces: Keyspace[] = [];
let nowMs = 0;
let isInDoubt = false;
const closing: (() => unknown)[] = [];

beforeAll(async () => {
  const seeds: string[] = [];
  for (let i = 0; i < 2; i++) {
    const env = createNodeEnv({ log: { level: 'error' } });
    const node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds });
    seeds.push(node.address);
    keyspaces.push(new Keyspace(node.cells('keys', { copies: 2 }), () => nowMs, { isInDoubt: () => isInDoubt }));
    closing.push(
      () => node.stop(),
      () => env[Symbol.dispose](),
    );
  }
  await vi.waitFor(() => keyspaces[0]!.edit('begun', (edit) => edit.add(1)), { timeout: 30_000, interval: 50 });
});

afterAll(async () => {
  for (const close of closing) await close();
});

/** Applies each change on its own node in the same turn, so that neither sees the other. */
async function concurrently(key: string, ...changes: readonly Change[]): Promise<void> {
  await Promise.all(changes.map((change, at) => keyspaces[at]!.edit(key, change)));
}

/** Like `concurrently`, but the second change has the later timestamp. */
async function firstThenLater(key: string, one: Change, later: Change): Promise<void> {
  const first = keyspaces[0]!.edit(key, one);
  for (const until = Date.now() + 5; Date.now() < until;);
  await Promise.all([first, keyspaces[1]!.edit(key, later)]);
}

const setUntil = (atMs: number) => (edit: ValueEdit) => [edit.setString(BYTES, true), edit.expireAt(atMs)];
const append: Change = (edit) => edit.setString(BYTES, true);
const expiriesOf = (key: string): unknown[] => keyspaces.map((each) => each.read(key).expiresAt);

test('a string set without a TTL wins against a concurrent extension of the old TTL', async () => {
  await concurrently('text', (edit) => [edit.setString(BYTES, true), edit.expireAt(1000)]);
  await concurrently(
    'text',
    (edit) => edit.setString(BYTES, false),
    (edit) => edit.expireAt(2000),
  );
  expect(keyspaces.map((each) => each.read('text').expiresAt)).toEqual([undefined, undefined]);
});

test('a string set without a TTL ignores a concurrent EXPIRE from an unreachable node', async () => {
  isInDoubt = true;
  onTestFinished(() => {
    isInDoubt = false;
  });
  await concurrently(
    'unknown here',
    (edit) => edit.setString(BYTES, false),
    (edit) => [edit.add(1), edit.expireAt(2000)],
  );
  expect(keyspaces.map((each) => each.read('unknown here').expiresAt)).toEqual([undefined, undefined]);
  for (const _ of ['a new string', 'an overwritten string']) {
    await concurrently('plain', (edit) => edit.setString(BYTES, false));
    await concurrently(
      'plain',
      (edit) => edit.setString(BYTES, false),
      (edit) => edit.expireAt(2000),
    );
    expect(keyspaces.map((each) => each.read('plain').expiresAt)).toEqual([undefined, undefined]);
  }
});

test('APPEND does not revive the expiry of a losing string', async () => {
  await firstThenLater('appended', setUntil(1000), (edit) => edit.setString(BYTES, false));
  await concurrently('appended', (edit) => edit.setString(BYTES, true));
  expect(keyspaces.map((each) => each.read('appended').expiresAt)).toEqual([undefined, undefined]);
});

test('a winning string does not inherit the expiry of the loser, and can get its own', async () => {
  await firstThenLater('later', setUntil(1000), (edit) => edit.setString(new Uint8Array([98]), false));
  const seen = (): unknown[] => keyspaces.map((each) => [each.read('later').text?.[0], each.read('later').expiresAt]);
  expect(seen()).toEqual(Array(2).fill([98, undefined]));
  await concurrently('later', (edit) => edit.expireAt(2000));
  expect(seen()).toEqual(Array(2).fill([98, 2000]));
});

test.each([
  [500, 1000],
  [2000, 2000],
])('an APPEND that wins against a string expiring at %i gets the later of both expiries', async (other, end) => {
  const key = `both end ${other}`;
  await concurrently(key, setUntil(1000));
  await firstThenLater(key, setUntil(other), append);
  await expect.poll(() => expiriesOf(key), POLL).toEqual([end, end]);
});

test.each<[string, Change]>([
  ['a text', append],
  ['a field', (edit) => edit.setField('a', BYTES)],
  ['a member', (edit) => edit.addMember('a')],
])('%s that survives a concurrent delete keeps the expiry of its key', async (what, change) => {
  const key = `${what} beside a deletion`;
  await concurrently(key, (edit) => [change(edit), edit.expireAt(1000)]);
  await concurrently(key, (edit) => edit.clear(), change);
  await expect.poll(() => expiriesOf(key), POLL).toEqual([1000, 1000]);
});

test('a string keeps its expiry against an earlier SET without a TTL, but not against PERSIST', async () => {
  await concurrently('code', setUntil(1000));
  await firstThenLater('code', (edit) => edit.setString(BYTES, false), setUntil(2000));
  expect(expiriesOf('code')).toEqual([2000, 2000]);
  await concurrently('code', setUntil(1000));
  await firstThenLater('code', (edit) => edit.expireAt(undefined), setUntil(2000));
  expect(expiriesOf('code')).toEqual([undefined, undefined]);
});

test.each<[string, Change]>([
  ['with an expiry', setUntil(1000)],
  ['by APPEND', append],
])('a string that won %s against a SET without a TTL expires, also after another APPEND', async (how, later) => {
  const key = `won ${how}`;
  await concurrently(key, setUntil(1000));
  await firstThenLater(key, (edit) => edit.setString(BYTES, false), later);
  await expect.poll(() => expiriesOf(key), POLL).toEqual([1000, 1000]);
  await concurrently(key, append);
  expect(expiriesOf(key)).toEqual([1000, 1000]);
});

test('the items of concurrent pushes do not interleave', async () => {
  const push = (items: string) => (edit: ValueEdit) => {
    for (const [at, place] of edit.positionsAt(0, 3).entries())
      edit.setItem(place, new Uint8Array([items.charCodeAt(at)]));
  };
  await concurrently('pushed', push('abc'), push('123'));
  const value = keyspaces[0]!.read('pushed');
  const items = value.order('list').items.map(([place]) => String.fromCharCode(...value.item(place)));
  expect(['abc123', '123abc']).toContain(items.join(''));
});

test('an increment returns the stored value or fails', async () => {
  const keyspace = keyspaces[0]!;
  await keyspace.edit('scores', (edit) => [edit.setScore('a', 0.1), edit.addToScore('a', 0.2)]);
  expect(await keyspace.edit('scores', (edit) => edit.addToScore('a', 0.3))).toBe(keyspace.read('scores').score('a'));
  const large = Number.MAX_SAFE_INTEGER - 1;
  await keyspace.edit('large', (edit) => [
    edit.setString(new TextEncoder().encode(`${large}`), false),
    edit.add(-large),
  ]);
  await expect(keyspace.edit('large', (edit) => edit.add(-10))).rejects.toThrow('SET the key again');
});

test('a key written concurrently as a hash and a set disappears with its last field', async () => {
  await concurrently(
    'mixed',
    (edit) => edit.setField('a', BYTES),
    (edit) => edit.addMember('b'),
  );
  await concurrently('mixed', (edit) => edit.setField('c', BYTES));
  await concurrently('mixed', (edit) => [edit.removeField('a'), edit.removeField('c')]);
  expect(keyspaces.map((each) => each.read('mixed').type)).toEqual(['none', 'none']);
});

test('concurrent increments by opposite infinities leave a readable sorted set', async () => {
  await concurrently(
    'scores',
    (edit) => edit.addToScore('a', Number.POSITIVE_INFINITY),
    (edit) => edit.addToScore('a', Number.NEGATIVE_INFINITY),
  );
  for (const each of keyspaces) expect(each.read('scores').order('zset').items).toEqual([['a', 0]]);
});

const textsOf = (key: string): string[] => keyspaces.map((each) => String.fromCharCode(...(each.read(key).text ?? [])));

test.each<[string, Change]>([
  ['a text', (edit) => edit.setString(BYTES, false)],
  ['a hash', (edit) => edit.setField('a', BYTES)],
])('%s that is recreated after a delete ignores a concurrent EXPIRE of the old value', async (key, make) => {
  const [a, b] = keyspaces as [Keyspace, Keyspace];
  await concurrently(key, make);
  await Promise.all([
    a.edit(key, (edit) => edit.expireAt(1000)),
    b.edit(key, (edit) => edit.clear()),
    b.edit(key, make),
  ]);
  expect(keyspaces.map((each) => each.read(key).expiresAt)).toEqual([undefined, undefined]);
  await concurrently(key, (edit) => edit.expireAt(2000));
  expect(keyspaces.map((each) => each.read(key).expiresAt)).toEqual([2000, 2000]);
});

test.each<[string, Change, string]>([
  ['deleted', (edit) => edit.clear(), '1'],
  ['set', (edit) => edit.setString(new Uint8Array([55]), false), '8'],
])('a counter that is %s during a concurrent increment keeps only that increment', async (key, reset, left) => {
  await concurrently(key, (edit) => edit.add(5));
  for (let round = 0; round < 2; round++) {
    await concurrently(key, (edit) => edit.add(1), reset);
    await expect.poll(() => textsOf(key), POLL).toEqual([left, left]);
  }
  await concurrently(key, (edit) => edit.clear());
  await concurrently(key, (edit) => edit.add(2));
  await concurrently(key, (edit) => edit.add(2));
  expect(textsOf(key)).toEqual(['4', '4']);
});

test('a removed score keeps only a concurrent increment, and the key disappears with its last member', async () => {
  await concurrently('ranks', (edit) => [edit.addToScore('a', 4.25), edit.setScore('b', 3)]);
  await concurrently(
    'ranks',
    (edit) => edit.addToScore('a', 2),
    (edit) => edit.removeScore('a'),
  );
  const scores = () => keyspaces.map((each) => each.read('ranks').order('zset').items.join(' '));
  await expect.poll(scores, POLL).toEqual(['a,2 b,3', 'a,2 b,3']);
  await concurrently('ranks', (edit) => [edit.removeScore('a'), edit.removeScore('b')]);
  expect(keyspaces.map((each) => each.read('ranks').type)).toEqual(['none', 'none']);
});

/** The first node writes just before the expiry, and the second concurrently deletes the expired key. */
function writeDuringExpiry(key: string, late: Change, ...then: readonly Change[]): Promise<unknown> {
  const [a, b] = keyspaces as [Keyspace, Keyspace];
  const written = a.edit(key, late);
  nowMs += 1000;
  return Promise.all([written, b.edit(key, () => {}), ...then.map((change) => b.edit(key, change))]);
}

test.each<[string, Change]>([
  ['a count', (edit) => edit.add(1)],
  ['a field', (edit) => edit.addToField('a', 1)],
  ['a member', (edit) => edit.addMember('a')],
])('%s that is written just before its key expires on another node still expires', async (key, change) => {
  await concurrently(key, (edit) => [change(edit), edit.expireAt(nowMs + 1000)]);
  await writeDuringExpiry(key, change);
  await expect.poll(() => keyspaces.map((each) => each.read(key).type), POLL).toEqual(['none', 'none']);
});

test('a string that replaces a just-expired counter does not inherit its expiry', async () => {
  await concurrently('window', (edit) => [edit.add(1), edit.expireAt(nowMs + 1000)]);
  await writeDuringExpiry(
    'window',
    (edit) => edit.add(1),
    (edit) => edit.setString(BYTES, false),
  );
  await concurrently('in between', (edit) => edit.add(1));
  expect(textsOf('window')).toEqual(['a', 'a']);
});

test('a score that was incremented by both infinities continues from 0', async () => {
  await concurrently(
    'scores',
    ...[1, -1].map(
      (sign): Change =>
        (edit) =>
          edit.addToScore('a', sign / 0),
    ),
  );
  await concurrently('endless', (edit) => edit.addToScore('a', 5));
  expect(keyspaces.map((each) => each.read('endless').score('a'))).toEqual([5, 5]);
});

test('an APPEND to a counter takes the expiry that another node sets concurrently', async () => {
  await concurrently('kept count', (edit) => edit.add(1));
  await concurrently('kept count', (edit) => edit.expireAt(nowMs + 2000), append);
  expect(expiriesOf('kept count')).toEqual([nowMs + 2000, nowMs + 2000]);
});

test('a counter that was reset is not deleted by a node that has received only its old expiry', async () => {
  const began = nowMs;
  await concurrently('visits', (edit) => edit.add(1));
  await concurrently(
    'visits',
    (edit) => edit.add(1),
    (edit) => edit.clear(),
  );
  await expect.poll(() => keyspaces[0]!.read('visits').text, POLL).toEqual(Uint8Array.of(49));
  await concurrently('visits', (edit) => edit.expireAt(began + 1000));
  using _late = vi.spyOn(keyspaces[1]!, 'nowMs', 'get').mockReturnValue(began + 2000);
  await concurrently('visits', (edit) => edit.add(1));
  await concurrently('visits', (edit) => edit.expireAt(began + 9000));
  expect(keyspaces.map((each) => each.read('visits').text)).toEqual([Uint8Array.of(50), Uint8Array.of(50)]);
});
