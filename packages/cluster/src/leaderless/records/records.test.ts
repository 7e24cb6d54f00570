import { parseSeed, SeededStream } from '@quorate/sim/random';
import { expect, test } from 'vitest';
import { encodeState } from './entry.ts';
import { counterType, kinds, registerType, setType } from './kinds.ts';
import { type Change, changeOf, Records } from './records.ts';

const KEYS = ['ann', 'ben', 'cem'];
const set = (records: Records, key: string, actor: string): Change => {
  const space = records.namespace('names', 'register');
  const state = registerType.set(records.state(space, key), { atMs: 1, value: actor }, actor);
  return { namespace: 'names', kind: 'register', key, state: encodeState({ kind: 'register', state }) };
};
const clear = (records: Records, key: string): Change => {
  const state = registerType.clear(records.state(records.namespace('names', 'register'), key));
  return { namespace: 'names', kind: 'register', key, state: encodeState({ kind: 'register', state }) };
};

test('a late copy of a removed write does not bring the key back', () => {
  const records = new Records();
  const written = set(records, 'ann', 'a');
  records.receive(written);
  records.receive(clear(records, 'ann'));
  void records.tree;
  const names = records.namespace('names', 'register');
  expect([...names.cached.keys()]).toEqual([]);
  expect(records.receive(written)).toBe(false);
  expect(registerType.value(records.state(names, 'ann'))).toEqual([]);
});

test('a deleted key can be written again by the same actor', () => {
  const [here, there] = [new Records(), new Records()];
  for (const step of [set, clear, set]) {
    const change = step(here, 'ann', 'a');
    for (const records of [here, there]) expect(records.receive(change)).toBe(true);
    void here.tree;
  }
  for (const records of [here, there])
    expect(registerType.value(records.state(records.namespace('names', 'register'), 'ann'))).toHaveLength(1);
  expect(here.tree.hash(0, 0)).toEqual(there.tree.hash(0, 0));
});

test('packed keys behave like decoded ones, whenever they are packed', () => {
  const random = new SeededStream(parseSeed(7n), 'changes');
  const kind = { register: registerType, counter: counterType, set: setType };
  const [often, seldom] = [new Records({ cachedMax: 2 }), new Records()];
  const late: Change[] = [];
  for (let step = 0; step < 1000; step++) {
    const name = random.pick(Object.keys(kind) as (keyof typeof kind)[]);
    const key = random.pick(KEYS);
    const actor = random.pick(['a', 'b']);
    const space = often.namespace(name, name);
    const before = often.state(space, key) as never;
    const state = random.chance(0.4)
      ? kinds[name].clear(before)
      : name === 'register'
        ? registerType.set(before, { atMs: step, value: step }, actor)
        : name === 'set'
          ? setType.add(before, `${step % 3}`, actor)
          : counterType.update(before, actor, (count) => ({ ...count }));
    const change = { namespace: name, kind: name, key, state: encodeState({ kind: name, state: state as never }) };
    const changes = [change, ...(random.chance(0.2) ? late.splice(0) : [])];
    if (random.chance(0.2)) late.push(change);
    for (const each of changes) expect(often.receive(each)).toBe(seldom.receive(each));
    if (random.chance(0.3)) void often.tree;
  }
  expect(often.tree.hash(0, 0)).toEqual(seldom.tree.hash(0, 0));
  const all = (records: Records): Change[] =>
    Array.from({ length: records.buckets }, (_, bucket) => [...records.bucket(bucket)].map(changeOf)).flat();
  expect(all(often)).toHaveLength(3 * KEYS.length);
  expect(all(often).sort(byName)).toEqual(all(seldom).sort(byName));
});

test('skipping unused buckets misses no key, and visits few empty buckets', () => {
  const records = new Records({ levels: 3 });
  expect(records.usedFrom(0)).toBe(records.buckets);
  for (const key of KEYS) records.receive({ ...set(records, 'any', 'a'), key });
  const stops: number[] = [];
  for (let at = records.usedFrom(0); at < records.buckets; at = records.usedFrom(at + 1)) stops.push(at);
  const found = stops.flatMap((bucket) => [...records.bucket(bucket)].map(({ key }) => key));
  expect(found).toEqual(expect.arrayContaining([...KEYS]));
  expect(stops.length).toBeLessThanOrEqual(16 * found.length);
});

const byName = (a: Change, b: Change): number => (a.namespace + a.key < b.namespace + b.key ? -1 : 1);

test('trees differ if different keys in one bucket have the same state', () => {
  const one = (key: string): Records => {
    const records = new Records({ levels: 1 });
    records.receive({ ...set(records, 'any', 'a'), key });
    return records;
  };
  // More keys than buckets.
  const roots = Array.from({ length: 17 }, (_, i) => one(`key ${i}`).tree.hash(0, 0).join());
  expect(new Set(roots).size).toBe(17);
});

test('only a few keys stay decoded, plus those that are large or have siblings', () => {
  const records = new Records({ cachedMax: 4 });
  const names = records.namespace('names', 'register');
  const keys = Array.from({ length: 50 }, (_, i) => `key ${i}`);
  records.receive(set(records, 'large', 'x'.repeat(2000)));
  for (const change of [set(records, 'twice', 'a'), set(records, 'twice', 'b')]) records.receive(change);
  for (const key of keys) records.receive(set(records, key, key));
  expect([...names.cached.keys()]).toEqual(['large', 'twice', ...keys.slice(0, 3)]);
  expect(names.keys.sort()).toEqual(['large', 'twice', ...keys].sort());

  records.receive(set(records, 'twice', 'a'));
  void records.tree;
  for (const key of keys) expect(registerType.value(records.state(names, key))).toEqual([{ atMs: 1, value: key }]);
  for (const key of keys.slice(-4)) for (const used of [key, 'key 20', key]) records.state(names, used);
  expect([...names.cached.keys()]).toEqual(expect.arrayContaining(['large', 'key 20']));
  expect([names.cached.size, names.cached.has('twice')]).toEqual([5, false]);
  expect([names.held, names.size, records.withSiblings]).toEqual([52, 52, 0]);
});

test('keys that are used once do not evict frequently used ones', () => {
  const records = new Records({ cachedMax: 8 });
  const names = records.namespace('names', 'register');
  const keys = Array.from({ length: 100 }, (_, i) => `key ${i}`);
  for (const key of keys) records.receive(set(records, key, 'a'));
  for (const actor of ['b', 'c']) records.receive(set(records, 'busy', actor));
  const open = [...names.cached.keys()];
  for (const key of keys) records.receive(set(records, key, 'a'));
  expect(open).toContain('busy');
  expect([...names.cached.keys()]).toEqual(open);
});

test('pages contain each key once, regardless of which keys are packed', () => {
  const pages = (records: Records): (readonly string[])[] => {
    const names = records.namespace('names', 'register');
    for (let i = 0; i < 200; i++) records.receive(set(records, `key ${i}`, 'a'));
    const found = [];
    for (let place = 0, i = 0; i === 0 || place !== 0; i++) {
      records.receive(clear(records, `key ${i}`));
      const { keys, next } = names.page(place, 7);
      found.push(keys);
      place = next;
    }
    return found;
  };
  const found = pages(new Records({ levels: 2, cachedMax: 10 }));
  expect(found).toEqual(pages(new Records()));
  expect(Math.max(...found.map(({ length }) => length))).toBe(7);
  const staying = (key: string): boolean => Number(key.slice(4)) >= found.length;
  expect(found.flat().filter(staying)).toHaveLength(200 - found.length);
});

test('a change is applied even if its key was evicted while it was being made', () => {
  const records = new Records({ cachedMax: 1 });
  const names = records.namespace('names', 'register');
  records.receive(set(records, 'ann', 'a'));
  const before = records.state(names, 'ann');
  const change = registerType.set(before, { atMs: 2, value: 'new' }, 'a');
  records.receive(set(records, 'ben', 'a'));
  records.replace(names, 'ann', { before, change, merged: registerType.merge(before, change) });
  expect(registerType.value(records.state(names, 'ann'))).toEqual([{ atMs: 2, value: 'new' }]);
  expect(names.held).toBe(2);
});
