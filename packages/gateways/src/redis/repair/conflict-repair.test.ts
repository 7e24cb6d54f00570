/** A node receives the changes of two other nodes out of order. */
import { DataNode } from '@quorate/cluster/store';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { Keyspace } from '../data/keyspace.ts';
import type { ValueEdit } from '../data/value-edit.ts';
import { Expiry } from '../expiry/expiry.ts';

type Change = (edit: ValueEdit) => unknown;

/** Three nodes that share one key. During `lagging`, and for 1.5 seconds, `c` receives nothing from `a`. */
async function threeNodes() {
  const world = new World({ seed: 1n });
  const keys = new Map<string, Keyspace>();
  for (const host of 'abc')
    world.node(host).start(async (env) => {
      const listen = { host, port: 7500 };
      const node = await DataNode.start(env, { cluster: 'test', listen, advertise: listen, seeds: ['a:7500'] });
      keys.set(host, new Keyspace(node.cells('keys', { copies: 2 }), () => env.clock.wall()));
      new Expiry(env, keys.get(host)!, () => node.heardUntilMs());
    });
  await world.run({ forMs: 40_000 });
  return {
    world,
    nowMs: () => keys.get('a')!.nowMs,
    at: (name: string, change: Change) => world.settle(world.node(name).call(() => keys.get(name)!.edit('k', change))),
    async lagging(write: () => Promise<unknown>): Promise<void> {
      using _held = world.net.hold({ from: 'a', to: 'c' });
      await write();
      await world.run({ forMs: 1500 });
    },
    async expectNoExpiry(): Promise<void> {
      await world.run({ forMs: 2000 });
      for (const each of keys.values()) expect([each.has('k'), each.read('k').expiresAt]).toEqual([true, undefined]);
    },
  };
}

test.each([100, 1000, 2000, 3000, 4000, 5000, 6000])(
  'a set that is recreated %d ms after it expired does not expire',
  async (forMs) => {
    const { world, nowMs, at, lagging, expectNoExpiry } = await threeNodes();
    await at('a', (edit) => [edit.addMember('tea'), edit.expireAt(nowMs() + 50)]);
    await world.run({ forMs });
    await lagging(async () => {
      for (const name of 'ab') await at(name, (edit) => edit.addMember('tea'));
    });
    await expectNoExpiry();
  },
);

test('a counter that is recreated after a delete does not inherit the old expiry', async () => {
  const { world, nowMs, at, lagging, expectNoExpiry } = await threeNodes();
  await at('a', (edit) => [edit.add(1), edit.expireAt(nowMs() + 60_000)]);
  await world.run({ forMs: 100 });
  await lagging(async () => {
    await at('a', (edit) => edit.clear());
    await at('b', (edit) => edit.add(1));
  });
  await expectNoExpiry();
});

test('two strings from one node do not expire while a write between them is missing', async () => {
  const { world, at, lagging, expectNoExpiry } = await threeNodes();
  const set: Change = (edit) => edit.setString(Uint8Array.of(97), false);
  await at('b', (edit) => [set(edit), edit.expireAt(undefined)]);
  await world.run({ forMs: 100 });
  await lagging(async () => {
    for (const name of 'ab') await at(name, set);
  });
  await expectNoExpiry();
});

test('a delete also removes a write that had already been overwritten', async () => {
  const { world, nowMs, at, lagging, expectNoExpiry } = await threeNodes();
  await at('c', (edit) => [edit.add(1), edit.expireAt(nowMs() + 60_000)]);
  await world.run({ forMs: 100 });
  await lagging(async () => {
    await at('a', (edit) => edit.setString(Uint8Array.of(48), true));
    await at('b', (edit) => edit.clear());
    await at('a', (edit) => edit.add(1));
  });
  await expectNoExpiry();
});
