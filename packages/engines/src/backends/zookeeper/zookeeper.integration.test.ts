import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import type { Coordinator } from '../../coordinator.ts';
import { zookeeper } from './index.ts';
import { Op } from './wire.ts';

const endpoints = ['127.0.0.1:2181'];

test.each([
  [undefined, "zookeeper({ endpoints: ['127.0.0.1:2181'] })"],
  [
    { endpoints: '127.0.0.1:2181' },
    "endpoints must be an array of addresses such as 127.0.0.1:2181, not '127.0.0.1:2181'",
  ],
  [{ endpoints: ['http://127.0.0.1:2181'] }, 'endpoints must contain addresses such as 127.0.0.1:2181'],
  [
    { endpoints, prefix: 'quorate' },
    "prefix must be a path such as /quorate, of letters, digits, _ and -, not 'quorate'",
  ],
  [{ endpoints, digest: 'secret' }, 'digest must be name:password'],
])('%j is refused with advice', (options, message) => {
  expect(() => zookeeper(options as never)).toThrow(message);
});

/** Completes the handshake with a 40-second session, and passes on later requests. */
async function serve(
  hear: (socket: Socket, request: Buffer) => void,
  options: { digest?: string } = {},
): Promise<{ shared: Coordinator; end(): Promise<void> }> {
  const server = createServer((socket) => {
    socket.once('data', () => {
      // Include the session id and password.
      const greeting = Buffer.alloc(41);
      greeting.writeInt32BE(37, 0);
      greeting.writeInt32BE(40_000, 8);
      greeting.writeBigInt64BE(7n, 12);
      greeting.writeInt32BE(16, 20);
      socket.write(greeting);
      let rest = Buffer.alloc(0);
      socket.on('data', (chunk: Buffer) => {
        rest = Buffer.concat([rest, chunk]);
        while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE(0)) {
          const request = rest.subarray(0, 4 + rest.readInt32BE(0));
          rest = rest.subarray(request.length);
          hear(socket, request);
        }
      });
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const shared = zookeeper({ endpoints: [`127.0.0.1:${port}`], ...options });
  return {
    shared,
    async end() {
      await shared.close();
      server.close();
    },
  };
}

function refuse(socket: Socket, request: Buffer, code: number): void {
  const answer = Buffer.alloc(20);
  answer.writeInt32BE(16, 0);
  answer.writeInt32BE(request.readInt32BE(4), 4);
  answer.writeInt32BE(code, 16);
  socket.write(answer);
}

test.each([
  ['an overloaded server', -127, 'unavailable', 'not-applied'],
  ['an exceeded quota', -125, 'unavailable', 'not-applied'],
  ['a request timeout', -122, 'unavailable', 'unknown'],
  ['a missing permission', -102, 'refused', 'not-applied'],
])('%s is reported by its code', async (_what, refusal, code, outcome) => {
  const { shared, end } = await serve((socket, request) => refuse(socket, request, refusal));
  await expect(shared.backend.records.get('x')).rejects.toMatchObject({ code, outcome });
  await end();
});

test('a rejected login is not an outage', async () => {
  const { shared, end } = await serve(
    (socket, request) => request.readInt32BE(8) === Op.auth && refuse(socket, request, -115),
    { digest: 'a:b' },
  );
  await expect(shared.backend.records.get('x')).rejects.toMatchObject({ code: 'refused' });
  await end();
});

test('a forbidden write is not reported as a conflict', async () => {
  const { shared, end } = await serve((socket, request) => {
    const op = request.readInt32BE(8);
    if (op !== Op.multi) return refuse(socket, request, op === Op.sync ? 0 : -101); // no such node
    const answer = Buffer.alloc(33);
    answer.writeInt32BE(29, 0);
    answer.writeInt32BE(request.readInt32BE(4), 4);
    answer.writeInt32BE(Op.error, 20);
    answer.writeInt32BE(-102, 29);
    socket.write(answer);
  });
  await expect(shared.backend.records.put('x', Buffer.of(1), 0n)).rejects.toThrow('permission denied');
  await end();
});

test('an oversized value, on which servers disconnect, is refused and not retried', async () => {
  const { shared, end } = await serve((socket, request) => {
    if (request.readInt32BE(0) > 1_048_575) socket.destroy();
    else refuse(socket, request, request.readInt32BE(8) === Op.sync ? 0 : -101); // no such node
  });
  await expect(shared.backend.records.put('x', new Uint8Array(2_000_000), 0n)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('store less data per record'),
  });
  await end();
});

test.each<[string, (shared: Coordinator) => Promise<unknown>]>([
  ['a record', ({ backend: engine }) => engine.records.get('x')],
  ['the revision of a record', ({ backend: engine }) => engine.records.put('x', undefined, 5n)],
  ['a list of records', ({ backend: engine }) => engine.records.list('x')],
  ['a log', ({ backend: engine }) => engine.logs.read('x', 0n, 1)],
  ['the holder of a lock', (shared) => shared.locks()],
  [
    'a fence',
    ({ backend: engine }) => engine.logs.append('x', 0n, Buffer.of(1), { name: 'x', token: 5n }).catch(() => {}),
  ],
])('a server that may lag is synced before reading %s', async (_what, ask) => {
  const asked: number[] = [];
  const { shared, end } = await serve((socket, request) => {
    asked.push(request.readInt32BE(8));
    refuse(socket, request, asked.at(-1) === Op.sync ? 0 : -101); // no such node
  });
  await ask(shared);
  expect(asked[0]).toBe(Op.sync);
  await end();
});

test('a silent server is abandoned, however many requests are sent meanwhile', async () => {
  const sockets = new Set<Socket>();
  const { shared, end } = await serve((socket) => void sockets.add(socket));
  const asking = setInterval(() => void shared.backend.records.get('a').catch(() => {}), 100);
  await expect.poll(() => sockets.size, { timeout: 60_000 }).toBeGreaterThan(1);
  clearInterval(asking);
  for (const socket of sockets) socket.destroy();
  await end();
});

test.each([
  ['out of order', 1],
  ['malformed response', 0],
])('a response to another request fails the call: %s', async (why, ahead) => {
  const { shared, end } = await serve((socket, request) => {
    const header = Buffer.alloc(20);
    header.writeInt32BE(16, 0);
    header.writeInt32BE(request.readInt32BE(4) + ahead, 4);
    socket.write(header);
  });
  await expect(shared.locks()).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining(why) });
  await end();
});

test('a connection that ended during a process pause is not used', async () => {
  const sockets = new Set<Socket>();
  const { shared, end } = await serve((socket, request) => {
    sockets.add(socket);
    refuse(socket, request, request.readInt32BE(8) === Op.sync ? 0 : -101); // no such node
  });
  await shared.backend.records.get('x');
  for (const socket of sockets) socket.destroy();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 8100);
  expect(await shared.backend.records.get('x')).toBeUndefined();
  await end();
});

test('a process that is busy before it connects does not consider the server silent', async () => {
  const { shared, end } = await serve((socket) => socket.destroy());
  await new Promise(setImmediate);
  const asked = shared.backend.records.get('k');
  await new Promise(process.nextTick);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1600);
  await expect(asked).rejects.toThrow('the connection was closed');
  await end();
});
