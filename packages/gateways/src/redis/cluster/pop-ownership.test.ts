/** Destructive reads on several nodes, in virtual time. */
import { DataNode } from '@quorate/cluster/store';
import type { Connection } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { type RedisGateway, startRedisGateway } from '../server.ts';

const ITEMS = Array.from({ length: 6 }, (_, at) => `item${at}`);
const itemsIn = (replies: readonly string[]): string[] => (replies.join().match(/item\d+/g) ?? []).sort();

async function startCluster(hosts: string, copies: number = 2) {
  const world = new World({ seed: 1n });
  const gateways = new Map<string, RedisGateway>();
  for (const host of hosts)
    world.node(host).start(async (env) => {
      const listen = { host, port: 7500 };
      const node = await DataNode.start(env, { cluster: 'test', listen, advertise: listen, seeds: ['a:7500'] });
      gateways.set(host, await startRedisGateway(env, node, { host, port: 6379, copies }));
    });
  await world.run({ forMs: 8000 });
  /** Sends commands from the node's own machine, and resolves with their raw replies. */
  const start = (host: string, ...commands: readonly string[]): Promise<string> =>
    world.node(host).call(
      (env) =>
        new Promise<string>((resolve) => {
          const chunks: Uint8Array[] = [];
          const handler = {
            data: (chunk: Uint8Array) => void chunks.push(chunk.slice()),
            closed: () => resolve(Buffer.concat(chunks).toString()),
          };
          const connection: Connection = env.net.connect({ host, port: 6379 }, handler);
          connection.write(Buffer.from(`${[...commands, 'QUIT'].join('\r\n')}\r\n`));
        }),
    );
  const send = (host: string, ...commands: readonly string[]): Promise<string> =>
    world.settle(start(host, ...commands));
  return { world, gateways, start, send };
}

test.each([1, 2])('no element is delivered twice with copies: %d', async (copies) => {
  const { world, start, send } = await startCluster('abc', copies);
  const [list, set, zset] = [
    `RPUSH k ${ITEMS.join(' ')}`,
    `SADD k ${ITEMS.join(' ')}`,
    `ZADD k 1 ${ITEMS.join(' 1 ')}`,
  ];
  for (const [fill, ...pop] of [
    ...['LPOP k', 'RPOP k', 'BLPOP k 1', 'LMPOP 1 k LEFT', 'LMOVE k done LEFT LEFT'].map((pop) => [list, pop]),
    ...['ZPOPMIN k', 'BZPOPMAX k 1', 'ZMPOP 1 k MIN'].map((pop) => [zset, pop]),
    [set, 'SPOP k'],
    [list, 'MULTI', 'LPOP k', 'EXEC'],
    [list, 'MULTI', 'LRANGE k 0 0', 'LTRIM k 1 -1', 'EXEC'],
  ]) {
    await world.run({ forMs: 50 });
    await send('a', fill!);
    await world.run({ forMs: 50 });
    const replies = await world.settle(Promise.all([...'abcabc'].map((host) => start(host, ...pop))));
    expect(itemsIn(replies), pop.join()).toEqual(ITEMS);
  }
  for (const take of ['GETDEL k', 'GETSET k x', 'SET k x GET']) {
    await world.run({ forMs: 50 });
    await send('a', 'SET k item0');
    await world.run({ forMs: 50 });
    expect(itemsIn(await world.settle(Promise.all([...'abc'].map((host) => start(host, take))))), take).toEqual([
      'item0',
    ]);
  }
});

test('clients that are blocked on different nodes receive different items', async () => {
  const { world, start, send } = await startCluster('abc');
  const workers = Promise.all([...'abcabc'].map((host) => start(host, 'BLPOP jobs 0')));
  await world.run({ forMs: 50 });
  for (const item of ITEMS) await send('a', `RPUSH jobs ${item}`);
  expect(itemsIn(await world.settle(workers))).toEqual(ITEMS);
});

test('during a network partition only the majority pops, and it sees the pops of the previous owner', async () => {
  const { world, send } = await startCluster('abcde');
  await send('a', `RPUSH k ${ITEMS.join(' ')}`);
  await world.run({ forMs: 50 });
  const cut = (from: string, to: string): Disposable => world.net.hold({ from, to });
  const replies = [await send('a', 'LPOP k')];
  // Of the later majority, only `c` receives the second pop.
  const cuts = [cut('a', 'd'), cut('a', 'e')];
  replies.push(await send('a', 'LPOP k'));
  for (const near of 'ab') for (const far of 'cde') cuts.push(cut(near, far), cut(far, near));
  replies.push(await send('d', 'LPOP k'));
  await world.run({ forMs: 30_000 });
  expect(await send('a', 'LPOP k', 'MULTI', 'LPOP k', 'EXEC')).toMatch(/^-ERR .*majority.*-EXECABORT .*majority/s);
  replies.push(await send('e', 'LPOP k'));
  for (const each of cuts) each[Symbol.dispose]();
  await world.run({ forMs: 30_000 });
  replies.push(await send('b', 'LPOP k 2'));
  expect(itemsIn(replies)).toEqual(ITEMS);
});

test('pops resume within five seconds after the owner has crashed', async () => {
  const { world, send } = await startCluster('abc');
  const replies = [await send('a', `RPUSH k ${ITEMS.join(' ')}`, 'LPOP k')];
  world.node('a').crash();
  for (const host of 'bcbcb') replies.push(await send(host, 'LPOP k'));
  expect(itemsIn(replies)).toEqual(ITEMS);
});

test('the last gateway keeps popping after the others have shut down', async () => {
  const { world, gateways, send } = await startCluster('abc');
  await send('b', `RPUSH k ${ITEMS.join(' ')}`, 'LPOP k');
  for (const host of 'ab') await world.settle(world.node(host).call(() => gateways.get(host)!.close()));
  expect(itemsIn([await send('c', 'LPOP k')])).toEqual(['item1']);
});
