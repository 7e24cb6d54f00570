/** Commands are atomic, and run in the order in which they were sent. */
import { connect } from 'node:net';
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { WallTime } from '@quorate/patterns/base';
import { afterAll, expect, test, vi } from 'vitest';
import { Client } from '../client.fixture.ts';
import { startRedisGateway } from '../server.ts';

const env = createNodeEnv({ log: { level: 'error' } });
const listen = { host: '127.0.0.1', port: 0 };
const node = await DataNode.start(env, { cluster: 'test', listen, seeds: [] });
const gateway = await startRedisGateway(env, node, listen);
const client = new Client(gateway.address.port);

afterAll(async () => {
  await client.close();
  await gateway.close();
  await node.stop();
});

test('FLUSHDB keeps later writes of the same pipeline or transaction', async () => {
  const fill = `MSET ${Array.from({ length: 1200 }, (_, i) => `k${i} v`).join(' ')}`;
  for (const commands of [[fill], ['FLUSHDB', fill], ['MULTI', 'FLUSHDB', fill, 'EXEC']]) {
    await client.send(...commands);
    expect(await client.send('DBSIZE')).toBe(':1200\r\n');
  }
});

test('a protocol error is reported after the replies of earlier commands', async () => {
  const socket = connect(gateway.address.port, '127.0.0.1');
  socket.write('FLUSHDB\r\nINCR n\r\n*x\r\n');
  expect((await socket.toArray()).join('')).toMatch(/^\+OK\r\n:1\r\n-ERR Protocol error/);
});

test('no key expires within a transaction', async () => {
  let nowMs: number = env.clock.wall();
  using _ = vi.spyOn(env.clock, 'wall').mockImplementation(() => WallTime.of(++nowMs));
  await client.send('MULTI', 'RPUSH list a', 'PEXPIRE list 2', 'RPUSH list b', 'PERSIST list', 'EXEC');
  expect(await client.send('LLEN list')).toBe(':2\r\n');
});
