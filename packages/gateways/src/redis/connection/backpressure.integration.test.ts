import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Client } from '../client.fixture.ts';
import { Keyspace } from '../data/keyspace.ts';
import { Value } from '../data/value.ts';
import { startRedisGateway } from '../server.ts';

let port = 0;

async function connected(): Promise<Client> {
  const env = createNodeEnv({ log: { level: 'error' } });
  const listen = { host: '127.0.0.1', port: 0 };
  const node = await DataNode.start(env, { cluster: 'test', listen, seeds: [] });
  const gateway = await startRedisGateway(env, node, listen);
  port = gateway.address.port;
  const client = new Client(port);
  onTestFinished(() =>
    client
      .close()
      .then(() => gateway.close())
      .then(() => node.stop()),
  );
  return client;
}

test('only a few small commands that write much are in flight at a time', async () => {
  const client = await connected();
  const { edit } = Keyspace.prototype;
  let [open, most] = [0, 0];
  using _ = vi.spyOn(Keyspace.prototype, 'edit').mockImplementation(function (this: Keyspace, ...given) {
    most = Math.max(most, ++open);
    return edit.apply(this, given).finally(() => open--);
  });
  const replies = await client.send(...Array.from({ length: 20 }, (_, i) => `SETBIT seen ${8_000_000 - i} 1`));
  expect(replies).toBe(':0\r\n'.repeat(20));
  expect(most).toBeLessThanOrEqual(3);
  await client.send(`SADD many ${Array.from({ length: 3000 }, (_, i) => i).join(' ')}`);
  most = 0;
  await client.send(...[...'abcdef'].map((key) => `COPY many ${key}`));
  expect(most).toBeLessThanOrEqual(2);
});

test('a search stops at the last match that it needs', async () => {
  const client = await connected();
  const many = Array.from({ length: 1000 }, (_, i) => i).join(' ');
  await client.send(`RPUSH l ${many}`, `SADD large ${many}`, 'SADD small 7 x');
  using item = vi.spyOn(Value.prototype, 'item');
  using names = vi.spyOn(Value.prototype, 'names');
  expect(
    await client.send('LPOS l 998 RANK -1', 'LREM l 1 0', 'SINTERCARD 2 large small', 'SDIFFSTORE d small large'),
  ).toBe(':998\r\n:1\r\n:1\r\n:1\r\n');
  expect([item.mock.calls.length, names.mock.results.map(({ value }) => value.length)]).toEqual([4, [2, 2]]);
});

test('delayed commands still run after their client disconnects, and the client is then removed', async () => {
  const client = await connected();
  const { edit } = Keyspace.prototype;
  using _ = vi.spyOn(Keyspace.prototype, 'edit').mockImplementation(function (this: Keyspace, ...given) {
    return edit.apply(this, given).finally(() => sleep(20));
  });
  const socket = connect(port, '127.0.0.1');
  socket.write(Array.from({ length: 20 }, (_, i) => `SETBIT seen ${8_000_000 - i} 1\r\n`).join(''), () =>
    socket.destroy(),
  );
  await expect.poll(() => client.send('BITCOUNT seen'), { timeout: 20_000 }).toBe(':20\r\n');
  await expect.poll(() => client.send('INFO clients'), { timeout: 20_000 }).toContain('connected_clients:1');
});

test('few replies are buffered behind a pending one, and all replies before a protocol error are sent', async () => {
  await (await connected()).send('SETBIT large 8000000 1');
  using read = vi.spyOn(Keyspace.prototype, 'read');
  const { edit } = Keyspace.prototype;
  let readMeanwhile = 0;
  using _ = vi.spyOn(Keyspace.prototype, 'edit').mockImplementation(async function (this: Keyspace, ...given) {
    const result = await edit.apply(this, given);
    readMeanwhile = read.mock.calls.filter(([key]) => key === 'large').length;
    return result;
  });
  const socket = connect(port, '127.0.0.1');
  socket.write(`SET a 1\r\n${'GET large\r\n'.repeat(10)}*x\r\n`);
  const received = Buffer.concat(await socket.toArray()).toString('latin1');
  expect(readMeanwhile).toBeLessThanOrEqual(3);
  expect(received.split('$1000001').length - 1).toBe(10);
  expect(received.slice(-200)).toContain('-ERR Protocol error');
});

test.each([['GETEX large EX 600'], ['MULTI', 'GET large', 'EXEC']])(
  'few large replies are built before the first is sent: %s',
  async (...asked) => {
    const client = await connected();
    await client.send('SETBIT large 8000000 1');
    const { read } = Keyspace.prototype;
    let [open, most] = [0, 0];
    using _ = vi.spyOn(Keyspace.prototype, 'read').mockImplementation(function (this: Keyspace, key) {
      most = Math.max(most, ++open);
      queueMicrotask(() => open--);
      return read.call(this, key);
    });
    await client.send(...Array.from({ length: 10 }, () => asked).flat());
    expect(most).toBeLessThanOrEqual(3);
  },
);
