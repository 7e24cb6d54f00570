import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { socketIoAdapter } from '@quorate/adapters/socket.io';
import { startNode } from 'quorate';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { expect, onTestFinished, test } from 'vitest';

/** Starts two servers. The one that stays has a client. */
async function twoServers() {
  const node = await startNode({ core: false, port: 0, seeds: [] });
  const http = createServer().listen(0, '127.0.0.1');
  await once(http, 'listening');
  const adapter = socketIoAdapter(node) as never;
  const [staying, leaving] = [new Server(http, { adapter }), new Server(createServer(), { adapter })];
  const client = io(`http://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: ['websocket'] });
  client.on('ready?', (answer) => answer('yes'));
  onTestFinished(async () => {
    client.close();
    await staying.close();
    await node.stop();
  });
  await expect.poll(() => leaving.fetchSockets(), { timeout: 20_000 }).toHaveLength(1);
  return { node, staying, leaving };
}

test('a broadcast with acknowledgements does not wait for a server that has just left', async () => {
  const { staying, leaving } = await twoServers();
  void leaving.of('/').adapter.close();
  expect(await staying.timeout(20_000).emitWithAck('ready?')).toEqual(['yes']);
});

test('a closed namespace can fetch sockets, and is not counted afterwards', async () => {
  const { node, staying, leaving } = await twoServers();
  await leaving.of('/').adapter.close();
  for (const sockets of await Promise.all([leaving.fetchSockets(), leaving.fetchSockets()]))
    expect(sockets).toHaveLength(1);
  await expect.poll(() => staying.of('/').adapter.serverCount(), { timeout: 20_000 }).toBe(1);
  await node.stop();
  await expect(leaving.fetchSockets()).rejects.toMatchObject({ code: 'stopped' });
});

test('a namespace that is closing can fetch sockets', async () => {
  const { leaving } = await twoServers();
  const first = leaving.of('/').adapter.fetchSockets({ rooms: new Set(), except: new Set(), flags: {} });
  const closing = leaving.of('/').adapter.close();
  await new Promise((resolve) => setImmediate(resolve));
  expect(await leaving.fetchSockets()).toHaveLength(1);
  await Promise.all([first, closing]);
});

test('a replaced adapter is no longer counted', async () => {
  const { node, staying, leaving } = await twoServers();
  leaving.adapter(socketIoAdapter(node) as never);
  leaving.on('who?', (answer) => answer('I'));
  await leaving.fetchSockets();
  await expect.poll(() => staying.serverSideEmitWithAck('who?'), { timeout: 20_000 }).toEqual(['I']);
});

test('a closed server is not counted again because of a stale presence update', async () => {
  const { node, staying, leaving } = await twoServers();
  const { adapter } = leaving.of('/');
  await adapter.close();
  await expect.poll(() => staying.of('/').adapter.serverCount(), { timeout: 20_000 }).toBe(1);
  await node.presence('socket.io/').join(Reflect.get(adapter, 'uid'));
  for (let i = 0; i < 3; i++) expect(await staying.timeout(20_000).emitWithAck('ready?')).toEqual(['yes']);
});

test("a response is delivered in order with its server's earlier and later events", async () => {
  const { staying, leaving } = await twoServers();
  const heard: unknown[] = [];
  staying.on('said', (word) => heard.push(word));
  leaving.on('speak', (answer) => {
    for (const word of [1, 2, 3, 4, 5]) leaving.serverSideEmit('said', word);
    answer();
    leaving.serverSideEmit('said', 6);
  });
  staying.serverSideEmit('speak', () => heard.push('answer'));
  await expect.poll(() => heard, { timeout: 20_000 }).toEqual([1, 2, 3, 4, 5, 'answer', 6]);
});

test('a script that emits and stops before it joins the presence room is not waited for', async () => {
  const { node, staying } = await twoServers();
  const script = await startNode({ core: false, port: 0, seeds: [node.address] });
  await script.ready({ members: 2 });
  const received = once(staying.of('/'), 'news');
  new Server({ adapter: socketIoAdapter(script) as never }).serverSideEmit('news');
  await script.stop();
  await received;
  // The base class would drop the script after its heartbeat timeout, which is longer than that of `fetchSockets`.
  expect(await staying.fetchSockets()).toHaveLength(1);
});
