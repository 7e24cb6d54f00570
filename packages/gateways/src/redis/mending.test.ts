/** A node that gets the changes of two others in another order than they were made in. */
import { DataNode } from '@quorate/cluster/store';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { Keyspace } from './keyspace.ts';
import type { ValueEdit } from './value-edit.ts';

type Change = (edit: ValueEdit) => unknown;

test.each<[string, number, Change]>([
  ['a set that is new where one has expired', 50, (edit) => edit.addMember('tea')],
  ['a count that is new where one was deleted', 60_000, (edit) => edit.add(1)],
])('%s stays, and has no end', async (_what, forMs, write) => {
  const world = new World({ seed: 1n });
  const keys = new Map<string, Keyspace>();
  for (const host of 'abc')
    world.node(host).start(async (env) => {
      const listen = { host, port: 7500 };
      const node = await DataNode.start(env, { cluster: 'test', listen, advertise: listen, seeds: ['a:7500'] });
      keys.set(host, new Keyspace(node.cells('keys', { copies: 2 }), () => env.clock.wall()));
    });
  const at = (name: string, change: Change) =>
    world.settle(world.node(name).call(() => keys.get(name)!.edit('k', change)));
  await world.run({ forMs: 5000 });
  await at('a', (edit) => [write(edit), edit.expireAt(keys.get('a')!.nowMs + forMs)]);
  await world.run({ forMs: 100 });
  world.net.degrade({ bytesPerMs: 0.5 }, { from: 'a', to: 'c' });
  await at('a', (edit) => edit.clear());
  await at('b', write);
  await world.run({ forMs: 2000 });
  for (const each of keys.values()) expect([each.has('k'), each.read('k').expiresAt]).toEqual([true, undefined]);
});
