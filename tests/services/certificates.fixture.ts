/** Services with certificates from `quorate certs`, on one registry in memory. */
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memory } from 'quorate/engines/memory';
import { type Mesh, type ProxyOptions, services } from 'quorate/services';
import { onTestFinished } from 'vitest';
import { quorate } from '../chaos/quorate-command.ts';

export const HOST = '127.0.0.1';

export const newDirectory = (): Promise<string> => mkdtemp(join(tmpdir(), 'quorate-service-certs-'));

export async function certs(directory: string, ...words: string[]): Promise<void> {
  const { status, err } = await quorate(['certs', '--directory', directory, ...words]);
  if (status !== 0) throw new Error(err);
}

export async function listening(server: Server): Promise<string> {
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return `${HOST}:${(server.address() as AddressInfo).port}`;
}

export function testServices(directory: string) {
  const warnings: string[] = [];
  const shared = memory({ onWarning: ({ message }) => warnings.push(message) });
  onTestFinished(() => shared.close());
  /** The `Quorate-Caller` of each request that has reached an instance. */
  const callers: unknown[] = [];
  const respond: RequestListener = ({ headers }, response) => {
    callers.push(headers['quorate-caller']);
    response.end('ok');
  };
  const meshOf = (name: string, from = directory): Mesh => services(shared, { tls: { directory: join(from, name) } });
  /** Registers an instance of `orders` behind a proxy that has the certificate of `mesh`. */
  const startOrders = async (mesh = meshOf('orders'), more: Partial<ProxyOptions> = {}): Promise<number> => {
    const to = more.to ?? (await listening(createServer(respond)));
    const { port } = await mesh.proxy({ port: 0, to, allow: ['web'], closeTimeoutMs: 1, ...more });
    await mesh.register('orders', { address: HOST, port, drainMs: 0 });
    return port;
  };
  return { shared, warnings, callers, respond, meshOf, startOrders };
}
