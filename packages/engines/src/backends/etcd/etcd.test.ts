import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { etcd } from './index.ts';

const messageOf = (call: () => unknown): string => {
  try {
    call();
  } catch (error) {
    return (error as Error).message;
  }
  return 'no error';
};

test('invalid options are refused with advice', () => {
  const said = [
    () => etcd(undefined as never),
    () => etcd({ endpoints: 'http://127.0.0.1:2379' as never }),
    () => etcd({ endpoints: [] }),
    () => etcd({ endpoints: ['unix:///run/etcd'] }),
    () => etcd({ endpoints: ['127.0.0.1:2379'], username: 'root' }),
    () => etcd({ endpoints: ['127.0.0.1:2379'], prefix: '' }),
    () => etcd({ endpoints: ['127.0.0.1:2379'] }).lock('x', { ttlMs: 1000 }),
  ].map(messageOf);
  expect(said).toEqual([
    "etcd() needs an options object: etcd({ endpoints: ['http://127.0.0.1:2379'] })",
    "endpoints must be an array of addresses such as http://127.0.0.1:2379, not 'http://127.0.0.1:2379'",
    'endpoints must be an array of addresses such as http://127.0.0.1:2379, not Array',
    "endpoints must contain addresses such as http://127.0.0.1:2379, not 'unix:///run/etcd'",
    'username and password must be set together',
    'prefix must not be empty, or keys could collide with those of other programs',
    'ttlMs must be at least 2000 on etcd, not 1000',
  ]);
});

test('another kind of server is recognised', async () => {
  const server = createServer((_request, response) => response.writeHead(404).end('no such page'));
  const port = await listen(server);
  const taken = etcd({ endpoints: [`127.0.0.1:${port}`] })
    .lock('x')
    .acquire();
  await expect(taken).rejects.toMatchObject({ code: 'refused', message: expect.stringContaining('etcd 3.4 or later') });
  server.close();
});

test('a load balancer without members is not mistaken for another kind of server', async () => {
  const server = createServer((_request, response) => response.writeHead(503).end('<h1>Service Unavailable</h1>'));
  const { leases } = etcd({ endpoints: [`127.0.0.1:${await listen(server)}`] }).backend;
  await expect(leases.held('')).rejects.toMatchObject({ code: 'unavailable', retryable: true });
  server.close();
});

test('a watch that is disconnected while catching up resumes after the last change it received', async () => {
  const starts: string[] = [];
  const server = createServer(async (request, response) => {
    const { create_request: watch } = (await json(request)) as { create_request?: { start_revision: string } };
    if (watch === undefined)
      return response.end(JSON.stringify({ header: { revision: '1' }, responses: [{ response_range: {} }] }));
    starts.push(watch.start_revision);
    const events = [{ kv: { key: btoa('quorate/record/a'), mod_revision: watch.start_revision } }];
    return response.end(`${JSON.stringify({ result: { header: { revision: '5000' }, events } })}\n`);
  });
  const { records } = etcd({ endpoints: [`127.0.0.1:${await listen(server)}`] }).backend;
  for await (const _ of records.watch!('', new AbortController().signal)) if (starts.length === 2) break;
  expect(starts).toEqual(['2', '3']);
  server.close();
});

test.each(['grpc: received message larger than max (15000008 vs. 2097152)', 'etcdserver: request is too large'])(
  'an oversized value is refused and not retried: %s',
  async (error) => {
    const server = createServer((_request, response) =>
      response.writeHead(429).end(JSON.stringify({ error, code: 8 })),
    );
    const { leases } = etcd({ endpoints: [`127.0.0.1:${await listen(server)}`] }).backend;
    await expect(leases.held('')).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('store less data'),
    });
    server.close();
  },
);

test('the refusal of a client certificate with a common name is told apart from another kind of server', async () => {
  const words = 'CommonName of client sending a request against gateway will be ignored and not used as expected';
  const server = createServer((_request, response) => response.writeHead(400).end(`${words}\n`));
  const port = await listen(server);
  const taken = etcd({ endpoints: [`127.0.0.1:${port}`] })
    .lock('x')
    .acquire();
  const message = expect.stringMatching(/only client certificates with no common name/);
  await expect(taken).rejects.toMatchObject({ code: 'refused', message });
  server.close();
});

describe('with users', () => {
  const old = { code: 3, message: 'etcdserver: revision of auth store is old' };
  /** Issues numbered tokens, and responds to each call with the given error, or succeeds if it is undefined. */
  async function asked(
    work: (shared: ReturnType<typeof etcd>) => Promise<unknown>,
    refusal: (token: number, path: string) => object | undefined,
  ): Promise<unknown> {
    let tokens = 0;
    const server = createServer((request, response) => {
      const path = request.url!;
      const said = path === '/v3/auth/authenticate' ? undefined : refusal(Number(request.headers.authorization), path);
      const found = { header: { revision: '1' }, responses: [{ response_range: {} }, { response_range: {} }] };
      const well = path === '/v3/auth/authenticate' ? { header: {}, token: String(++tokens) } : found;
      request.resume().on('end', () => response.writeHead(said ? 400 : 200).end(JSON.stringify(said ?? well)));
    });
    const endpoints = [`127.0.0.1:${await listen(server)}`];
    const outcome = await work(etcd({ endpoints, username: 'a', password: 'b' })).catch((error: unknown) => error);
    server.close();
    return outcome;
  }
  const held = (shared: ReturnType<typeof etcd>): Promise<unknown> => shared.backend.leases.held('');

  test('a token issued before a change of users is replaced, even if they keep changing', async () => {
    expect(await asked(held, (token) => (token < 3 ? old : undefined))).toEqual([]);
  });

  test('users that never stop changing are not reported as a wrong password', async () => {
    expect(await asked(held, () => old)).toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  });

  test('the nested error of a keep-alive is understood', async () => {
    const error = { grpc_code: 14, http_code: 503, message: 'etcdserver: no leader' };
    const acquire = (shared: ReturnType<typeof etcd>): Promise<unknown> =>
      shared.backend.leases.acquire({ name: 'x', attempt: 'y', ttlMs: 2000, waits: true });
    const refusal = (_token: number, path: string): object | undefined =>
      path === '/v3/lease/grant' ? { code: 9, message: 'etcdserver: lease already exists' } : { error };
    expect(await asked(acquire, refusal)).toMatchObject({
      code: 'unavailable',
      message: 'etcd: etcdserver: no leader',
    });
  });
});

async function listen(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}
