/** Makes a server on loopback appear to be on another host. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/**
 * Returns the port of a proxy that adds `delayMs` to each round trip, until this process ends. It delays only the
 * requests, because a timer cannot wait for less than a millisecond.
 */
export async function delayed(port: number, delayMs: number): Promise<number> {
  if (delayMs === 0) return port;
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port, noDelay: true });
    client.on('data', (chunk) => setTimeout(() => server.write(chunk), delayMs));
    client.on('error', () => {}).on('close', () => setTimeout(() => server.destroy(), delayMs));
    server.on('error', () => client.destroy()).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  return (proxy.address() as AddressInfo).port;
}

/** Like `delayed`, for the URL of a server. */
export async function delayedUrl(url: string, delayMs: number): Promise<string> {
  if (delayMs === 0) return url;
  const parsed = new URL(url);
  parsed.port = `${await delayed(Number(parsed.port), delayMs)}`;
  return parsed.href.replace(/\/$/, '');
}
