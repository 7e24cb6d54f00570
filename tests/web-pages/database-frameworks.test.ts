import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import express from 'express';
import Fastify from 'fastify';
import { Hono } from 'hono';
import { type DashboardHandler, dashboard } from 'quorate/dashboard';
import { memory } from 'quorate/engines/memory';
import { expect, onTestFinished, test } from 'vitest';

const MOUNTS: Record<string, (handler: DashboardHandler) => RequestListener | Promise<RequestListener>> = {
  Express: (handler) => express().use(express.json()).use('/a/b', handler),
  'Express with a parser for every body': (handler) =>
    express()
      .use(express.raw({ type: () => true }))
      .use('/a/b', handler),
  async Fastify(handler) {
    const app = Fastify();
    await app.register(handler, { prefix: '/a/b' }).ready();
    return app.routing;
  },
  Hono: (handler) => getRequestListener(new Hono().use('/a/b/*', handler).fetch, { overrideGlobalObjects: false }),
  'node:http': (handler) => handler,
};

test.each(Object.keys(MOUNTS))('the dashboard works under a prefix in %s', async (framework) => {
  await using shared = memory();
  const handler = dashboard(shared, {
    authorize(request) {
      const role = request.req?.header?.('role') ?? request.headers?.role;
      if (role === 'broken') throw new Error('the session store is down');
      return role === 'admin';
    },
  });
  const server = createServer(await MOUNTS[framework]!(handler)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a/b`;
  const send = (rest: string, role = 'admin', method = 'GET', body: string | null = null): Promise<Response> =>
    fetch(base + rest, { method, body, headers: { role, 'x-quorate-dashboard': '1', origin: new URL(base).origin } });

  for (const slash of ['', '/']) {
    const page = await send(slash);
    expect(page.headers.get('content-security-policy')).toContain("default-src 'none'");
    const script = await send(slash + /src="(.*?)"/.exec(await page.text())![1]);
    expect(script.headers.get('content-type')).toMatch(/^text\/javascript/);
    expect(await script.text()).toContain('x-quorate-dashboard');
  }
  const pause = '?api=action&section=queues&action=pause&queue=emails';
  expect((await send(pause, 'guest', 'POST')).status).toBe(403);
  expect((await send(pause, 'broken', 'POST')).status).toBe(500);
  expect((await shared.queue('emails').counts()).isPaused).toBe(false);
  expect((await send(pause, 'admin', 'POST')).status).toBe(200);
  expect((await shared.queue('emails').counts()).isPaused).toBe(true);
  const resume = JSON.stringify({ queue: 'emails', padding: 'x'.repeat(50_000) });
  expect((await send('?api=action&section=queues&action=resume', 'admin', 'POST', resume)).status).toBe(200);
  expect(await (await send('', 'guest')).text()).toBe('You are not authorised to use this dashboard.\n');
});
