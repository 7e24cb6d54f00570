import { socketIoAdapter } from '@quorate/adapters/socket.io';
import { startNode } from 'quorate';
import { Server } from 'socket.io';
import { expect, test, vi } from 'vitest';

test('events from a closed server are delivered, but it is not waited for', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const [here, closed] = [1, 2].map(() => new Server({ adapter: socketIoAdapter(node) as never }).of('/'));
  const heard = vi.fn();
  here!.on('left', heard);
  await vi.waitFor(async () => expect(await here!.adapter.serverCount()).toBe(2), 20_000);
  await closed!.adapter.close();
  closed!.serverSideEmit('left');
  await vi.waitFor(() => expect(heard).toHaveBeenCalled(), 20_000);
  await new Promise((resolve) => setTimeout(resolve, 50));
  closed!.serverSideEmit('left');
  await vi.waitFor(() => expect(heard).toHaveBeenCalledTimes(2), 20_000);
  expect(await here!.adapter.serverCount()).toBe(1);
  await here!.adapter.close();
});

test('servers receive only from servers with the same key', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const heard: string[] = [];
  const servers = ['admin', 'shop', 'admin'].map((key) => {
    const io = new Server({ adapter: socketIoAdapter(node, { key }) as never });
    io.on('news', () => heard.push(key));
    return io;
  });
  servers[0]!.serverSideEmit('news');
  await vi.waitFor(() => expect(heard).toContain('admin'), 20_000);
  expect(heard).toEqual(['admin']);
  for (const io of servers) await io.of('/').adapter.close();
});

test('a server that was paused for longer than the heartbeat timeout still counts the others', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const adapter = socketIoAdapter(node, { heartbeatInterval: 600_000, heartbeatTimeout: 300_000 });
  const [here, other] = [1, 2].map(() => new Server({ adapter: adapter as never }).of('/').adapter);
  await vi.waitFor(async () => expect(await here!.serverCount()).toBe(2), 20_000);
  const { now } = Date;
  const later = vi.spyOn(Date, 'now').mockImplementation(() => now() + 400_000);
  await new Promise((resolve) => setTimeout(resolve, 1500));
  const count = await here!.serverCount();
  later.mockRestore();
  await Promise.all([here!.close(), other!.close()]);
  expect(count).toBe(2);
});

test.each([
  ['are not published', new Promise<void>(() => {})],
  ['are published but not received', Promise.resolve()],
])('a server whose messages %s does not consider silent servers dead', async (_how, published) => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  let isAway = false;
  const channel = (name: string) => ({
    publish: (text: string) => (isAway ? published : node.channel(name).publish(text)),
    [Symbol.asyncIterator]: () => node.channel<string>(name)[Symbol.asyncIterator](),
  });
  const shared = { channel, presence: (room: string) => node.presence(room) };
  const adapter = socketIoAdapter(shared, { heartbeatInterval: 200, heartbeatTimeout: 3500 });
  const [here, other] = [1, 2].map(() => new Server({ adapter: adapter as never }).of('/').adapter);
  await vi.waitFor(async () => expect(await here!.serverCount()).toBe(2), 20_000);
  isAway = true;
  await new Promise((resolve) => setTimeout(resolve, 5000));
  const count = await here!.serverCount();
  await Promise.all([here!.close(), other!.close()]);
  expect(count).toBe(2);
});

test('a request from a newly started server is not overtaken by its next event', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const start = () => new Server({ adapter: socketIoAdapter(node) as never }).of('/');
  const heard: number[] = [];
  const old = start().on('news', (n: number, answer?: () => void) => [heard.push(n), answer?.()]);
  await old.adapter.serverCount();
  const young = start();
  young.serverSideEmit('news', 1, () => {});
  young.serverSideEmit('news', 2);
  await vi.waitFor(() => expect(heard).toHaveLength(2), 20_000);
  expect(heard).toEqual([1, 2]);
  for (const each of [old, young]) await each.adapter.close();
});

test('the adapter closes when its node stops, so that an emit-only script exits', async () => {
  const node = await startNode({ core: false, port: 0, seeds: [] });
  const io = new Server({ adapter: socketIoAdapter(node) as never });
  const close = vi.spyOn(io.of('/').adapter, 'close');
  io.emit('news');
  await node.stop();
  await vi.waitFor(() => expect(close).toHaveBeenCalled());
});

test('a local broadcast with acknowledgements does not wait for other servers', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const [here] = [1, 2].map(() => new Server({ adapter: socketIoAdapter(node) as never }).of('/'));
  await vi.waitFor(async () => expect(await here!.adapter.serverCount()).toBe(2), 20_000);
  expect(await here!.local.timeout(5000).emitWithAck('closing')).toEqual([]);
  expect(await here!.adapter.serverCount()).toBe(2);
});

test('fetchSockets called just before the server closes still returns the sockets', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const [here, other] = [1, 2].map(() => new Server({ adapter: socketIoAdapter(node) as never }).of('/'));
  await vi.waitFor(async () => expect(await here!.adapter.serverCount()).toBe(2), 20_000);
  const [sockets] = await Promise.all([here!.fetchSockets(), here!.adapter.close()]);
  expect(sockets).toEqual([]);
  await other!.adapter.close();
});

test('an unanswered acknowledgement callback is dropped after its timeout, on remote servers too', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const [here, there] = [1, 2].map(() => new Server({ adapter: socketIoAdapter(node) as never }).of('/'));
  const socket = { acks: new Map(), client: { writeToEngine: vi.fn() } };
  there!.sockets.set('ann', socket as never);
  await there!.adapter.addAll('ann', new Set(['ann']));
  await expect(here!.timeout(50).emitWithAck('there?')).rejects.toThrow('timed out');
  await vi.waitFor(
    () => expect([socket.client.writeToEngine.mock.calls.length, socket.acks.size]).toEqual([1, 0]),
    20_000,
  );
  await Promise.all([here!.adapter.close(), there!.adapter.close()]);
});
