import { once } from 'node:events';
import { request, type ServerResponse } from 'node:http';
import { connect } from 'node:http2';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import express from 'express';
import Fastify, { type FastifyRequest } from 'fastify';
import { Hono } from 'hono';
import { streamText } from 'hono/streaming';
import { expect, onTestFinished, test } from 'vitest';

/** The copy of `on-finished` that Express uses. */
const onFinished = createRequire(createRequire(import.meta.url).resolve('express'))('on-finished');

type Handler = (raw: ServerResponse, request: FastifyRequest, closed: Promise<unknown>) => Promise<unknown>;
type Options = { readonly http2?: true; readonly handlerTimeout?: number; readonly http?: object };

/** Serves a handler. `ask` sends a request, returns its status and disconnects. `result` is the handler's result. */
async function served(options: Options, handle: Handler) {
  const shared = memory();
  const app = Fastify(options as object);
  let closed: Promise<unknown>;
  app.addHook('onRequest', async (_request, { raw }) => {
    // Imitate a request logger.
    if (!options.http2) onFinished(raw, () => {});
    closed ??= once(raw, 'close').then(() => sleep(1));
  });
  await app.register(idempotency(shared, { sender: () => '' }));
  const result = new Promise((resolve) => {
    app.post('/', (asked, reply) => resolve(handle(reply.hijack().raw, asked, closed)));
  });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  const session = options.http2 && connect(url);
  onTestFinished(async () => {
    session?.destroy();
    await Promise.all([app.close(), shared.close()]);
  });
  const headers = { 'idempotency-key': 'k' };
  const ask = async ({ disconnects = true } = {}): Promise<number> => {
    const sent = session?.request({ ':method': 'POST', ...headers }) ?? request(url, { method: 'POST', headers });
    const [head] = await once(sent.end(), 'response');
    if (disconnects) sent.destroy();
    else
      await new Promise((resolve) =>
        head
          .on('error', () => {})
          .on('close', resolve)
          .resume(),
      );
    const status = head.statusCode ?? head[':status'];
    return status === 409 ? ask() : status;
  };
  return { ask, result };
}

test.each<[string, Options, (request: FastifyRequest, raw: ServerResponse) => unknown, number]>([
  ['nothing', {}, () => {}, 200],
  ['aborted, once', {}, ({ raw }) => raw.once('aborted', () => {}), 500],
  ['an error', {}, ({ raw }) => raw.on('error', () => {}), 500],
  ['the timeout signal', { handlerTimeout: 60_000 }, ({ signal }) => signal, 500],
  ['on-finished', {}, (_request, raw) => onFinished(raw, () => {}), 500],
  ['a callback', {}, (_request, raw) => raw.write(' ', () => {}), 500],
  ['nothing, over HTTP/2', { http2: true }, () => {}, 200],
  ['close, once, over HTTP/2', { http2: true }, ({ raw }) => raw.once('close', () => {}), 500],
  ['the signal, over HTTP/2', { http2: true }, ({ signal }) => signal, 500],
])(
  'a streamed response whose client disconnects, with a handler that listens for %s',
  async (_, options, listen, status) => {
    const { ask, result } = await served(options, async (raw, asked, closed) => {
      listen(asked, raw);
      raw.write('[1');
      await closed;
      if (!options.http2) raw.flushHeaders();
      raw.end(']');
    });
    await Promise.all([ask(), result]);
    expect(await ask()).toBe(status);
  },
);

test('a write to an abandoned response calls its callback', async () => {
  const { ask, result } = await served({}, async (raw, _asked, closed) => {
    raw.write('begun');
    await closed;
    return new Promise((resolve) => raw.destroy().write('more', resolve));
  });
  await ask();
  expect(await result).toMatchObject({ code: 'ERR_STREAM_DESTROYED' });
});

test('ending an abandoned HTTP/2 response calls its callback', async () => {
  const { ask, result } = await served({ http2: true }, async (raw, _asked, closed) => {
    raw.write('begun');
    await closed;
    raw.write('more');
    return new Promise((resolve) => raw.end(() => resolve('ended')));
  });
  await ask();
  expect(await result).toBe('ended');
});

test('write and end call their callbacks after the response has ended', async () => {
  const { ask, result } = await served({}, (raw) => {
    raw.end('all');
    const ended = new Promise((resolve) => raw.end(() => resolve('ended')));
    return Promise.all([new Promise((resolve) => raw.write('more', resolve)), ended]);
  });
  await ask();
  expect(await result).toMatchObject([{ code: 'ERR_STREAM_WRITE_AFTER_END' }, 'ended']);
});

test('a 204 response is replayed by a server that rejects body writes for it', async () => {
  const { ask } = await served({ http: { rejectNonStandardBodyWrites: true } }, async (raw) =>
    raw.writeHead(204).end(),
  );
  expect([await ask(), await ask()]).toEqual([204, 204]);
});

test('a streamed response that ends between the loss of its socket and the close event counts as interrupted', async () => {
  const { ask } = await served({}, async (raw, { socket }) => {
    raw.write('[1');
    await sleep(1);
    socket.destroy();
    raw.end(']');
  });
  // The client stays connected, so that the close event cannot come before the handler destroys the socket.
  await ask({ disconnects: false });
  expect(await ask()).toBe(500);
});

test('end calls its callback if the connection breaks while the response is held back', async () => {
  const { ask, result } = await served({}, (raw, { socket }) => {
    const ended = new Promise((resolve) => raw.end('all', () => resolve('ended')));
    socket.destroy(new Error('reset'));
    return ended;
  });
  await expect(ask()).rejects.toThrow();
  expect([await result, await ask()]).toEqual(['ended', 200]);
});

test('a streamed response of known length is consumed to its end after an HTTP/2 client disconnects', async () => {
  const { ask } = await served({ http2: true }, async (raw) => {
    raw.writeHead(200, { 'content-length': 4_000_000 });
    for (let i = 0; i < 4; i++) if (!raw.write(Buffer.alloc(1_000_000))) await once(raw, 'drain');
    raw.end();
  });
  expect([await ask(), await ask()]).toEqual([200, 200]);
});

const POST = { method: 'POST', headers: { 'idempotency-key': 'k' } };

test.each([
  [4, 200],
  [3, 500],
])('with answerMaxBytes %i, four bytes are sent, and a retry gets %i', async (answerMaxBytes, status) => {
  await using shared = memory();
  const app = new Hono()
    .use(idempotency(shared, { sender: () => '', answerMaxBytes }))
    .post('/', (context) => context.text('four'));
  expect(await (await app.request('/', POST)).text()).toBe('four');
  expect((await app.request('/', POST)).status).toBe(status);
});

test('a Hono stream that has accessed the Node.js response may have stopped early', async () => {
  await using shared = memory();
  const client = new AbortController();
  const app = new Hono().use(idempotency(shared, { sender: () => '' })).post('/', (context) =>
    streamText(context, async (stream) => {
      await stream.write('[1');
      client.abort();
      await sleep(5);
      await stream.write(Object(context.env).outgoing.destroyed ? ']' : ',2]');
    }),
  );
  await (await app.request('/', { ...POST, signal: client.signal }, { outgoing: { destroyed: true } })).text();
  expect((await app.request('/', POST)).status).toBe(500);
});

test.each<Options>([{}, { http2: true }])(
  'a response that exceeds its Content-Length after its client disconnected is not replayed: %j',
  async (options) => {
    const { ask } = await served(options, async (raw, _asked, closed) => {
      raw.writeHead(200, { 'content-length': 9 }).write('id');
      await closed;
      raw.write(',name');
      raw.end('it has failed');
    });
    expect([await ask(), await ask()]).toEqual([200, 500]);
  },
);

test.each([
  [false, 2],
  [true, 1],
])(
  'with keepsAll %s, a 429 from another service after the charge results in %i charges',
  async (keepsAll, expected) => {
    await using shared = memory();
    let charges = 0;
    const app = express()
      .use(idempotency(shared, { sender: () => '', keepsAll }))
      .post('/', () => {
        charges += 1;
        throw Object.assign(new Error('too much mail'), { status: 429, headers: { 'retry-after': '5' } });
      });
    await using server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const ask = async (): Promise<number> =>
      (await fetch(`http://127.0.0.1:${Object(server.address()).port}`, POST)).status;
    expect([await ask(), await ask(), charges]).toEqual([429, 429, expected]);
    server.closeAllConnections();
  },
);

test.each([
  [200, { 'content-encoding': 'gzip' }],
  [503, {}],
])(
  'a Hono response %i with %j that is shorter than its Content-Length counts as interrupted',
  async (status, coding) => {
    await using shared = memory();
    const headers = { ...coding, 'content-length': '900' };
    const app = new Hono().use(idempotency(shared, { sender: () => '', keepsAll: true }));
    app.post('/', () => new Response(gzipSync('rows'), { status, headers }));
    await app.request('/', POST);
    expect((await app.request('/', POST)).status).toBe(500);
  },
);

test('Fastify uses a sender option that the options object inherits', async () => {
  await using shared = memory();
  class Settings {
    readonly #header = 'user';
    sender({ headers }: FastifyRequest): string {
      return String(headers[this.#header]);
    }
  }
  await using app = Fastify();
  await app.register(idempotency(shared, new Settings()));
  app.post('/', ({ headers }) => headers['user']);
  for (const user of ['ann', 'bob'])
    expect((await app.inject({ method: 'POST', url: '/', headers: { ...POST.headers, user } })).body).toBe(user);
});
