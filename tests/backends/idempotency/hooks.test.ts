/** Idempotency combined with other middleware: authentication, request timeouts, and body parsers that run later. */
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import express, { type Express } from 'express';
import fastify, { type FastifyReply, type FastifyRequest } from 'fastify';
import { expect, onTestFinished, test, vi } from 'vitest';

const KEY = { 'idempotency-key': 'a' };

async function served(app: Express): Promise<(body?: URLSearchParams) => Promise<number>> {
  const server = app.listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const headers = { ...KEY, connection: 'close' };
  return async (body) => (await fetch(url, { method: 'POST', headers, ...(body && { body }) })).status;
}

test.each(['a route', 'a plugin'])('Fastify authenticates the sender first, in a preHandler of %s', async (where) => {
  const app = fastify();
  const users = new WeakMap<object, string>();
  const signIn = async (request: FastifyRequest, reply: FastifyReply): Promise<unknown> =>
    request.headers.authorization === 'good' ? void users.set(request, 'ann') : reply.code(401).send();
  let paid = 0;
  await app.register(idempotency(memory(), { sender: (request) => users.get(request)! }));
  await app.register((part, _options, done) => {
    if (where === 'a plugin') part.addHook('preHandler', signIn);
    part.post('/', where === 'a route' ? { preHandler: signIn } : {}, async () => ++paid);
    done();
  });
  const statuses: number[] = [];
  for (const authorization of ['expired', 'good', 'none', 'good'])
    statuses.push((await app.inject({ method: 'POST', url: '/', headers: { ...KEY, authorization } })).statusCode);
  expect([statuses, paid]).toEqual([[401, 200, 401, 200], 1]);
});

test.each(['after the route', 'without await', 'before a plugin that hooks routes'])(
  'Fastify authenticates the sender first when the plugin is registered %s',
  async (how) => {
    const app = fastify();
    const signIn = async (request: FastifyRequest, reply: FastifyReply): Promise<unknown> =>
      request.headers.authorization === 'good' ? undefined : reply.code(401).send();
    let paid = 0;
    const route = (options: object) => void app.post('/', options, async () => ++paid);
    if (how === 'after the route') route({ preHandler: signIn });
    const registered = app.register(idempotency(memory(), { sender: () => '' }));
    if (how === 'without await') route({ preHandler: signIn });
    await registered;
    if (how === 'before a plugin that hooks routes') {
      app.addHook(
        'onRoute',
        (each) => void Object.assign(each, { preHandler: [each.preHandler ?? [], signIn].flat() }),
      );
      route({});
    }
    const statuses: number[] = [];
    for (const authorization of ['expired', 'good', 'none', 'good'])
      statuses.push((await app.inject({ method: 'POST', url: '/', headers: { ...KEY, authorization } })).statusCode);
    expect([statuses, paid]).toEqual([[401, 200, 401, 200], 1]);
  },
);

test('in Fastify, the options may also be passed to register', async () => {
  const app = fastify();
  await app.register(idempotency(memory(), { sender: ({ headers }: FastifyRequest) => String(headers['user']) }), {
    required: true,
  });
  app.post('/', async ({ headers }) => headers['user']);
  const post = (headers: Record<string, string>) => app.inject({ method: 'POST', url: '/', headers });
  await post({ ...KEY, user: 'ann' });
  expect([(await post({ ...KEY, user: 'ben' })).body, (await post({ user: 'ben' })).statusCode]).toEqual(['ben', 400]);
});

test('in Fastify, a request for an unknown route is ignored', async () => {
  const app = fastify();
  await app.register(idempotency(memory(), { sender: (request) => request.user.id }));
  expect((await app.inject({ method: 'POST', url: '/', headers: KEY })).statusCode).toBe(404);
});

test('in Fastify, it also covers routes that were added earlier', async () => {
  const app = fastify();
  let paid = 0;
  app.post('/', async () => ++paid);
  await app.register(idempotency(memory(), { sender: () => '' }));
  for (let i = 0; i < 2; i++) expect((await app.inject({ method: 'POST', url: '/', headers: KEY })).body).toBe('1');
});

test("a handler that continues after Fastify's handlerTimeout is not started again", async () => {
  const app = fastify({ handlerTimeout: 200 });
  let begun = 0;
  await app.register(idempotency(memory(), { sender: () => '' }));
  app.post('/', () => sleep(600, ++begun));
  const post = async () => (await app.inject({ method: 'POST', url: '/', headers: KEY })).statusCode;
  expect([await post(), await post(), begun]).toEqual([503, 500, 1]);
});

test('a handler that continues after connect-timeout has responded is not started again', async () => {
  const app = express();
  let begun = 0;
  app.use(idempotency(memory(), { sender: () => '' }));
  app.post('/', (request, response) => {
    begun += 1;
    Object.assign(request, { timedout: true });
    response.sendStatus(503);
  });
  const post = await served(app);
  expect([await post(), await post(), begun]).toEqual([503, 500, 1]);
});

test('a body that Express 4 has defaulted to {} is compared as its route reads it', async () => {
  const app = express();
  const paid: string[] = [];
  app.use((request, _response, next) => {
    request.body = {};
    next();
  });
  app.use(idempotency(memory(), { sender: () => '' }));
  app.post('/', express.urlencoded(), (request, response) => void response.json(paid.push(request.body.amount)));
  const post = await served(app);
  const pay = (amount: string) => post(new URLSearchParams({ amount }));
  expect([await pay('20'), await pay('20'), await pay('999'), paid]).toEqual([200, 200, 422, ['20']]);
});

test('Fastify compares the body as received, even if a preHandler changes it', async () => {
  const app = fastify();
  let count = 0;
  await app.register(idempotency(memory(), { sender: () => '' }));
  const preHandler = async ({ body }: FastifyRequest) => void Object.assign(body as object, { to: ++count });
  app.post('/', { preHandler }, async () => 'paid');
  const post = async (to: string) =>
    (await app.inject({ method: 'POST', url: '/', headers: KEY, payload: { to } })).statusCode;
  expect([await post('ann'), await post('ann'), await post('ben')]).toEqual([200, 200, 422]);
});

test('a request that times out before its handler starts leaves its key free', async () => {
  const app = fastify({ handlerTimeout: 300 });
  const [slow, begun] = [[500], [] as number[]];
  await app.register(idempotency(memory(), { sender: () => sleep(slow.pop() ?? 0, 'ann') }));
  app.post('/', async () => begun.push(1));
  const post = async () => (await app.inject({ method: 'POST', url: '/', headers: KEY })).statusCode;
  expect(await post()).toBe(503);
  await sleep(400);
  expect([await post(), begun]).toEqual([200, [1]]);
});

test('Fastify runs no onSend hook for a replay, and warns about that on a route with a transaction', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const app = fastify();
  let sent = 0;
  app.addHook('preHandler', async (request) => void Object.assign(request, { pg: {} }));
  app.addHook('onSend', async () => void sent++);
  await app.register(idempotency(memory(), { sender: () => '' }));
  app.post('/', async () => 'paid');
  for (const _ of [1, 2]) await app.inject({ method: 'POST', url: '/', headers: KEY });
  expect([sent, warn.mock.calls.map(([text]) => text)]).toEqual([1, [expect.stringContaining('pg.transact()')]]);
});

test('Fastify warns when middleware handles a request, but not when it rejects one', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const app = fastify();
  await app.register(idempotency(memory(), { sender: () => '' }));
  app.decorate('use', () => {});
  app.addHook('onRequest', ({ url }, { raw }, done) =>
    url === '/' ? done() : raw.writeHead(Number(url.slice(1))).end(),
  );
  app.post('/', async () => 'paid');
  const warnings: number[] = [];
  for (const url of ['/', '/', '/401', '/303', '/200']) {
    await app.inject({ method: 'POST', url, headers: KEY });
    warnings.push(warn.mock.calls.length);
  }
  expect(warnings).toEqual([0, 0, 0, 1, 1]);
});

test('a response is delivered even if its handler then closes the connection', async () => {
  const app = express().use(idempotency(memory(), { sender: () => '' }));
  const ended = vi.fn();
  app.post('/', ({ socket }, response) => {
    response.sendStatus(201);
    socket.end(ended);
  });
  expect(await (await served(app))()).toBe(201);
  await expect.poll(() => ended).toHaveBeenCalledOnce();
});
