import type { LogFields } from '@quorate/env';
import { describe, expect, test } from 'vitest';
import type { Client } from '../client/index.ts';
import { addressOf, SimCluster } from './cluster.fixture.ts';
import { type CoreNode, startCoreNode } from './index.ts';

const MINUTES = 60_000;

/** Three founders, of which only `a` runs. */
async function alone(): Promise<{ readonly cluster: SimCluster; readonly node: CoreNode }> {
  const cluster = new SimCluster();
  await cluster.world.run({ until: () => cluster.running.size === 3, forMs: 1000 });
  for (const name of ['b', 'c']) cluster.world.node(name).kill();
  return { cluster, node: cluster.running.get('a')! };
}

describe('a client of a node that started before the others', () => {
  test('becomes available when the others start, minutes later', async () => {
    const { cluster, node } = await alone();
    let client: Client | undefined;
    const asked = cluster.world.node('a').call(async () => {
      client = await node.client();
      await client.put('a', '1');
    });
    await cluster.world.run({ forMs: 5 * MINUTES });
    expect(client).toBeUndefined();
    cluster.world.node('b').start();
    await cluster.world.settle(asked);
  });

  test('is awaited until the signal aborts or the node stops', async () => {
    const { cluster, node } = await alone();
    const given = new AbortController();
    const results = cluster.world
      .node('a')
      .call(() =>
        Promise.allSettled([
          node.client({ signal: given.signal }),
          node.client(),
          node.client({ signal: AbortSignal.abort() }),
          node.client({ signal: {} as AbortSignal }),
        ]),
      );
    await cluster.world.run({ forMs: 10_000 });
    given.abort();
    await cluster.world.run({ forMs: 1000 });
    void cluster.world.node('a').call(() => node.stop());
    const codes = (await cluster.world.settle(results)).map((result) =>
      result.status === 'rejected' ? result.reason.code : result.status,
    );
    expect(codes).toEqual(['aborted', 'stopped', 'aborted', 'invalid-request']);
  });
});

test('founding and joining nodes periodically log which members they wait for', async () => {
  const cluster = new SimCluster({ nodes: 1 });
  const said: { message: string; fields: LogFields | undefined }[] = [];
  const given = new AbortController();
  const start = (name: string, config: object): Promise<unknown> => {
    const machine = cluster.world.node(name);
    machine.start(() => {});
    return machine.call(async (env) => {
      const log = {
        ...env.log,
        debug() {},
        info() {},
        error() {},
        warn: (message: string, fields?: LogFields) => void said.push({ message, fields }),
      };
      const listen = { host: name, port: 7410 };
      await startCoreNode({ ...env, log }, { name, dataDirectory: '/data', listen, ...config });
    });
  };
  const founders = Object.fromEntries(['x', 'y'].map((name) => [name, addressOf(name)]));
  await cluster.world.settle(start('x', { initialCluster: founders }));
  const joining = start('z', { join: [addressOf('y')], signal: given.signal }).catch((error: unknown) => error);
  await cluster.world.run({ forMs: MINUTES });
  const of = (message: string) => said.filter((line) => line.message === message);
  const waits = of('waiting for a majority of the members');
  expect(waits[0]?.fields).toEqual({ node: 'x', notReached: 'y at y:7410' });
  expect(waits.length).toBeGreaterThan(3);
  expect(waits.length).toBeLessThan(7);
  expect(of('waiting to join the cluster')[0]?.fields).toMatchObject({ node: 'z', join: 'y:7410' });
  given.abort();
  expect(await cluster.world.settle(joining)).toMatchObject({ code: 'aborted' });
});
