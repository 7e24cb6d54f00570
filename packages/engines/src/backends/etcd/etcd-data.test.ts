import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { EtcdData } from './etcd-data.ts';

test.each([
  ['3.4', { grpc_code: 14, http_code: 503 }],
  ['3.6', { code: 14 }],
])('a watch that etcd %s ends with an outage can be restarted', async (_version, codes) => {
  const lines = [{ result: { header: {}, created: true } }, { error: { ...codes, message: 'going down' } }];
  await using server = createServer((_request, response) => {
    response.end(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const data = new EtcdData({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] });
  const changes = data.changes({ key: Uint8Array.of(0), end: Uint8Array.of(0) }, 1n, new AbortController().signal);
  await expect(changes.next()).rejects.toMatchObject({ code: 'unavailable', retryable: true });
});
