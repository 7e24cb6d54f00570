import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { JsonKeyspace } from './json-keyspace.ts';

test('after a watch fails on an expired token, the next watch has a new one', async () => {
  let logins = 0;
  await using server = createServer(({ url, headers }, response) => {
    const say = (status: number, answer: object): unknown =>
      response.writeHead(status).end(`${JSON.stringify(answer)}\n`);
    const isStale = headers.authorization === '1';
    const events = [{ kv: { key: btoa('a'), mod_revision: '7' } }];
    if (url === '/v3/auth/authenticate') say(200, { header: {}, token: String(++logins) });
    else if (url === '/v3/watch') say(200, { result: isStale ? { canceled: true } : { events } });
    else if (isStale) say(401, { code: 16, message: 'etcdserver: invalid auth token' });
    else say(200, { header: {} });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const keyspace = new JsonKeyspace([address], { username: 'ann', password: 'p' });
  const heard = async (): Promise<bigint | undefined> => {
    for await (const batch of keyspace.changes('a', 1n, new AbortController().signal)) return batch?.revision;
    return undefined;
  };
  expect(await heard()).toBeUndefined();
  await expect.poll(heard, { timeout: 10_000 }).toBe(7n);
  server.closeAllConnections();
});
