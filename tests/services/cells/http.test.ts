import { AsyncResource } from 'node:async_hooks';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, request as httpRequest, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { getRequestListener } from '@hono/node-server';
import { EngineError } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { services } from '@quorate/services';
import {
  type Cell,
  type CellRouterOptions,
  cell,
  cellControl,
  cellRouter,
  type MemoryCellTransaction,
  memoryCellStore,
} from '@quorate/services/cells';
import express from 'express';
import fastify from 'fastify';
import { Hono } from 'hono';
import { describe, expect, onTestFinished, test, vi } from 'vitest';

type Handler = (body: string, headers: IncomingMessage['headers'], request: object) => Promise<string>;
type Framework = (local: Cell<MemoryCellTransaction>, handle: Handler) => Server | Promise<Server>;

// Each has an error handler of its own, which knows nothing about cells.
const FRAMEWORKS = {
  'node:http': (local, handle) =>
    createServer((request, response) =>
      local.middleware(request, response, async () =>
        handle(await text(request), request.headers, request).then(
          (result) => response.end(result),
          () => response.writeHead(500).end(),
        ),
      ),
    ),
  Express: (local, handle) =>
    createServer(
      express()
        .use(local.middleware, express.text())
        .post(
          '/',
          async (request, response) => void response.send(await handle(request.body, request.headers, request)),
        )
        .use((_error: unknown, _request: unknown, response: express.Response, _next: unknown) =>
          response.sendStatus(500),
        ),
    ),
  async Fastify(local, handle) {
    const app = fastify().setErrorHandler((_error, _request, reply) => reply.code(500).send());
    await app.register(local.middleware);
    await app.post('/', (request) => handle(request.body as string, request.headers, request)).ready();
    return app.server;
  },
  Hono(local, handle) {
    const app = new Hono().onError(() => new Response(null, { status: 500 })).use(local.middleware);
    app.post('/', async (context) =>
      context.text(await handle(await context.req.text(), context.req.header(), context)),
    );
    return createServer(getRequestListener(app.fetch, { overrideGlobalObjects: false }));
  },
} satisfies Record<string, Framework>;

const quiet = { onWarning: () => {} };
const post = (port: number, body: string, headers: object = { 'x-tenant': 'acme' }): Promise<Response> =>
  fetch(`http://127.0.0.1:${port}/`, { method: 'POST', body, headers: { ...headers } });

/**
 * Two cells, of which `a` has every tenant. `pauses` lets a test stop a handler before its guard, or a move in
 * `verify`.
 */
async function setUp(framework: Framework = FRAMEWORKS['node:http']) {
  const shared = memory(quiet);
  onTestFinished(() => shared.close());
  const stores = { a: memoryCellStore(), b: memoryCellStore() };
  const pauses = { handler: async (): Promise<unknown> => 0, verify: async (): Promise<unknown> => 0 };
  const handled: { cell: string; body: string; headers: object }[] = [];
  const start = async (name: 'a' | 'b'): Promise<number> => {
    const local = cell(stores[name], quiet);
    const server = await framework(local, async (body, headers) => {
      await pauses.handler();
      await stores[name].transaction((tx) => local.guard(tx));
      handled.push({ cell: name, body, headers });
      return name;
    });
    server.on('upgrade', async (request, socket) => {
      if ((await local.admitUpgrade(request, socket)) === undefined) return;
      socket.write(`HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nCell: ${name}\r\n\r\n`);
      socket.pipe(socket);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close().closeAllConnections());
    return (server.address() as AddressInfo).port;
  };
  const ports = { a: await start('a'), b: await start('b') };
  const hooks = { copy() {}, verify: () => pauses.verify().then(() => true), delete() {} };
  const control = cellControl(shared, { stores, hooks, graceMs: 0, deleteAfterMs: 0, pauseMaxMs: 60_000 });
  const cells = { a: { addresses: [`127.0.0.1:${ports.a}`] }, b: { addresses: [`127.0.0.1:${ports.b}`] } };
  await control.init(cells, { buckets: 1 });
  const route = async (options: Partial<CellRouterOptions> = {}, through = shared) => {
    const router = await cellRouter(through, { tenant: { header: 'x-tenant' }, ...options });
    onTestFinished(() => router.close());
    return { router, port: (await router.listen({ port: 0, closeTimeoutMs: 1 })).port };
  };
  return { shared, stores, ports, pauses, handled, control, route };
}

describe.each(Object.entries(FRAMEWORKS))('%s', (_name, framework) => {
  test('refuses the tenants of other cells before the handler runs', async () => {
    const { ports, handled } = await setUp(framework);
    const refused = await post(ports.b, 'x', { 'quorate-tenant': 'acme' });
    expect([refused.status, refused.headers.get('quorate-cell-refusal')]).toEqual([421, 'moved; to=a; epoch=1']);
    expect((await post(ports.a, 'x', {})).status).toBe(400);
    expect(handled).toEqual([]);
  });

  test("ends a request's context with its response, but still offers its tenant explicitly", async () => {
    const { stores } = await setUp(framework);
    const local = cell(stores.a, quiet);
    let read = (): object => ({});
    const server = await framework(local, async (_body, _headers, request) => {
      read = AsyncResource.bind(() => ({ implicit: local.tenant, explicit: local.of(request).tenant }));
      await stores.a.transaction(local.of(request).guard);
      return JSON.stringify(read());
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close().closeAllConnections());
    const response = await post((server.address() as AddressInfo).port, 'x', { 'quorate-tenant': 'acme' });
    expect(await response.json()).toEqual({ implicit: 'acme', explicit: 'acme' });
    await vi.waitFor(() => expect(read()).toEqual({ implicit: undefined, explicit: 'acme' }));
    expect(() => local.of({})).toThrow(expect.objectContaining({ code: 'invalid-argument' }));
  });

  test('replays a POST whose tenant moves between admission and the guard', async () => {
    const { pauses, handled, control, route } = await setUp(framework);
    pauses.handler = () => control.move('acme', 'b');
    const response = await post((await route()).port, 'order');
    expect([response.status, await response.text()]).toEqual([200, 'b']);
    expect(handled).toMatchObject([{ cell: 'b', body: 'order' }]);
  });
});

test("a cell's context reaches the listeners of the request and of the response", async () => {
  const local = cell((await setUp()).stores.a, quiet);
  const seen: unknown[] = [];
  const server = createServer((request, response) =>
    local.middleware(request, response, () => {
      request.resume().on('end', () => response.end(void seen.push(local.tenant)));
      response.on('close', () => seen.push(local.tenant));
    }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  await post((server.address() as AddressInfo).port, 'x'.repeat(500_000), { 'quorate-tenant': 'acme' });
  await vi.waitFor(() => expect(seen).toEqual(['acme', 'acme']));
});

describe('the router', () => {
  test('replaces the routing headers of a client, and needs a tenant', async () => {
    const { handled, route } = await setUp();
    const { port } = await route();
    await post(port, 'x', { 'x-tenant': 'a b', 'quorate-tenant': 'other', 'quorate-cell-refusal': 'moving' });
    expect(handled[0]!.headers).toMatchObject({ 'quorate-tenant': 'a%20b' });
    expect(handled[0]!.headers).not.toHaveProperty('quorate-cell-refusal');
    const response = await post(port, 'x', { 'quorate-tenant': 'other' });
    expect([response.status, response.headers.get('quorate-error')]).toEqual([400, 'no-tenant']);
  });

  test('holds requests during the pause, within its limits, and serves other tenants', async () => {
    const { pauses, handled, control, route } = await setUp();
    const { router, port } = await route({ heldMaxBytes: 600_000 });
    const body = 'x'.repeat(500_000);
    let held: Promise<Response> | undefined;
    pauses.verify = async () => {
      held = post(port, body);
      await expect.poll(() => router.metrics(), { timeout: 30_000 }).toMatch(/held_requests\S+ 1\n/);
      const excess = await post(port, body);
      expect([excess.status, excess.headers.get('retry-after')]).toEqual([503, '1']);
      expect(await (await post(port, 'x', { 'x-tenant': 'globex' })).text()).toBe('a');
    };
    await control.move('acme', 'b');
    expect(await (await held!).text()).toBe('b');
    expect(handled.map((each) => each.body.length)).toEqual([1, body.length]);
    expect(router.metrics()).toContain('requests_total{set="default",cell="a",outcome="refused"} 1');
    expect(await control.metrics()).toContain('quorate_cell_pinned_tenants{set="default",cell="b"} 1');
  });

  test("closes only the moved tenant's WebSockets", async () => {
    const { control, route } = await setUp();
    const { port } = await route({ pollMs: 50 });
    const connect = async (tenant: string): Promise<{ cell: unknown; socket: Socket }> => {
      const headers = { connection: 'upgrade', upgrade: 'websocket', 'x-tenant': tenant };
      const [response, socket] = await once(httpRequest({ host: '127.0.0.1', port, headers }).end(), 'upgrade');
      onTestFinished(() => void socket.destroy());
      return { cell: response.headers.cell, socket: socket.resume() };
    };
    const [moved, other] = [await connect('acme'), await connect('globex')];
    await Promise.all([once(moved.socket, 'close'), control.move('acme', 'b')]);
    other.socket.write('ping');
    expect(String(await once(other.socket, 'data'))).toBe('ping');
    expect([moved.cell, (await connect('acme')).cell]).toEqual(['a', 'b']);
  });

  test("ends the moved tenant's event streams immediately, and its other requests after a grace period", async () => {
    const arrived: string[] = [];
    const { control, route } = await setUp((local) =>
      createServer((request, response) =>
        local.middleware(request, response, () => {
          arrived.push(request.url!);
          if (request.url === '/events') response.setHeader('content-type', 'text/event-stream');
          if (request.url !== '/poll') response.flushHeaders();
        }),
      ),
    );
    const { port } = await route({ pollMs: 50 });
    const ended: string[] = [];
    const open = async (path: string, tenant = 'acme'): Promise<void> => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { 'x-tenant': tenant } });
      const ending = await response.text().then(
        () => response.headers.get('quorate-error'),
        () => 'aborted',
      );
      ended.push(`${tenant} ${path} ${ending}`);
    };
    const moved = ['/poll', '/download', '/events'].map((path) => open(path));
    void open('/events', 'globex');
    await expect.poll(() => arrived.length, { timeout: 30_000 }).toBe(4);
    await Promise.all([control.move('acme', 'b'), ...moved]);
    expect([ended[0], ...ended.slice(1).sort()]).toEqual([
      'acme /events aborted',
      'acme /download aborted',
      'acme /poll tenant-moved',
    ]);
  }, 60_000);

  test('starts from an old file without the control plane or the registry, and follows redirects', async () => {
    const { shared, ports, control, route } = await setUp();
    const directory = await mkdtemp(join(tmpdir(), 'quorate-router-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const tableFile = join(directory, 'state', 'cells.json');
    await services(shared).register('shop-a', { address: '127.0.0.1', port: ports.a, drainMs: 0 });
    await control.add('a', { service: 'shop-a' });
    const first = await route({ tableFile });
    expect(await (await post(first.port, 'x')).text()).toBe('a');
    await first.router.close();
    await control.move('acme', 'b');

    const down = memory(quiet);
    vi.spyOn(down.backend.records, 'get').mockRejectedValue(new EngineError('unavailable', 'the server is down'));
    const { router, port } = await route({ tableFile }, down);
    expect([router.locate('acme'), await (await post(port, 'x')).text()]).toEqual(['a', 'b']);
    expect(router.metrics()).toContain('control_plane_up{set="default"} 0');
    await expect(route({}, down)).rejects.toMatchObject({ code: 'unavailable' });
    await writeFile(tableFile, '{"version":1');
    await expect(route({ tableFile }, down)).rejects.toThrow(/cells\.json is not usable/);
  });
});
