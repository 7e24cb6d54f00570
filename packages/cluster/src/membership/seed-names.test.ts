import type { Address } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { Members } from './members.ts';
import { checkedPackets } from './packet-seal.ts';
import { SeedNames } from './seed-names.ts';

test('finds the live process behind a seed name with several addresses, even if it starts later', async () => {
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

test.each([
  ['10.0.0.1', '10.0.0.2:7500'],
  ['::', '10.0.0.2:7500'],
  ['fd00::1', '[fd00::2]:7500'],
])('a process listening on %s contacts a dual-stack seed name at %s', async (listening, other) => {
  const world = new World({ seed: 1n });
  const found: string[] = [];
  const addressesOf = async (_host: string, family = 4) =>
    [1, 2].map((n) => (family === 4 ? `10.0.0.${n}` : `fd00::${n}`));
  world.node('a').start(async (env) => {
    const net = Object.assign(env.net, { addressesOf });
    return new SeedNames({ ...env, net }, ['app:7500'], listening, (addresses) => found.push(...addresses));
  });
  await world.run({ forMs: 100 });
  expect(found).toEqual([expect.any(String), other]);
});

test.each([true, false])(
  'finds a seed that advertises another address, also soon after its restart (with a key: %s)',
  async (isSecret) => {
    const world = new World({ seed: 1n });
    const running = new Map<string, Members>();
    const seal = { ...checkedPackets, isSecret };
    const aliases: Readonly<Record<string, string>> = { service: 'a' };
    for (const [name, seeds] of [
      ['a', []],
      ['b', ['service:7500']],
    ] as const)
      world.node(name).start(async (env) => {
        env.net.addressesOf = async (host) => [aliases[host] ?? host];
        const bind = env.net.bind.bind(env.net);
        env.net.bind = async (at, receive) => {
          const socket = await bind(at, receive);
          const send = socket.send.bind(socket);
          return Object.assign(socket, {
            send: (to: Address, payload: Uint8Array) => send({ ...to, host: aliases[to.host] ?? to.host }, payload),
          });
        };
        const listen = { host: name, port: 7500 };
        const members = await Members.start({ env, listen, advertise: listen, clusterId: 1, seeds, seal });
        running.set(name, members);
        return { [Symbol.dispose]: () => members.close() };
      });
    await world.run({ forMs: 1000 });
    expect([...running.get('b')!.others, ...running.get('a')!.others]).toEqual(['a:7500', 'b:7500']);
    await world.run({ forMs: 34_000 });
    running.get('a')!.close();
    await world.run({ forMs: 100 });
    world.node('a').kill();
    await world.run({ forMs: 3000 });
    world.node('a').restart();
    await world.run({ forMs: 1000 });
    expect([...running.get('a')!.others]).toEqual(['b:7500']);
  },
);
