import { sleep } from '@quorate/env/async';
import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const KEYS = Array.from({ length: 10 }, (_, i) => `key ${i}`);
const spread = (node: DataNode) => node.store('spread', { replicas: 3 });

/** Runs `call` as the first thing that `a` does after a pause of five seconds. */
async function afterStandstill<T>(call: (node: DataNode) => Promise<T>, before?: (apps: SimApps) => void): Promise<T> {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void spread(node));
  await apps.within('a', (node) => spread(node).setMany(KEYS.map((key) => [key, 1])));
  await apps.world.run({ forMs: 15_000 });
  before?.(apps);
  const a = apps.world.node('a');
  const called = a.call((env) => sleep(env, 10).then(() => call(apps.node('a'))));
  await apps.world.run({ forMs: 1 });
  a.pause(5000);
  const result = await apps.world.settle(called);
  await apps.world.run({ forMs: 1000 });
  return result;
}

test.each<[string, (node: DataNode) => Promise<unknown>, unknown]>([
  ['writes to two', (node) => node.store('names', { copies: 2 }).set('ann', 1), undefined],
  ['writes to the owners', (node) => spread(node).setMany(KEYS.map((key) => [key, 2])), undefined],
  ['reads from them', (node) => spread(node).getMany(KEYS), KEYS.map(() => 1)],
  ['lists', (node) => spread(node).keys(), KEYS],
])('after a pause, a process immediately %s', async (_what, call, expected) => {
  expect(await afterStandstill(call)).toEqual(expected);
});

test('messages published right after a pause arrive in order', async () => {
  const heard: unknown[] = [];
  const listen = async (node: DataNode): Promise<void> => {
    for await (const message of node.channel('news')) heard.push(message);
  };
  await afterStandstill(
    (node) => Promise.all([1, 2, 3].map((message) => node.channel('news').publish(message))),
    (apps) => apps.begin('b', listen),
  );
  expect(heard).toEqual([1, 2, 3]);
});

test.each(['set', 'delete'] as const)(
  'a %s that an owner receives after its pause does not overwrite later acknowledged writes',
  async (call) => {
    const apps = new SimApps('abcd');
    await apps.untilAllMet();
    const keys = Array.from({ length: 100 }, (_, i) => `key ${i}`);
    const setAll = (value: string) => apps.within('a', (node) => spread(node).setMany(keys.map((key) => [key, value])));
    for (const name of apps.names) await apps.within(name, async (node) => void spread(node));
    await apps.world.run({ forMs: 15_000 });
    await setAll('first');
    apps.world.node('b').pause(8000);
    const early = await apps.within('a', (node) =>
      Promise.allSettled(keys.map((key) => (call === 'set' ? spread(node).set(key, 'old') : spread(node).delete(key)))),
    );
    expect(early.filter(({ status }) => status === 'rejected').length).toBeGreaterThan(0);
    await setAll('new');
    await apps.world.run({ forMs: 20_000 });
    expect(await apps.within('c', (node) => spread(node).getMany(keys))).toEqual(keys.map(() => 'new'));
  },
);

test('writes are applied once if all owners pause briefly', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  const counts = (node: DataNode) => node.store('counts', { type: 'counter', replicas: 3 });
  for (const name of apps.names) await apps.within(name, async (node) => void counts(node));
  await apps.world.run({ forMs: 15_000 });
  const addAll = () => apps.within('a', (node) => Promise.all(KEYS.map((key) => counts(node).add(key, 1))));
  await addAll();
  for (const name of 'bcd') apps.world.node(name).pause(1600);
  await addAll();
  expect(await apps.within('a', (node) => counts(node).getMany(KEYS))).toEqual(KEYS.map(() => 2));
});

test('writes made right after a pause arrive, even if the process then stops', async () => {
  let all!: SimApps;
  await afterStandstill(
    (node) =>
      node
        .store('notes')
        .set('last', 1)
        .then(() => node.stop()),
    (apps) => {
      all = apps;
    },
  );
  expect(await all.within('b', (node) => node.store('notes').keys())).toEqual(['last']);
});
