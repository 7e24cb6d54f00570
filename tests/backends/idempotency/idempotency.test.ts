import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { Coordinator, EngineError, type IdempotencyOptions, idempotency } from '@quorate/engines';
import { PortLink } from '@quorate/engines/conformance';
import { memory } from '@quorate/engines/memory';
import { createNodeEnv } from '@quorate/env/node';
import express from 'express';
import fastify, { type FastifyInstance, type RouteHandlerMethod } from 'fastify';
import { type Handler, Hono } from 'hono';
import { afterEach, describe, expect, test, vi } from 'vitest';

interface Payment {
  readonly amount: number;
}
/** The handler's work, shared by all frameworks. Returns the status and the payment's number. */
type Pay = (payment: Payment) => Promise<readonly [status: number, id: number]>;
type Ask = (
  path: string,
  init: { method: string; headers: Record<string, string>; body?: string },
) => Promise<Response>;

const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of open.splice(0)) await close();
});

const frameworks: Record<
  string,
  (shared: Coordinator, options: Partial<IdempotencyOptions>, pay: Pay) => Promise<Ask>
> = {
  async Express(shared, options, pay) {
    const app = express();
    app.use(express.json());
    app.use('/payments', idempotency(shared, { sender: () => '', ...options }));
    app.post('/payments', async (request, response) => {
      const [status, id] = await pay(request.body);
      response.status(status).location(`/payments/${id}`).json({ id });
    });
    app.get('/payments', (_request, response) => void response.json([]));
    const server = app.listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    open.push(() => new Promise((resolve) => server.close(resolve)));
    const { port } = server.address() as AddressInfo;
    return (path, init) =>
      fetch(`http://127.0.0.1:${port}${path}`, { ...init, headers: { ...init.headers, connection: 'close' } });
  },
  async Fastify(shared, options, pay) {
    const app = fastify();
    await app.register(idempotency(shared, { sender: () => '', ...options }));
    app.post<{ Body: Payment }>('/payments', async (request, reply) => {
      const [status, id] = await pay(request.body);
      return reply.code(status).header('location', `/payments/${id}`).send({ id });
    });
    app.get('/payments', async () => []);
    open.push(() => app.close());
    return async (url, { method, headers, body }) => {
      const answer = await app.inject({
        method: method as 'GET',
        url,
        headers,
        ...(body === undefined ? {} : { body }),
      });
      return new Response(answer.body, {
        status: answer.statusCode,
        headers: answer.headers as Record<string, string>,
      });
    };
  },
  async Hono(shared, options, pay) {
    const app = new Hono();
    app.use('/payments', idempotency(shared, { sender: () => '', ...options }));
    app.post('/payments', async (context) => {
      const [status, id] = await pay(await context.req.json());
      return context.json({ id }, status as 201, { location: `/payments/${id}` });
    });
    app.get('/payments', (context) => context.json([]));
    return async (path, init) => app.request(path, init);
  },
};

describe.each(Object.entries(frameworks))('idempotency with %s', (_name, serve) => {
  async function served(
    options: Partial<IdempotencyOptions>,
    pay: Pay,
  ): Promise<(key?: string, amount?: number) => Promise<Response>> {
    const ask = await serve(memory(), options, pay);
    return (key, amount = 5) => {
      const headers = { 'content-type': 'application/json', ...(key === undefined ? {} : { 'idempotency-key': key }) };
      return ask('/payments', { method: 'POST', headers, body: JSON.stringify({ amount }) });
    };
  }

  test('a key is the same with parameters, and when its header is sent twice', async () => {
    let paid = 0;
    const ask = await served({}, async () => [201, ++paid]);
    for (const key of ['"k"', '"k", "k"', 'k,"k"', '"k";attempt=3', '"k", "k";attempt=2'])
      await (await ask(key)).text();
    expect(paid).toBe(1);
  });

  test('a retry gets the first response, and is not executed again', async () => {
    let paid = 0;
    const ask = await served({}, async () => [201, ++paid]);
    const [first, second, other] = [await ask('a'), await ask('"a"'), await ask('b')];
    const shown = async (response: Response) => [
      response.status,
      response.headers.get('location'),
      response.headers.get('content-type')?.split(';')[0],
      await response.json(),
    ];
    expect(await shown(first)).toEqual([201, '/payments/1', 'application/json', { id: 1 }]);
    expect(await shown(second)).toEqual([201, '/payments/1', 'application/json', { id: 1 }]);
    expect([first, second].map(({ headers }) => headers.get('idempotent-replayed'))).toEqual([null, 'true']);
    expect([await other.json(), paid]).toEqual([{ id: 2 }, 2]);
  });

  test('responds 409 while the first request is in progress, and 422 to a different body', async () => {
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
    const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
    const ask = await served({}, async () => {
      begin();
      await finished;
      return [201, 1];
    });
    const first = ask('a');
    await begun;
    const meanwhile = await ask('a');
    expect([meanwhile.status, meanwhile.headers.get('retry-after')]).toEqual([409, '1']);
    finish();
    expect((await first).status).toBe(201);
    const other = await ask('a', 6);
    expect([other.status, await other.json()]).toMatchObject([422, { detail: 'Use a new key for each request.' }]);
  });

  test('responds 400 if a required key is missing, and otherwise ignores GET and requests without a key', async () => {
    const ask = await serve(memory(), { required: true }, async () => [201, 1]);
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"amount":5}' };
    expect((await ask('/payments', post)).status).toBe(400);
    expect((await ask('/payments', { method: 'GET', headers: {} })).status).toBe(200);
    let paid = 0;
    const free = await served({}, async () => [201, ++paid]);
    expect([(await free()).status, (await free()).status, paid]).toEqual([201, 201, 2]);
  });

  test('a 503 allows the request to be executed again, but a 500 does not', async () => {
    let asked = 0;
    const ask = await served({}, async () => [asked++ === 0 ? 503 : 500, asked]);
    expect([(await ask('a')).status, (await ask('a')).status, (await ask('a')).status, asked]).toEqual([
      503, 500, 500, 2,
    ]);
  });

  test.each([
    ['of an HTTP client', { isAxiosError: true, response: { status: 429 } }, 1],
    ['of the handler itself', {}, 2],
  ])('a thrown 429 %s runs the handler this often for two requests: %#', async (_, fields, expected) => {
    let runs = 0;
    const getResponse = () => new Response(null, { status: 429 });
    const ask = await served({}, async () => {
      runs += 1;
      throw Object.assign(new Error('too many requests'), { status: 429, getResponse }, fields);
    });
    const statuses = [(await ask('a')).status, (await ask('a')).status];
    expect([statuses, runs]).toEqual([[429, expected === 1 ? 500 : 429], expected]);
  });

  test('the sender may be resolved asynchronously, and a missing sender is an error', async () => {
    let paid = 0;
    const senders = ['ann', 'bob', undefined, 'ann'];
    const ask = await served({ sender: async () => senders.shift()! }, async () => [201, ++paid]);
    const answers = [await ask('a'), await ask('a'), await ask('a'), await ask('a')];
    expect(answers.map(({ status }) => status)).toEqual([201, 201, 500, 201]);
    expect([await answers[3]!.json(), paid]).toEqual([{ id: 1 }, 2]);
  });

  test('a sender that is an object, whose fields may change, is refused', async () => {
    const pay = vi.fn<Pay>();
    await (await served({ sender: () => ({ id: 1 }) as never }, pay))('a');
    expect(pay).not.toHaveBeenCalled();
  });

  test('responds 503 without running the handler when the engine is unavailable', async () => {
    const shared = memory();
    const { get } = shared.backend.records;
    shared.backend.records.get = () => Promise.reject(new EngineError('unavailable', 'away'));
    let paid = 0;
    const ask = await serve(shared, {}, async () => [201, ++paid]);
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'a' };
    const post = { method: 'POST', headers, body: '{"amount":5}' };
    const away = await ask('/payments', post);
    expect([away.status, away.headers.get('retry-after'), paid]).toEqual([503, '1', 0]);
    shared.backend.records.get = get;
    expect((await ask('/payments', post)).status).toBe(201);
  });

  test('a request is not executed again because its response was too large to store', async () => {
    const shared = memory();
    const { records } = shared.backend;
    const { put } = records;
    records.put = async (...parameters) => {
      if (Buffer.from(parameters[1]!).includes(':201,'))
        throw new EngineError('refused', 'request is too large', { reason: 'too-large' });
      return put.apply(records, parameters);
    };
    let paid = 0;
    const ask = await serve(shared, {}, async () => [201, ++paid]);
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'a' };
    const post = { method: 'POST', headers, body: '{"amount":5}' };
    const answers = [await ask('/payments', post), await ask('/payments', post)];
    expect([answers.map(({ status }) => status), paid]).toEqual([[201, 500], 1]);
  });

  test("responds 500 after the first request's process has vanished, and replays its response if that still arrives", async () => {
    const engine = memory().backend;
    const link = new PortLink();
    const env = createNodeEnv({ log: { level: 'silent' } });
    open.push(async () => env[Symbol.dispose]());
    let paid = 0;
    let answer = (): void => {};
    const pay: Pay = async () => {
      paid += 1;
      link.set('cut');
      await new Promise<void>((resolve) => (answer = resolve));
      return [201, paid];
    };
    const vanishing = await serve(new Coordinator(link.before(engine), env), { ttlMs: 500 }, pay);
    const other = await serve(new Coordinator(engine, env), {}, pay);
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'a' };
    const post = { method: 'POST', headers, body: '{"amount":5}' };
    const becomes = (status: number): Promise<void> =>
      vi.waitFor(async () => expect((await other('/payments', post)).status).toBe(status), 20_000);
    const first = vanishing('/payments', post);
    await vi.waitFor(() => expect(paid).toBe(1), 20_000);
    await becomes(500);
    answer();
    expect((await first).status).toBe(201);
    link.set('pass');
    await becomes(201);
    expect(paid).toBe(1);
  });

  test('accepts a key of 255 characters, whatever their size in bytes', async () => {
    let paid = 0;
    const ask = await served({}, async () => [201, ++paid]);
    const [key, other] = ['ä'.repeat(255), `${'ä'.repeat(254)}b`];
    const ids = [await ask(key), await ask(other), await ask(key)].map((response) => response.json());
    expect(await Promise.all(ids)).toEqual([{ id: 1 }, { id: 2 }, { id: 1 }]);
  });

  test('equal keys of different senders are independent', async () => {
    let paid = 0;
    const senders = ['ann', 'bob', 'ann'];
    const ask = await served({ sender: () => senders.shift()! }, async () => [201, ++paid]);
    const ids = [await ask('a'), await ask('a'), await ask('a')].map((response) => response.json());
    expect(await Promise.all(ids)).toEqual([{ id: 1 }, { id: 2 }, { id: 1 }]);
  });
});

test('Express without an earlier body parser gets an error, because a different body could not be detected', async () => {
  const app = express();
  app.use(idempotency(memory(), { sender: () => '' }));
  app.use(
    ((error, _request, response, _next) =>
      void response.status(500).send(error.message)) as express.ErrorRequestHandler,
  );
  const server = app.listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  open.push(() => new Promise((resolve) => server.close(resolve)));
  const { port } = server.address() as AddressInfo;
  const headers = { 'idempotency-key': 'a', connection: 'close' };
  const answer = await fetch(`http://127.0.0.1:${port}/`, { method: 'POST', headers, body: 'x' });
  expect(await answer.text()).toContain('add express.json() or another body parser before it');
  const upload = await fetch(`http://127.0.0.1:${port}/`, { method: 'PUT', headers, body: 'x' });
  expect(upload.status).toBe(404);
});

test.each([
  ['trailer', 'x-sum'],
  ['transfer-encoding', 'chunked'],
])('a response with %s gets no additional Content-Length', async (name, value) => {
  const answering = idempotency(memory(), { sender: () => '' });
  const server = createServer(
    (request, response) => void answering(request, response, () => response.setHeader(name, value).end('paid')),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  open.push(() => new Promise((resolve) => server.close(resolve)));
  const { port } = server.address() as AddressInfo;
  const init = { method: 'POST', headers: { 'idempotency-key': 'a', connection: 'close' } };
  const ask = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/`, init)).text();
  expect([await ask(), await ask()]).toEqual(['paid', 'paid']);
});

test('keepMs is rejected at setup if the engine cannot expire records', () => {
  const shared = memory();
  Object.assign(shared.backend.records, { expire: undefined });
  expect(() => idempotency(shared, { sender: () => '', keepMs: 1000 })).toThrow('remove keepMs');
});

test("headers passed to Node.js's writeHead are stored with the response", async () => {
  const answering = idempotency(memory(), { sender: () => '' });
  const server = createServer(
    (request, response) =>
      void answering(request, response, () => response.writeHead(201, { location: '/payments/1' }).end('paid')),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  open.push(() => new Promise((resolve) => server.close(resolve)));
  const { port } = server.address() as AddressInfo;
  const ask = (): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/`, { method: 'POST', headers: { 'idempotency-key': 'a', connection: 'close' } });
  const answers = [await ask(), await ask()];
  expect(answers.map(({ headers }) => [headers.get('location'), headers.get('idempotent-replayed')])).toEqual([
    ['/payments/1', null],
    ['/payments/1', 'true'],
  ]);
});

const POST = { method: 'POST', headers: { 'idempotency-key': 'a' } } as const;

test('changes that other middleware makes to an outgoing response are not stored, and are applied again', async () => {
  const answering = idempotency(memory(), { sender: () => '' });
  const server = createServer((request, response) => {
    const { write, writeHead } = response;
    if (request.headers['accept'] === 'loud') {
      response.writeHead = ((status: number) =>
        writeHead.call(response.setHeader('content-encoding', 'loud'), status)) as typeof writeHead;
      response.write = ((chunk: string) => write.call(response, chunk.toUpperCase(), 'utf8')) as typeof write;
    }
    void answering(request, response, () => {
      response.write('pa');
      response.write('id');
      response.end();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  open.push(() => new Promise((resolve) => server.close(resolve)));
  const { port } = server.address() as AddressInfo;
  const ask = async (accept: string): Promise<unknown> => {
    const headers = { ...POST.headers, connection: 'close', accept };
    const answer = await fetch(`http://127.0.0.1:${port}/`, { method: 'POST', headers });
    return [await answer.text(), answer.headers.get('content-encoding')];
  };
  expect([await ask('loud'), await ask('plain')]).toEqual([
    ['PAID', 'loud'],
    ['paid', null],
  ]);
});

describe('Fastify', () => {
  const served = async (add: (app: FastifyInstance) => void): Promise<FastifyInstance> => {
    const app = fastify();
    await app.register(idempotency(memory(), { sender: () => '' }));
    add(app);
    open.push(() => app.close());
    return app;
  };

  test.each<[string, number, string, RouteHandlerMethod]>([
    ['that the handler writes itself', 200, 'paid', (_request, reply) => void reply.hijack().raw.end('paid')],
    ['of another page', 404, 'nothing is here', (_request, reply) => void reply.callNotFound()],
    ['as a Response', 201, 'paid', async () => new Response('paid', { status: 201 })],
    ['as a stream', 200, 'paid', async () => Readable.from(['pa', 'id'])],
  ])('stores a response %s', async (_what, status, body, handler) => {
    let count = 0;
    const app = await served((routes) => {
      routes.setNotFoundHandler((_request, reply) => reply.code(404).send('nothing is here'));
      routes.post('/', function (request, reply) {
        count += 1;
        return handler.call(this, request, reply);
      });
    });
    for (const replayed of [undefined, 'true']) {
      const answer = await app.inject({ ...POST, url: '/' });
      expect([answer.statusCode, answer.body, answer.headers['idempotent-replayed']]).toEqual([status, body, replayed]);
    }
    expect(count).toBe(1);
  });

  test.each([
    ['before a Response started', true],
    ['in the middle of a Response', false],
  ])('does not store a partial response as complete if the client disconnected %s', async (_when, isEarly) => {
    const client = new AbortController();
    const { promise: cancelled, resolve: cancel } = Promise.withResolvers<void>();
    const app = await served((routes) =>
      routes.post('/', async (_request, reply) => {
        if (isEarly) await Promise.all([once(reply.raw, 'close'), client.abort()]);
        const start = (stream: ReadableStreamDefaultController) => isEarly || stream.enqueue(Buffer.from('pa'));
        return new Response(new ReadableStream({ start, cancel }), { status: 201 });
      }),
    );
    const url = await app.listen({ port: 0, host: '127.0.0.1' });
    await fetch(url, { ...POST, signal: client.signal }).catch(() => {});
    client.abort();
    await cancelled;
    await new Promise(setImmediate);
    const again = await app.inject({ ...POST, url: '/' });
    expect([again.statusCode, again.body]).toEqual([500, expect.stringContaining('The first request was interrupted')]);
    app.server.closeAllConnections();
  });
});

test('Fastify recognises a form whose parts have circular references', async () => {
  const app = fastify();
  // Imitate `@fastify/multipart` with `attachFieldsToBody`.
  app.addContentTypeParser('multipart/form-data', { parseAs: 'string' }, async (_request: unknown, value: string) => {
    const fields: Record<string, object> = {};
    fields['name'] = { type: 'field', value, fields };
    fields['files'] = [{ type: 'file', filename: 'a.txt', fields }];
    return fields;
  });
  await app.register(idempotency(memory(), { sender: () => '' }));
  app.post('/', async () => 'stored');
  open.push(() => app.close());
  const headers = { ...POST.headers, 'content-type': 'multipart/form-data' };
  const statuses: number[] = [];
  for (const body of ['ann', 'ann', 'bob'])
    statuses.push((await app.inject({ method: 'POST', url: '/', headers, body })).statusCode);
  expect(statuses).toEqual([200, 200, 422]);
});

describe('Hono', () => {
  const served = (handler: Handler): Hono => {
    const app = new Hono();
    const shared = memory();
    // Registered twice: for all routes, and again for one of them.
    app.use(idempotency(shared, { sender: () => '' }));
    app.use('/', idempotency(shared, { sender: () => '', required: true }));
    app.onError((error, context) => {
      if (error instanceof RangeError) throw error;
      return context.text(error.message, 500);
    });
    app.post('/', handler);
    return app;
  };

  test('leaves the body readable for handlers that use the raw request', async () => {
    const app = served(async (context) => context.text(await context.req.raw.text()));
    for (const _ of [1, 2]) expect(await (await app.request('/', { ...POST, body: 'hello' })).text()).toBe('hello');
  });

  test('recognises a form although its boundary changes with each request', async () => {
    const app = served(async (context) => context.json(await context.req.parseBody()));
    const statuses: number[] = [];
    for (const name of ['ann', 'ann', 'bob']) {
      const body = new FormData();
      body.append('name', name);
      statuses.push((await app.request('/', { ...POST, body })).status);
    }
    expect(statuses).toEqual([200, 200, 422]);
  });

  test.each<[string, Handler]>([
    [
      'fails midway',
      () => new Response(new ReadableStream({ start: (stream) => stream.error(new Error('no paper')) })),
    ],
    ['is missing', (() => {}) as never],
    ['is replaced by an error that the error handler throws again', () => Promise.reject(new RangeError('no paper'))],
  ])('does not execute a request again whose response %s', async (_what, handler) => {
    let count = 0;
    const app = served((context, next) => {
      count += 1;
      return handler(context, next);
    });
    await Promise.resolve(app.request('/', POST))
      .then((answer) => answer.text())
      .catch(() => {});
    const again = await app.request('/', POST);
    expect([again.status, await again.json(), count]).toMatchObject([
      500,
      { title: 'The first request was interrupted' },
      1,
    ]);
  });
});
