/** What two nodes do to one key without knowing of each other. */
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Keyspace } from '../data/keyspace.ts';
import type { ValueEdit } from '../data/value-edit.ts';

type Change = (edit: ValueEdit) => unknown;

const BYTES = new Uint8Array([97]);
const PATIENTLY = { timeout: 10_000, interval: 5 };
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

/** Each at its node, in one turn: nothing travels between. */
async function atOnce(key: string, ...changes: readonly Change[]): Promise<void> {
  await Promise.all(changes.map((change, at) => keyspaces[at]!.edit(key, change)));
}

/** As `atOnce`, and the second is the later one by the clock. */
async function oneAndLater(key: string, one: Change, later: Change): Promise<void> {
  const first = keyspaces[0]!.edit(key, one);
  for (const until = Date.now() + 5; Date.now() < until; );
  await Promise.all([first, keyspaces[1]!.edit(key, later)]);
}

const setUntil = (atMs: number) => (edit: ValueEdit) => [edit.setString(BYTES, true), edit.expireAt(atMs)];
const append: Change = (edit) => edit.setString(BYTES, true);
const endsOf = (key: string): unknown[] => keyspaces.map((each) => each.read(key).expiresAt);

test('a text that is set for good stays, though its old expiry is put off elsewhere', async () => {
  await atOnce('text', (edit) => [edit.setString(BYTES, true), edit.expireAt(1000)]);
  await atOnce(
    'text',
    (edit) => edit.setString(BYTES, false),
    (edit) => edit.expireAt(2000),
  );
  expect(keyspaces.map((each) => each.read('text').expiresAt)).toEqual([undefined, undefined]);
});

test('nor does it end with an expiry that the text before it, which had none, is given by a node that is missed', async () => {
  isInDoubt = true;
  onTestFinished(() => {
    isInDoubt = false;
  });
  await atOnce(
    'unknown here',
    (edit) => edit.setString(BYTES, false),
    (edit) => [edit.add(1), edit.expireAt(2000)],
  );
  expect(keyspaces.map((each) => each.read('unknown here').expiresAt)).toEqual([undefined, undefined]);
  for (const _ of ['a text that was new', 'one that was set again']) {
    await atOnce('plain', (edit) => edit.setString(BYTES, false));
    await atOnce(
      'plain',
      (edit) => edit.setString(BYTES, false),
      (edit) => edit.expireAt(2000),
    );
    expect(keyspaces.map((each) => each.read('plain').expiresAt)).toEqual([undefined, undefined]);
  }
});

test('the expiry of a text that has lost does not come back with an APPEND', async () => {
  await oneAndLater('appended', setUntil(1000), (edit) => edit.setString(BYTES, false));
  await atOnce('appended', (edit) => edit.setString(BYTES, true));
  expect(keyspaces.map((each) => each.read('appended').expiresAt)).toEqual([undefined, undefined]);
});

test('a later text does not get the expiry of the one that it wins against, and may be given its own', async () => {
  await oneAndLater('later', setUntil(1000), (edit) => edit.setString(new Uint8Array([98]), false));
  const seen = (): unknown[] => keyspaces.map((each) => [each.read('later').text?.[0], each.read('later').expiresAt]);
  expect(seen()).toEqual(Array(2).fill([98, undefined]));
  await atOnce('later', (edit) => edit.expireAt(2000));
  expect(seen()).toEqual(Array(2).fill([98, 2000]));
});

test.each([
  [500, 1000],
  [2000, 2000],
])('an APPEND that wins against a text which ends at %i ends at the later of both times', async (other, end) => {
  const key = `both end ${other}`;
  await atOnce(key, setUntil(1000));
  await oneAndLater(key, setUntil(other), append);
  await expect.poll(() => endsOf(key), PATIENTLY).toEqual([end, end]);
});

test.each<[string, Change]>([
  ['a text', append],
  ['a field', (edit) => edit.setField('a', BYTES)],
  ['a member', (edit) => edit.addMember('a')],
])('%s that outlives a deletion ends when its key was to end', async (what, change) => {
  const key = `${what} beside a deletion`;
  await atOnce(key, (edit) => [change(edit), edit.expireAt(1000)]);
  await atOnce(key, (edit) => edit.clear(), change);
  await expect.poll(() => endsOf(key), PATIENTLY).toEqual([1000, 1000]);
});

test('a text with an expiry keeps it against an earlier one that was set to stay, and not against a PERSIST', async () => {
  await atOnce('code', setUntil(1000));
  await oneAndLater('code', (edit) => edit.setString(BYTES, false), setUntil(2000));
  expect(endsOf('code')).toEqual([2000, 2000]);
  await atOnce('code', setUntil(1000));
  await oneAndLater('code', (edit) => edit.expireAt(undefined), setUntil(2000));
  expect(endsOf('code')).toEqual([undefined, undefined]);
});

test.each<[string, Change]>([
  ['with an expiry', setUntil(1000)],
  ['by APPEND', append],
])('a text that has won %s against one that was set to stay ends, also after another APPEND', async (how, later) => {
  const key = `won ${how}`;
  await atOnce(key, setUntil(1000));
  await oneAndLater(key, (edit) => edit.setString(BYTES, false), later);
  await expect.poll(() => endsOf(key), PATIENTLY).toEqual([1000, 1000]);
  await atOnce(key, append);
  expect(endsOf(key)).toEqual([1000, 1000]);
});

test('what two push at once stays together', async () => {
  const push = (items: string) => (edit: ValueEdit) => {
    for (const [at, place] of edit.positionsAt(0, 3).entries())
      edit.setItem(place, new Uint8Array([items.charCodeAt(at)]));
  };
  await atOnce('pushed', push('abc'), push('123'));
  const value = keyspaces[0]!.read('pushed');
  const items = value.order('list').items.map(([place]) => String.fromCharCode(...value.item(place)));
  expect(['abc123', '123abc']).toContain(items.join(''));
});

test('an increment answers what is kept, or is refused', async () => {
  const keyspace = keyspaces[0]!;
  await keyspace.edit('scores', (edit) => [edit.setScore('a', 0.1), edit.addToScore('a', 0.2)]);
  expect(await keyspace.edit('scores', (edit) => edit.addToScore('a', 0.3))).toBe(keyspace.read('scores').score('a'));
  const large = Number.MAX_SAFE_INTEGER - 1;
  await keyspace.edit('large', (edit) => [
    edit.setString(new TextEncoder().encode(`${large}`), false),
    edit.add(-large),
  ]);
  await expect(keyspace.edit('large', (edit) => edit.add(-10))).rejects.toThrow('set the number anew');
});

test('a key that was made a hash and a set is gone with the last of its fields', async () => {
  await atOnce(
    'mixed',
    (edit) => edit.setField('a', BYTES),
    (edit) => edit.addMember('b'),
  );
  await atOnce('mixed', (edit) => edit.setField('c', BYTES));
  await atOnce('mixed', (edit) => [edit.removeField('a'), edit.removeField('c')]);
  expect(keyspaces.map((each) => each.read('mixed').type)).toEqual(['none', 'none']);
});

test('infinities of both signs leave a sorted set that can be read', async () => {
  await atOnce(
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
])(
  '%s that is new after a deletion does not get the expiry that the old value is given elsewhere',
  async (key, make) => {
    const [a, b] = keyspaces as [Keyspace, Keyspace];
    await atOnce(key, make);
    await Promise.all([
      a.edit(key, (edit) => edit.expireAt(1000)),
      b.edit(key, (edit) => edit.clear()),
      b.edit(key, make),
    ]);
    expect(keyspaces.map((each) => each.read(key).expiresAt)).toEqual([undefined, undefined]);
    await atOnce(key, (edit) => edit.expireAt(2000));
    expect(keyspaces.map((each) => each.read(key).expiresAt)).toEqual([2000, 2000]);
  },
);

test.each<[string, Change, string]>([
  ['deleted', (edit) => edit.clear(), '1'],
  ['set', (edit) => edit.setString(new Uint8Array([55]), false), '8'],
])(
  'of a count that is %s while another node adds to it, only what was added meanwhile stays',
  async (key, reset, left) => {
    await atOnce(key, (edit) => edit.add(5));
    for (let round = 0; round < 2; round++) {
      await atOnce(key, (edit) => edit.add(1), reset);
      await expect.poll(() => textsOf(key), PATIENTLY).toEqual([left, left]);
    }
    await atOnce(key, (edit) => edit.clear());
    await atOnce(key, (edit) => edit.add(2));
    await atOnce(key, (edit) => edit.add(2));
    expect(textsOf(key)).toEqual(['4', '4']);
  },
);

test('so it is with a score, and the key goes with its last member', async () => {
  await atOnce('ranks', (edit) => [edit.addToScore('a', 4.25), edit.setScore('b', 3)]);
  await atOnce(
    'ranks',
    (edit) => edit.addToScore('a', 2),
    (edit) => edit.removeScore('a'),
  );
  const scores = () => keyspaces.map((each) => each.read('ranks').order('zset').items.join(' '));
  await expect.poll(scores, PATIENTLY).toEqual(['a,2 b,3', 'a,2 b,3']);
  await atOnce('ranks', (edit) => [edit.removeScore('a'), edit.removeScore('b')]);
  expect(keyspaces.map((each) => each.read('ranks').type)).toEqual(['none', 'none']);
});

/** The first node writes just before the end, and the second takes the key away without knowing of that. */
function lateAndOver(key: string, late: Change, ...then: readonly Change[]): Promise<unknown> {
  const [a, b] = keyspaces as [Keyspace, Keyspace];
  const written = a.edit(key, late);
  nowMs += 1000;
  return Promise.all([written, b.edit(key, () => {}), ...then.map((change) => b.edit(key, change))]);
}

test.each<[string, Change]>([
  ['a count', (edit) => edit.add(1)],
  ['a field', (edit) => edit.addToField('a', 1)],
  ['a member', (edit) => edit.addMember('a')],
])('%s that is written just before its key expires elsewhere does not stay for ever', async (key, change) => {
  await atOnce(key, (edit) => [change(edit), edit.expireAt(nowMs + 1000)]);
  await lateAndOver(key, change);
  await expect.poll(() => keyspaces.map((each) => each.read(key).type), PATIENTLY).toEqual(['none', 'none']);
});

test('a text that is set where a count has just expired does not end with it', async () => {
  await atOnce('window', (edit) => [edit.add(1), edit.expireAt(nowMs + 1000)]);
  await lateAndOver(
    'window',
    (edit) => edit.add(1),
    (edit) => edit.setString(BYTES, false),
  );
  await atOnce('in between', (edit) => edit.add(1));
  expect(textsOf('window')).toEqual(['a', 'a']);
});

test('a score to which both infinities were added goes on from 0', async () => {
  await atOnce(
    'scores',
    ...[1, -1].map(
      (sign): Change =>
        (edit) =>
          edit.addToScore('a', sign / 0),
    ),
  );
  await atOnce('endless', (edit) => edit.addToScore('a', 5));
  expect(keyspaces.map((each) => each.read('endless').score('a'))).toEqual([5, 5]);
});

test('a text that keeps the expiry of a count gets the first one, which is given elsewhere', async () => {
  await atOnce('kept count', (edit) => edit.add(1));
  await atOnce('kept count', (edit) => edit.expireAt(nowMs + 2000), append);
  expect(endsOf('kept count')).toEqual([nowMs + 2000, nowMs + 2000]);
});

test('a count that was reset once is not taken away by a node at which only its old end has arrived', async () => {
  const began = nowMs;
  await atOnce('visits', (edit) => edit.add(1));
  await atOnce(
    'visits',
    (edit) => edit.add(1),
    (edit) => edit.clear(),
  );
  await expect.poll(() => keyspaces[0]!.read('visits').text, PATIENTLY).toEqual(Uint8Array.of(49));
  await atOnce('visits', (edit) => edit.expireAt(began + 1000));
  using _late = vi.spyOn(keyspaces[1]!, 'nowMs', 'get').mockReturnValue(began + 2000);
  await atOnce('visits', (edit) => edit.add(1));
  await atOnce('visits', (edit) => edit.expireAt(began + 9000));
  expect(keyspaces.map((each) => each.read('visits').text)).toEqual([Uint8Array.of(50), Uint8Array.of(50)]);
});
