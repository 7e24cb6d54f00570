import { createServer } from 'node:http';
import { socketIoAdapter } from '@quorate/adapters/socket.io';
import { Server } from 'socket.io';
import { expect, test, vi } from 'vitest';

test('a packet that Socket.IO cannot encode throws in the caller and is not published', () => {
  const published: string[] = [];
  const silent = { async *[Symbol.asyncIterator](): AsyncGenerator<never> {} };
  const shared = {
    channel: () => ({ ...silent, publish: async (text: string) => void published.push(text) }),
    presence: () => ({ ...silent, join: async () => {}, leave: async () => {} }),
  };
  const io = new Server(createServer(), { adapter: socketIoAdapter(shared) as never });
  const before = published.length;
  expect(() => io.emit('order', { id: 1n })).toThrow('BigInt');
  expect(published).toHaveLength(before);
  io.emit('order', { id: 1 });
  expect(published).toHaveLength(before + 1);
  void io.of('/').adapter.close();
});

test('a server whose first subscription fails warns and retries', async () => {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const attempts: string[] = [];
  const failingOnce = (name: string) => ({
    async *[Symbol.asyncIterator](): AsyncGenerator<never> {
      attempts.push(name);
      if (attempts.filter((each) => each === name).length === 1) throw new Error('not connected');
      yield* [];
    },
  });
  const shared = {
    channel: (name: string) => ({ ...failingOnce(name), publish: async () => {} }),
    presence: () => ({ ...failingOnce('presence'), join: async () => {}, leave: async () => {} }),
  };
  const io = new Server(createServer(), { adapter: socketIoAdapter(shared) as never });
  await vi.waitFor(() => expect(attempts).toHaveLength(6), 20_000);
  expect(warned.mock.calls).toEqual([[expect.stringContaining('not connected'), { code: 'QUORATE_SOCKET_IO' }]]);
  warned.mockRestore();
  void io.of('/').adapter.close();
});
