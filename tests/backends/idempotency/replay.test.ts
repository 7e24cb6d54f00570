/** The parts of a retry that are not replayed: headers set by earlier middleware, and a body that is still unread. */
import { once } from 'node:events';
import { request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import express from 'express';
import fastify, { type FastifyReply } from 'fastify';
import { Hono } from 'hono';
import * as undici from 'undici';
import { describe, expect, onTestFinished, test } from 'vitest';

type Ask = () => Promise<Response>;
const POST = { method: 'POST', headers: { 'idempotency-key': 'a', connection: 'close' } };

/** Each app has middleware that numbers the requests, and a handler that adds a cookie and replaces a header. */
const frameworks: Record<string, (next: () => string) => Promise<Ask>> = {
  async Express(next) {
    const app = express();
    app.use((_request, response, go) => {
      const number = next();
      response.set({ 'x-request-id': number, 'cache-control': 'no-store' }).append('set-cookie', `csrf=${number}`);
      go();
    });
    app.use(idempotency(memory(), { sender: () => '' }));
    app.post('/', (_request, response) => {
      response.append('set-cookie', 'cart=7').set('cache-control', 'private').end();
    });
    const server = app.listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    onTestFinished(() => void server.close());
    return () => fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, POST);
  },
  async Fastify(next) {
    const app = fastify();
    app.addHook('onRequest', async (_request, reply) => {
      const number = next();
      reply.headers({ 'x-request-id': number, 'cache-control': 'no-store', 'set-cookie': `csrf=${number}` });
    });
    await app.register(idempotency(memory(), { sender: () => '' }));
    app.post('/', (_request, reply) => reply.headers({ 'set-cookie': 'cart=7', 'cache-control': 'private' }).send());
    const url = await app.listen({ port: 0, host: '127.0.0.1' });
    onTestFinished(() => app.close());
    return () => fetch(url, POST);
  },
  async Hono(next) {
    const app = new Hono();
    app.use((context, go) => {
      const number = next();
      context.header('set-cookie', `csrf=${number}`);
      // Hono's own CORS middleware sets headers this way.
      context.res.headers.set('x-request-id', number);
      context.header('cache-control', 'no-store');
      return go();
    });
    app.use(idempotency(memory(), { sender: () => '' }));
    app.post('/', (context) => {
      context.header('set-cookie', 'cart=7', { append: true });
      context.header('cache-control', 'private');
      return context.body(null);
    });
    return async () => app.request('/', POST);
  },
};

test.each(Object.entries(frameworks))(
  'with %s, a replay has fresh headers from earlier middleware and the stored headers from the handler',
  async (_name, serve) => {
    let count = 0;
    const ask = await serve(() => String(++count));
    await ask();
    const { headers } = await ask();
    expect(['idempotent-replayed', 'x-request-id', 'cache-control'].map((name) => headers.get(name))).toEqual([
      'true',
      '2',
      'private',
    ]);
    expect(headers.getSetCookie()).toEqual(['csrf=2', 'cart=7']);
  },
);

describe.each(['left to the handler', 'handed on'])('a body that is %s as a stream in Fastify', (how) => {
  async function served(read: (stream: Readable) => Promise<unknown> = buffer) {
    const app = fastify();
    app.addContentTypeParser('*', (_request, stream, done) => done(null, how === 'handed on' ? stream : undefined));
    await app.register(idempotency(memory(), { sender: () => '' }));
    app.post('/', async ({ raw }) => String(await read(raw)));
    onTestFinished(() => app.close());
    return async (chunks: readonly string[], type: string = 'text/csv') => {
      const payload = Readable.from(chunks.map((chunk) => Buffer.from(chunk)));
      const headers = { ...POST.headers, 'content-type': type };
      const { statusCode, body } = await app.inject({ method: 'POST', url: '/', payload, headers });
      return statusCode === 200 ? body : statusCode;
    };
  }

  test('is compared regardless of how it is split into chunks', async () => {
    const ask = await served();
    expect(await ask(['ab', 'c'])).toBe('abc');
    expect([await ask(['a', 'bc']), await ask(['abd']), await ask(['ab']), await ask(['abcd'])]).toEqual([
      'abc',
      422,
      422,
      422,
    ]);
  });

  test('matches the same form with another boundary', async () => {
    const ask = await served(async (stream) => (await buffer(stream)).length);
    expect(await ask(['--one\r\ntea\r\n--o', 'ne--'], 'multipart/form-data; boundary=one')).toBe('19');
    expect(await ask(['--oth', 'er\r\ntea\r\n--other--'], 'multipart/form-data; boundary="other"')).toBe('19');
    expect(await ask(['--one\r\nrum\r\n--one--'], 'multipart/form-data; boundary=one')).toBe(422);
  });

  test('is not compared if it was never read', async () => {
    const ask = await served(async () => 'unread');
    expect([await ask(['a']), await ask(['b'])]).toEqual(['unread', 'unread']);
  });
});

class Money {
  readonly #cents: string;
  constructor(cents: string) {
    this.#cents = cents;
  }
  get cents(): string {
    return this.#cents;
  }
}

test.each<[string, (amount: string) => unknown]>([
  ['JSON with a member `fields`', (amount) => ({ amount, note: null, form: { fields: ['name'] } })],
  ['URLSearchParams', (amount) => new URLSearchParams({ amount })],
  ['a Map', (amount) => ({ order: new Map([['amount', amount]]) })],
  ['a File', (amount) => ({ file: new File([amount], 'a.txt') })],
  ['a class with private fields', (amount) => ({ amount: new Money(amount) })],
  ['a bigint', (amount) => ({ amount: BigInt(amount) })],
  [
    'a form with a file, as @fastify/multipart attaches it',
    (amount) => {
      const fields: Record<string, object> = {};
      fields['file'] = { type: 'file', filename: 'a.txt', _buf: Buffer.from(amount), fields };
      return fields;
    },
  ],
])('a body that is parsed to %s is compared', async (_what, parse) => {
  const app = fastify();
  app.addContentTypeParser('*', { parseAs: 'string' }, async (_request: unknown, text: string) => parse(text));
  await app.register(idempotency(memory(), { sender: () => '' }));
  app.post('/', async () => 'paid');
  onTestFinished(() => app.close());
  const headers = { ...POST.headers, 'content-type': 'a/b' };
  const ask = async (body: string) => (await app.inject({ method: 'POST', url: '/', body, headers })).statusCode;
  expect([await ask('20'), await ask('20'), await ask('99')]).toEqual([200, 200, 422]);
});

test.each<[string, (bytes: Buffer) => object]>([
  ['one file', (buffer) => ({ file: { originalname: 'a', size: 2, buffer } })],
  ['a list', (buffer) => ({ files: [{ originalname: 'a', size: 2, buffer }] })],
  ['its field', (bytes) => ({ files: { [String(bytes)]: [{ originalname: 'a', size: 2 }] } })],
  ['its name, by formidable', (bytes) => ({ files: { f: [{ originalFilename: String(bytes), size: 2 }] } })],
  ['a file alone', (data) => ({ body: undefined, files: { scan: { name: 'a', size: 2, data } } })],
  ['fields beside the body', (bytes) => ({ files: {}, fields: { amount: String(bytes) } })],
  ['files by field', (data) => ({ files: { size: { name: 'a', size: 2, data } } })],
])('in Express, the parts that middleware has extracted from a form are compared: %s', async (_what, filesOf) => {
  const app = express();
  app.use(async (request, _response, go) => {
    Object.assign(request, { body: {} }, filesOf(await buffer(request)));
    go();
  });
  app.use(idempotency(memory(), { sender: () => '' }));
  app.post('/', (_request, response) => void response.end());
  const server = app.listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ask = async (body: string) => (await fetch(url, { ...POST, body })).status;
  expect([await ask('20'), await ask('20'), await ask('99')]).toEqual([200, 200, 422]);
});

test('in Hono, a form that earlier middleware has read is compared', async () => {
  const app = new Hono();
  app.use((context, go) => context.req.formData().then(go), idempotency(memory(), { sender: () => '' }));
  app.post('/', (context) => context.text('paid'));
  const ask = async (text: string) => {
    const body = new FormData();
    body.append('file', new Blob([text]), 'a.txt');
    return (await app.request('/', { ...POST, body })).status;
  };
  expect([await ask('20'), await ask('20'), await ask('99')]).toEqual([200, 200, 422]);
});

test.each(['buffer', 'string'] as const)('a form that is read as a %s matches with another boundary', async (as) => {
  const raw = express().use(
    express[as === 'buffer' ? 'raw' : 'text']({ type: 'multipart/*' }),
    idempotency(memory(), { sender: () => '' }),
  );
  await using server = raw.post('/', (_request, response) => void response.end()).listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  await using app = fastify();
  app.addContentTypeParser('multipart/form-data', { parseAs: as }, (_request, body, done) => done(null, body));
  await app.register(idempotency(memory(), { sender: () => '' }));
  await app.post('/', async () => '').listen({ port: 0, host: '127.0.0.1' });
  for (const { port } of [server.address(), app.server.address()] as AddressInfo[]) {
    const post = async (amount: string): Promise<number> => {
      const body = new FormData();
      body.set('amount', amount);
      return (await fetch(`http://127.0.0.1:${port}`, { ...POST, body })).status;
    };
    expect([await post('20'), await post('20'), await post('21')]).toEqual([200, 200, 422]);
  }
});

test('a form value may contain the boundary', async () => {
  const app = new Hono().use(idempotency(memory(), { sender: () => '' })).post('/', (context) => context.text('paid'));
  const headers = { ...POST.headers, 'content-type': 'multipart/form-data; boundary=0' };
  const post = async (amount: number): Promise<number> =>
    (await app.request('/', { ...POST, headers, body: `--0\r\n\r\n${amount}\r\n--0--\r\n` })).status;
  expect([await post(10), await post(1000)]).toEqual([200, 422]);
});

const CREATED = { status: 201, headers: { location: '/7' } };

test.each<[string, (reply: FastifyReply) => unknown]>([
  ['Response', () => new Response('paid', CREATED)],
  ['Response of undici', () => new undici.Response('paid', CREATED)],
  [
    'stream',
    (reply) => reply.code(201).headers({ location: '/7', 'content-length': 4 }).send(new Response('paid').body),
  ],
])(
  'in Fastify, a complete %s that is returned after its client has disconnected is stored',
  async (_kind, answerOf) => {
    await using app = fastify();
    const leaving = new AbortController();
    await app.register(idempotency(memory(), { sender: () => '' }));
    app.post('/', async (_request, reply) => {
      await new Promise((resolve) => [reply.raw.once('close', resolve), leaving.abort()]);
      return answerOf(reply);
    });
    const url = await app.listen({ port: 0, host: '127.0.0.1' });
    await expect(fetch(url, { ...POST, signal: leaving.signal })).rejects.toThrow();
    const again = (): Promise<unknown> =>
      fetch(url, POST).then(async (answer) => [answer.status, answer.headers.get('location'), await answer.text()]);
    await expect.poll(again, { timeout: 20_000 }).toEqual([201, '/7', 'paid']);
  },
);

test.each(['throws', 'destroys'])(
  'in Express, a response that is being stored is delivered even if its handler then %s',
  async (how) => {
    const shared = memory();
    const { records } = shared.backend;
    const put = records.put.bind(records);
    records.put = (...given) => new Promise((resolve) => setTimeout(resolve, 50)).then(() => put(...given));
    const app = express()
      .set('env', 'test')
      .use(idempotency(shared, { sender: () => '' }));
    app.post('/', (_request, response) => {
      response.write('paid 10');
      response.end('00');
      if (how === 'throws') throw new Error('no mail');
      response.destroy();
    });
    await using server = app.listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    const answer = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, POST);
    expect(await answer.text()).toBe('paid 1000');
  },
);

test('the response that Fastify substitutes for an aborted stream is not replayed', async () => {
  const app = fastify();
  onTestFinished(() => app.close());
  await app.register(idempotency(memory(), { sender: () => '' }));
  app.post('/', async (_request, reply) => {
    first.destroy();
    await once(reply.raw, 'close');
    reply.code(402);
    return new Readable({ read() {} });
  });
  const url = await app.listen({ port: 0, host: '127.0.0.1' });
  const post = { ...POST, headers: { ...POST.headers, 'content-type': 'application/json' }, body: '{}' };
  const first = request(url, post).end(post.body);
  await once(first, 'error');
  await expect.poll(async () => (await fetch(url, post)).status, { timeout: 30_000 }).toBe(500);
});

test('in Hono, a response that had to be buffered loses its chunked Transfer-Encoding', async () => {
  const app = new Hono().use(idempotency(memory(), { sender: () => '' })).post('/', () => {
    const answer = new Response('paid', { headers: { 'transfer-encoding': 'chunked' } });
    return Object.assign(answer, { clone: () => answer });
  });
  const answer = await app.request('/', POST);
  expect([answer.headers.get('transfer-encoding'), await answer.text()]).toEqual([null, 'paid']);
});

test.each([{}, { 'idempotency-key': { type: 'integer' } }])(
  'in Fastify, the key survives the header schema %j',
  async (properties) => {
    await using app = fastify();
    let paid = 0;
    await app.register(idempotency(memory(), { sender: () => '' }));
    app.post(
      '/',
      { schema: { headers: { type: 'object', properties, additionalProperties: false } } },
      async () => ++paid,
    );
    const pay = async () => (await app.inject({ method: 'POST', url: '/', headers: { 'idempotency-key': '7' } })).body;
    expect([await pay(), await pay()]).toEqual(['1', '1']);
  },
);

test.each([
  ['10', 500],
  ['4', 200],
])('in Hono, four bytes with a Content-Length of %s are replayed as %i', async (length, status) => {
  const leaving = new AbortController();
  const app = new Hono().use(idempotency(memory(), { sender: () => '' })).post('/', ({ req }) => {
    // The length decides, even though the handler has looked at the abort signal.
    if (!req.raw.signal.aborted && status === 200) leaving.abort();
    const body = Readable.toWeb(Readable.from([Buffer.from('pa'), Buffer.from('id')]));
    return new Response(body as ReadableStream, { headers: { 'content-length': length } });
  });
  await app.request('/', { ...POST, signal: leaving.signal });
  expect((await app.request('/', POST)).status).toBe(status);
});

test('in Express, a status of 503 is not stored even when passed as a string', async () => {
  const statuses = ['503', '200'];
  const app = express().use(idempotency(memory(), { sender: () => '' }));
  app.post('/', (_request, response) => void response.writeHead(statuses.shift() as never).end());
  await using server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const post = async () => (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, POST)).status;
  expect([await post(), await post()]).toEqual([503, 200]);
});

test('in Fastify, a stream returned after its client has disconnected counts as interrupted if it is shorter than declared', async () => {
  await using app = fastify();
  const leaving = new AbortController();
  await app.register(idempotency(memory(), { sender: () => '' }));
  app.post('/', async (_request, reply) => {
    await new Promise((resolve) => [reply.raw.once('close', resolve), leaving.abort()]);
    return reply.header('content-length', 10).send(new Response('paid').body);
  });
  const url = await app.listen({ port: 0, host: '127.0.0.1' });
  await expect(fetch(url, { ...POST, signal: leaving.signal })).rejects.toThrow();
  await expect.poll(async () => (await fetch(url, POST)).status, { timeout: 20_000 }).toBe(500);
});
