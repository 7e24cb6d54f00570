import dns from 'node:dns';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { webhookTarget } from './index.ts';
import { guardedFetch, isPrivateAddress } from './public-fetch.ts';

const secret = `whsec_${'A'.repeat(44)}`;
const { signal } = new AbortController();
const message = { id: 'm1', key: 'ann', body: 1, position: 1, attempt: 1, signal };

/** Starts a loopback server, and makes every name resolve to it. */
async function receiver(respond: RequestListener = (_, response) => response.end()) {
  const server = createServer(respond).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const connected = vi.fn();
  server.on('connection', connected);
  const answer = (_host: string, _options: object, done: (error: null, found: object[]) => void) =>
    setImmediate(done, null, [{ address: '127.0.0.1', family: 4 }]);
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation(answer as never);
  onTestFinished(() => {
    lookup.mockRestore();
    server.close().closeAllConnections();
  });
  return { port: (server.address() as AddressInfo).port, connected, lookup };
}

test('only globally reachable addresses count as public', () => {
  const ipv4 = ['0.0.0.0', '10.1.2.3', '100.64.0.1', '127.0.0.2', '169.254.1.1', '172.31.0.1', '192.168.1.1'];
  const ipv6 = ['::', '::1', '::ffff:10.0.0.1', '64:ff9b::a00:1', '2002:a00:1::', 'fd00::1', 'fe80::1', 'ff02::1'];
  expect([...ipv4, ...ipv6].filter((address) => !isPrivateAddress(address))).toEqual([]);
  expect(['172.32.0.1', '64:ff9b::ac20:1', '2600::1'].filter(isPrivateAddress)).toEqual([]);
});

test.each(['127.0.0.1', '2130706433', '[::ffff:127.0.0.1]', 'customer.test'])(
  'a URL that is chosen per message does not reach %s, also with another fetch',
  async (host) => {
    const { port, connected } = await receiver();
    const fetch = vi.fn();
    for (const own of [{}, { fetch }]) {
      const deliver = webhookTarget(() => ({ url: `http://${host}:${port}/`, secret, ...own }));
      await expect(deliver(message)).rejects.toMatchObject({ code: 'refused', retryable: false });
    }
    expect([connected.mock.calls, fetch.mock.calls]).toEqual([[], []]);
  },
);

test('a fixed URL, or one that allows it, reaches a private address', async () => {
  const respond = vi.fn<RequestListener>((_, response) => response.end());
  const url = `http://127.0.0.1:${(await receiver(respond)).port}/`;
  await webhookTarget({ url, secret })(message);
  await webhookTarget(() => ({ url, secret, allowPrivateAddresses: true }))(message);
  expect(respond).toHaveBeenCalledTimes(2);
});

test('a permitted address is resolved once, gets the request, and cannot redirect it', async () => {
  const received: string[] = [];
  const { port, lookup } = await receiver(async (request, response) => {
    received.push(`${request.url} ${request.headers['webhook-id']} ${await request.toArray()}`);
    response.writeHead(307, { location: '/elsewhere' }).write('never ends');
  });
  const request = { method: 'POST', headers: { 'webhook-id': 'm1' }, body: '1', signal, redirect: 'manual' } as const;
  const response = await guardedFetch(() => false)(`http://customer.test:${port}/in`, request);
  expect(response).toMatchObject({ status: 307, headers: { location: '/elsewhere' } });
  expect(received).toEqual(['/in m1 1']);
  expect(lookup).toHaveBeenCalledOnce();
});
