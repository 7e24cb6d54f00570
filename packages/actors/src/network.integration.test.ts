import { memory } from '@quorate/engines/memory';
import { expect, test } from 'vitest';
import { defineActor, inspectActors, startActors } from './index.ts';
import { counter, times } from './simulation/counter.fixture.ts';

test('processes call each other over encrypted connections, and refuse one without the key', async () => {
  const shared = memory({ onWarning: () => {} });
  const options = { ttlMs: 2000, shards: 4 };
  const a = await startActors(shared, { counter }, options);
  const b = await startActors(shared, { counter }, { ...options, clientOnly: true });
  expect(await Promise.all(times(8, (id) => b.counter(`${id}`).add(id)))).toEqual(times(8, (id) => id));

  const { address } = (await inspectActors(shared))[0]!.processes[0]!;
  const port = Number(address.split(':')[1]);
  await expect(startActors(shared, { counter }, { ...options, port })).rejects.toThrow(`cannot listen on ${address}`);
  await expect(startActors(shared, { counter }, { ...options, tls: false })).rejects.toMatchObject({
    reason: 'unreachable',
  });

  expect(await a.counter('7').count()).toBe(7);
  await shared.close();
}, 60_000);

test('a second set of actors with different code is refused, until the first is closed', async () => {
  const shared = memory();
  const state = () => 0;
  const before = defineActor('cart', { state, calls: { add: (self) => self.state + 1 } });
  const after = defineActor('cart', { state, calls: { add: (self) => self.state + 2 } });
  const start = (cart: typeof after, group?: string) => startActors(shared, { cart }, { shards: 4, group });
  const old = [await start(before), await start(before)];
  await start(after, 'other');
  await expect(start(after)).rejects.toThrow(/actor type cart .* hotReload/);
  for (const each of old) await each.close();
  expect(await (await start(after)).cart('ann').add()).toBe(2);
  await shared.close();
}, 60_000);
