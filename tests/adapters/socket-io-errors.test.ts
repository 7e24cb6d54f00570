import { createServer } from 'node:http';
import { socketIoAdapter } from '@quorate/adapters/socket.io';
import { Server } from 'socket.io';
import { expect, test } from 'vitest';

test('what Socket.IO cannot encode is thrown to who emits it, and sent to nobody', () => {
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
