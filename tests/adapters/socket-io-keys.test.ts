import { socketIoAdapter } from '@quorate/adapters/socket.io';
import { startNode } from 'quorate';
import { Server } from 'socket.io';
import { expect, test, vi } from 'vitest';

test('servers hear those of their own key, and no others', async () => {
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
