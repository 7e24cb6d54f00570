import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { Endpoints } from './endpoints.ts';

async function endpointsOf(server: Server): Promise<Endpoints> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return new Endpoints('it', [`127.0.0.1:${(server.address() as AddressInfo).port}`], 'example');
}

test('a response above the maximum string length fails only its request', async () => {
  const megabytes = Readable.from(Array(513).fill(Buffer.alloc(2 ** 20)));
  const endpoints = await endpointsOf(createServer((_request, response) => megabytes.pipe(response)));
  await expect(endpoints.ask({ method: 'GET', path: '/' })).rejects.toThrow('exceeds the maximum string length');
});

test('a proxy that refuses a body early and disconnects does not end the process', async () => {
  const proxy = createServer(({ socket }) => {
    socket.pause();
    socket.write('HTTP/1.1 413 Too Large\r\ncontent-length: 0\r\n\r\n');
    socket.end(() => socket.destroy());
  });
  const endpoints = await endpointsOf(proxy);
  const hungUp = once(proxy, 'connection').then(([socket]) => once(socket, 'close'));
  const end = await endpoints.ask({ method: 'PUT', path: '/', body: new Uint8Array(32e6) }).catch((error) => error);
  // The write may fail before the response is read.
  expect(end.status ?? end.code).toBeOneOf([413, 'unavailable']);
  await hungUp;
  expect((await endpoints.ask({ method: 'PUT', path: '/', isRepeatable: true })).status).toBe(413);
});
