import { expect, test } from 'vitest';
import { registerType } from '../records/kinds.ts';
import { Records } from '../records/records.ts';
import { SimApps } from '../testing/apps.fixture.ts';
import { SLICE_KEYS } from './slices.ts';

const KEYS = Array.from({ length: 600 }, (_, at) => `key ${at}`);

test.each(['register', 'expiring'] as const)('bulk calls yield to the event loop: %s', async (type) => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  const store = apps.node('a').store('many', { type });
  const read = async (): Promise<void> => {
    for await (const [, value] of store.scan()) expect(value).toBe(1);
  };
  for (const call of [
    () => store.setMany(KEYS.map((key) => [key, 1])),
    () => store.getMany(KEYS),
    read,
    () => store.deleteMany(KEYS),
  ]) {
    const called = apps.world.node('a').call(async ({ tasks }) => {
      let hasTurned = false;
      tasks.defer(() => {
        hasTurned = true;
      });
      await call();
      return hasTurned;
    });
    expect(await apps.world.settle(called)).toBe(true);
  }
});

test('a large expiring store is listed over several event-loop iterations', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const keys = Array.from({ length: 12_000 }, (_, at) => `session ${at}`);
  const store = apps.node('a').store('sessions', { type: 'expiring' });
  for (const value of ['x', 'y']) {
    await apps.within('a', () => store.setMany(keys.map((key) => [key, value.repeat(100)])));
    await apps.world.run({ forMs: 8000 });
  }
  const listed = apps.world.node('a').call(async ({ tasks }) => {
    const events: unknown[] = [];
    tasks.defer(() => events.push('turn'));
    events.push((await store.keys()).length);
    return events;
  });
  expect(await apps.world.settle(listed)).toEqual(['turn', keys.length]);
  expect(apps.node('b').digest).toBe(apps.node('a').digest);
});

test('a large store is listed and sorted in slices, with or without a session', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  const keys = Array.from({ length: SLICE_KEYS + 500 }, (_, at) => `key ${at}`);
  const store = apps.node('a').store('many');
  const session = apps.node('a').session();
  await apps.within('a', async () => {
    await store.setMany([...keys, 'deleted'].map((key) => [key, 1]));
    await store.set('key 7', 2, { session });
    await store.get('deleted', { session });
    await store.delete('deleted');
  });
  for (const options of [undefined, { session }]) {
    const listed = apps.world.node('a').call(async ({ tasks }) => {
      const events: string[] = [];
      tasks.defer(() => events.push('turn'));
      events.push((await store.keys('', options)).join());
      return events;
    });
    expect(await apps.world.settle(listed)).toEqual(['turn', [...keys].sort().join()]);
  }
});

test('updating the Merkle tree in slices gives the same hash, despite writes between the slices', () => {
  const [sliced, whole] = [new Records(), new Records()];
  const write = (key: string, atMs: number): void => {
    const state = registerType.set(
      whole.state(whole.namespace('pages', 'register'), key),
      { atMs, value: 'x'.repeat(20_000) },
      'a',
    );
    for (const records of [sliced, whole]) records.merge(records.namespace('pages', 'register'), key, state);
  };
  for (const atMs of [1, 2]) {
    void sliced.tree;
    for (const key of KEYS.slice(0, 100)) write(key, atMs);
  }
  let slices = 0;
  for (const _ of sliced.slicesOfTree()) write(KEYS[10 * slices++]!, 3);
  expect(slices).toBeGreaterThan(5);
  expect(sliced.tree.hash(0, 0)).toEqual(whole.tree.hash(0, 0));
});
