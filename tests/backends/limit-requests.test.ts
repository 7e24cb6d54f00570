import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { EngineError, limitRequests, type RateLimitMiddleware, type Warning } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import express from 'express';
import fastify from 'fastify';
import { Hono } from 'hono';
import { describe, expect, onTestFinished, test } from 'vitest';

const HOURLY = { max: 2, windowMs: 3_600_000 };

async function listen(server: Server): Promise<(headers?: Record<string, string>) => Promise<Response>> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return (headers = {}) => fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`, { headers });
}

const onExpress = (layers: RateLimitMiddleware[], trustProxy: boolean | number = false) =>
  listen(
    createServer(
      express()
        .set('env', 'test')
        .set('trust proxy', trustProxy)
        .use(...layers, (_request: unknown, response: express.Response) => void response.send('ok')),
    ),
  );

async function onFastify(layers: RateLimitMiddleware[], as: 'plugin' | 'hook') {
  const app = fastify();
  if (as === 'plugin') for (const layer of layers) await app.register(layer);
  await app.get('/', { preHandler: as === 'hook' ? layers : [] }, async () => 'ok').ready();
  return listen(app.server);
}

function onHono(layers: RateLimitMiddleware[]) {
  const app = new Hono().use(...layers).get('/', () => new Response('ok'));
  // As `@hono/node-server` does, pass the request of Node.js in the environment.
  return listen(
    createServer(async (incoming, outgoing) => {
      const request = new Request('http://localhost/', { headers: incoming.headers as Record<string, string> });
      const response = await app.fetch(request, { incoming });
      outgoing.writeHead(response.status, Object.fromEntries(response.headers)).end(await response.text());
    }),
  );
}

// biome-ignore lint/suspicious/noExplicitAny: the request of any of the frameworks
const userOf = (request: any): string | undefined => request.headers?.['x-user'] ?? request.req?.header?.('x-user');

describe.each<[string, (layers: RateLimitMiddleware[]) => ReturnType<typeof listen>]>([
  ['Express', onExpress],
  ['a Fastify plugin', (layers) => onFastify(layers, 'plugin')],
  ['a Fastify hook', (layers) => onFastify(layers, 'hook')],
  ['Hono', onHono],
])('limitRequests() in %s', (_name, serve) => {
  test('counts down in the RateLimit header, and then responds with 429', async () => {
    const get = await serve([limitRequests(memory().limit('api', HOURLY))]);
    for (const remaining of [1, 0]) {
      const { status, headers } = await get();
      expect([status, headers.get('ratelimit')]).toEqual([200, `"api";r=${remaining};t=3600`]);
      expect([headers.get('ratelimit-policy'), headers.get('retry-after')]).toEqual(['"api";q=2;w=3600', null]);
    }
    const denied = await get();
    const retryAfter = Number(denied.headers.get('retry-after'));
    expect(retryAfter).toBeGreaterThan(3500);
    expect(denied.headers.get('ratelimit')).toBe(`"api";r=0;t=${retryAfter}`);
    expect(denied.headers.get('content-type')).toContain('application/problem+json');
    expect([denied.status, await denied.json()]).toMatchObject([429, { status: 429 }]);
  });

  test('ignores X-Forwarded-For unless a proxy is trusted, and warns once', async () => {
    const warnings: Warning[] = [];
    const shared = memory({ onWarning: (warning) => warnings.push(warning) });
    const get = await serve([limitRequests(shared.limit('api', HOURLY))]);
    for (const [i, status] of [200, 200, 429].entries())
      expect((await get({ 'x-forwarded-for': `192.0.2.${i}` })).status).toBe(status);
    expect(warnings).toMatchObject([{ code: 'QUORATE_RATE_LIMIT' }]);
  });

  test('limits each key separately, and requests without a key by their address', async () => {
    const get = await serve([limitRequests(memory().limit('api', HOURLY), { key: userOf, amount: 2 })]);
    for (const status of [200, 429])
      for (const user of ['ann', 'bob', 'ip:127.0.0.1', ''])
        expect((await get({ 'x-user': user })).status).toBe(status);
  });

  test('lists every limit in the headers, except those that exempt the request', async () => {
    const shared = memory();
    const get = await serve([
      limitRequests(shared.limit('"é"', HOURLY)),
      limitRequests(shared.limit('burst', { perSecond: 5, burst: 10 })),
      limitRequests(shared.limit('exempt', HOURLY), { amount: () => 0 }),
    ]);
    const policies = (await get()).headers.get('ratelimit-policy')!.split(', ');
    expect(policies.sort()).toEqual(['"%22%C3%A9%22";q=2;w=3600', '"burst";q=10;w=2']);
  });

  test.each([
    ['reject', 503],
    ['allow', 200],
  ] as const)('in an outage with onFailure: %s responds with %i', async (onFailure, status) => {
    const shared = memory();
    shared.backend.meters!.consumeBucketed = () => Promise.reject(new EngineError('unavailable', 'unreachable'));
    const response = await (await serve([limitRequests(shared.limit('api', { ...HOURLY, onFailure }))]))();
    expect([response.status, response.headers.get('ratelimit')]).toEqual([status, null]);
  });

  test('does not run the handler if the key function fails', async () => {
    const key = () => Promise.reject(new Error('no session'));
    expect((await (await serve([limitRequests(memory().limit('api', HOURLY), { key })]))()).status).toBe(500);
  });
});

test.each([1, true])("with 'trust proxy' set to %s, a client cannot choose its address", async (trustProxy) => {
  const get = await onExpress([limitRequests(memory({ onWarning() {} }).limit('api', HOURLY))], trustProxy);
  for (const [i, status] of [200, 200, 429].entries())
    expect((await get({ 'x-forwarded-for': `198.51.100.${i}, 192.0.2.1` })).status).toBe(status);
  expect((await get({ 'x-forwarded-for': '192.0.2.2' })).status).toBe(200);
});
