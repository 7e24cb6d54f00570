import { decodeCrdt, encodeCrdt } from '@quorate/patterns/crdt';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { expect, test } from 'vitest';
import { viewOf } from '../inspection/state-view.ts';
import { decoded } from '../records/entry.ts';
import type { KindName, States } from '../records/kinds.ts';
import { type Change, Records } from '../records/records.ts';
import { Replica } from '../testing/replica.fixture.ts';
import { marksType } from './tombstone-page.ts';
import { spentOf } from './tombstones.ts';

const KINDS = ['register', 'counter', 'set', 'map'] as const;
const KEYS = ['ann', 'ben'];
const view = (records: Records, kind: KindName, key: string): unknown =>
  viewOf(kind, records.state(records.namespace(kind, kind), key));

test('ten thousand deleted keys leave less than a byte each', () => {
  const replica = new Replica('a');
  for (let i = 0; i < 10_000; i++) {
    replica.edit('register', `session ${i}`, 'set', i);
    replica.edit('register', `session ${i}`, 'clear');
  }
  void replica.records.tree;
  expect(replica.records.namespace('register', 'register').size).toBe(0);
  expect(replica.all.reduce((sum, { key, state }) => sum + key.length + state.length, 0)).toBeLessThan(1000);
});

test('an old disk brings back no deleted key, and loses none of its own writes', async () => {
  const [here, aside] = [new Replica('a'), new Replica('b')];
  aside.take([here.edit('set', 'ann', 'add', 'tea'), here.edit('set', 'ben', 'add', 'tea')]);
  aside.edit('set', 'ben', 'add', 'milk');
  for (const key of KEYS) here.edit('set', key, 'clear');
  void here.records.tree;
  expect(here.records.namespace('set', 'set').size).toBe(0);

  await aside.compareWith(here);
  for (const { records } of [here, aside]) expect(KEYS.map((key) => view(records, 'set', key))).toEqual([[], ['milk']]);
  expect(aside.digest).toBe(here.digest);
});

test.each(['it', 'the other one'])(
  'a replica that added to a key deleted elsewhere learns of the deletion in one round, started by %s',
  async (who) => {
    const [here, away] = [new Replica('a'), new Replica('b')];
    here.take([away.edit('set', 'ann', 'add', 'tea')]);
    away.edit('set', 'ann', 'add', 'milk');
    here.edit('set', 'ann', 'clear');
    void here.records.tree;

    await (who === 'it' ? away.compareWith(here) : here.compareWith(away));
    expect(view(away.records, 'set', 'ann')).toEqual(['milk']);
    expect(away.digest).toBe(here.digest);
  },
);

test('a key that is deleted and recreated accumulates no actor IDs from a replica that never sees it deleted', async () => {
  const [here, there] = [new Replica('a'), new Replica('b')];
  for (let i = 0; i < 50; i++) {
    const gone = here.edit('register', 'lock', 'clear');
    void here.records.tree;
    there.take([gone, here.edit('register', 'lock', 'set', i)]);
    await here.compareWith(there);
  }
  for (const { records } of [here, there]) {
    const { context } = records.find({ namespace: 'register', key: 'lock' })!.state as States['register'];
    expect(context.actors).toHaveLength(1);
  }
});

test.each(Array.from({ length: 80 }, (_, seed) => seed))(
  'replicas that drop keys and prune actors converge with one that keeps everything (seed %i)',
  async (seed) => {
    const random = new SeededStream(parseSeed(BigInt(seed)), 'steps');
    const options = { levels: 1, cachedMax: 3 };
    const replicas = ['a', 'b', 'c'].map((run) => new Replica(run, options));
    const model = new Records();
    const sent: Change[] = [];
    const noticed: [Replica, Parameters<Records['retire']>[0][number]][] = [];
    const copies: Change[][] = [[]];
    const edit = (replica: Replica, kind: (typeof KINDS)[number], key: string): Change => {
      const item = random.pick(['tea', 'milk']);
      if (random.chance(0.4)) return replica.edit(kind, key, 'clear');
      if (kind === 'register') return replica.edit(kind, key, 'set', sent.length);
      if (kind === 'counter') return replica.edit(kind, key, 'add', 1 + sent.length);
      if (random.chance(0.3)) return replica.edit(kind, key, 'remove', item);
      return replica.edit(kind, key, kind === 'set' ? 'add' : 'set', item, sent.length);
    };
    for (let step = 0; step < 300; step++) {
      const [replica, other] = [random.pick(replicas), random.pick(replicas)];
      const change = edit(replica, random.pick(KINDS), random.pick(KEYS));
      model.merge(model.namespace(change.namespace, change.kind), change.key, decoded(change.kind, change.state));
      sent.push(change);
      for (const each of replicas) if (random.chance(0.7)) each.take([change]);
      if (random.chance(0.3)) other.take([random.pick(sent)]);
      if (random.chance(0.3)) void other.records.tree;
      const entry = other.records.find(random.pick(sent));
      if (seed % 2 === 1 && entry !== undefined) {
        noticed.push([other, { namespace: entry.namespace, key: entry.key, spent: spentOf(entry) }]);
        const [{ records }, crowded] = random.pick(noticed.slice(-10));
        records.retire([crowded]);
      }
      if (random.chance(0.05) && other !== replica) await replica.compareWith(other);
      if (random.chance(0.03)) copies.push(other.all);
      if (random.chance(0.01)) {
        replicas.push(new Replica(`run${step}`, options));
        replicas.at(-1)!.take(random.pick(copies));
      }
    }
    for (let round = 0; round < 3; round++)
      for (const other of replicas.slice(1)) await replicas[0]!.compareWith(other);
    expect(new Set(replicas.map(({ digest }) => digest)).size).toBe(1);
    for (const kind of KINDS)
      for (const key of KEYS) expect(view(replicas[0]!.records, kind, key)).toEqual(view(model, kind, key));
  },
);

test('a tombstone page round-trips, and only its canonical encoding is accepted', () => {
  for (const marks of [[], [1], [0, 0, 7, 7, 1], Array(256).fill(300)])
    expect(decodeCrdt(marksType, encodeCrdt(marksType, marks))).toEqual(marks);
  expect(() => decodeCrdt(marksType, encodeCrdt(marksType, [1, 0]))).toThrow('must not end with 0');
  expect(() => decodeCrdt(marksType, encodeCrdt(marksType, Array(257).fill(1)))).toThrow();
});
