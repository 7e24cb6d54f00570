import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RedisConnection } from './redis-connection.ts';

const { signal } = new AbortController();

async function listening(attend: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => attend(socket.on('error', () => {}))).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('times out if the server ignores the TLS handshake', async () => {
  const address = await listening((socket) => socket.resume());
  await expect(RedisConnection.open(`rediss://${address}`, { signal, timeoutMs: 50 })).rejects.toThrow(
    'no answer within 50 ms: does the server use TLS?',
  );
});

test('times out if the server stops responding to a command, but not while idle', async () => {
  const address = await listening((socket) => socket.once('data', () => socket.write('+PONG\r\n')).resume());
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  using connection = await RedisConnection.open(`redis://${address}`, { signal, timeoutMs: 60_000 });
  vi.advanceTimersByTime(100_000);
  const asked = connection.ask('DBSIZE');
  vi.advanceTimersByTime(59_000);
  expect(await Promise.race([asked, 'open'])).toBe('open');
  vi.advanceTimersByTime(1000);
  await expect(asked).rejects.toThrow('no answer within 60000 ms');
});

test('connects even if the user may not run PING', async () => {
  const answers = [':3\r\n', "-NOPERM this user has no permissions to run the 'ping' command\r\n"];
  const address = await listening((socket) => socket.on('data', () => socket.write(answers.pop()!)));
  using connection = await RedisConnection.open(`redis://${address}`, { signal, timeoutMs: 60_000 });
  expect(await connection.ask('DBSIZE')).toBe(3);
});
