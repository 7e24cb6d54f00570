import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { Members } from './members.ts';

test('a seed whose name stands for many leads to the one that is there, also when that comes later', async () => {
  const world = new World({ seed: 1n });
  const service = ['gone', 'a'];
  const running = new Map<string, Members>();
  const start = (name: string, seeds: readonly string[]): void =>
    void world.node(name).start(async (env) => {
      const net = Object.assign(env.net, { addressesOf: async (host: string) => (host === 'app' ? service : [host]) });
      const listen = { host: name, port: 7500 };
      const members = await Members.start({ env: { ...env, net }, listen, advertise: listen, clusterId: 1, seeds });
      running.set(name, members);
      return { [Symbol.dispose]: () => members.close() };
    });
  start('a', ['app:7500']);
  await world.run({ forMs: 100_000 });
  start('b', []);
  service.push('b');
  await world.run({ forMs: 31_000 });
  expect([...running.get('a')!.others]).toEqual(['b:7500']);
});
