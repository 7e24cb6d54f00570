import { once } from 'node:events';
import { createServer, type Server as HttpServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { memory } from '@quorate/engines/memory';
import { onTestFinished } from 'vitest';
import { type Mesh, services } from '../mesh.ts';
import type { ServicesOptions } from '../options.ts';

/** A mesh that is closed after the test. */
export function testMesh(options?: ServicesOptions): Mesh {
  const shared = memory();
  onTestFinished(() => shared.close());
  return services(shared, options);
}

/** Listens on loopback and registers as an instance of `orders`. Returns the port. */
export async function serve(mesh: Mesh, given: RequestListener | Server | HttpServer): Promise<number> {
  const server = typeof given === 'function' ? createServer(given) : given;
  server.on('connection', (socket: Socket) => socket.on('error', () => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await mesh.register('orders', { server, drainMs: 0, closeTimeoutMs: 0 });
  return (server.address() as AddressInfo).port;
}

/** Registers an instance that refuses connections. It keeps its port, so that no other program can take it. */
export async function serveNothing(mesh: Mesh): Promise<void> {
  const { port } = await reservedPort();
  await mesh.register('orders', { address: '127.0.0.1', port, drainMs: 0 });
}

/** Returns the local end of a connection: a port that is in use, but not listening. */
export async function reservedPort(): Promise<{ readonly port: number }> {
  const server = createTcpServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.1' });
  await once(socket, 'connect');
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });
  return { port: socket.localPort! };
}
