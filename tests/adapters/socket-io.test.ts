import { io, type Socket } from 'socket.io-client';
import { expect, test } from 'vitest';
import { AppProcesses } from './processes.fixture.ts';

const PATIENTLY = { timeout: 30_000 };

test('Socket.IO servers form one cluster, even after one of them dies', async () => {
  await using processes = await AppProcesses.start('socket-io.mjs');
  const [a, b, c] = processes.all;
  const news: string[] = [];
  const connect = async (at: number, name: string): Promise<Socket> => {
    const port = await processes.all[at]!.call<number>('port');
    const socket = io(`http://127.0.0.1:${port}`, { auth: { name }, transports: ['websocket'], reconnection: false });
    socket.on('news', (text: string, bytes: Uint8Array, odd: string) =>
      news.push(`${name}: ${text} ${[...new Uint8Array(bytes)]} ${odd === '\0b'}`),
    );
    socket.on('question', (answer: (name: string) => void) => answer(name));
    await new Promise<void>((resolve) => socket.once('connect', resolve));
    return socket;
  };
  const sockets = await Promise.all(['ann', 'ben', 'cleo'].map((name, at) => connect(at, name)));
  await expect.poll(() => a.call('names', 'all'), PATIENTLY).toEqual(['ann', 'ben', 'cleo']);
  await expect.poll(() => b.call('names', 'all'), PATIENTLY).toEqual(['ann', 'ben', 'cleo']);

  await a.call('send', 'cleo', 'hello');
  await expect.poll(() => news, PATIENTLY).toEqual(['cleo: hello 0,255 true']);
  expect(await b.call('ask', 'all')).toEqual(['ann', 'ben', 'cleo']);
  await b.call('move', 'cleo', 'tea');
  await expect.poll(() => a.call('names', 'tea'), PATIENTLY).toEqual(['cleo']);
  const pids = await Promise.all([a, c].map((each) => each.call<number>('pid')));
  expect(await b.call('others')).toEqual(pids.sort());

  const steps: number[] = [];
  sockets[0]!.on('step', (step: number) => steps.push(step));
  await a.call('inOrder');
  await expect.poll(() => steps, PATIENTLY).toEqual([1, 2]);
  expect(await a.call('countAsNewServer')).toBe(3);

  await a.kill();
  // Until the dead server is detected, requests wait for its response and time out.
  await expect.poll(() => b.call('names', 'all').catch(String), PATIENTLY).toEqual(['ben', 'cleo']);
  await b.call('send', 'tea', 'again');
  await expect.poll(() => news.at(-1), PATIENTLY).toBe('cleo: again 0,255 true');
  await c.call('drop', 'ben');
  await expect.poll(() => sockets[1]!.connected, PATIENTLY).toBe(false);
  for (const socket of sockets) socket.close();
});
