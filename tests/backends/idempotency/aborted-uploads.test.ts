import { once } from 'node:events';
import { connect } from 'node:http2';
import { idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import Fastify, { type FastifyRequest } from 'fastify';
import { Hono } from 'hono';
import { expect, onTestFinished, test } from 'vitest';

/** Disconnects an HTTP/2 client at the given point, then retries until the request is no longer in progress. */
async function repeated(
  point: 'before' | 'within',
  body: string,
  handle: (request: FastifyRequest) => unknown,
  type: string = body && 'image/png',
) {
  await using shared = memory();
  const app = Fastify({ http2: true });
  let hasLeft = false;
  const passing = async (here: string, { raw }: FastifyRequest): Promise<string> => {
    if (here === point && !hasLeft) {
      first.close(8);
      await once(raw, 'close');
      hasLeft = true;
    }
    return 'ann';
  };
  app.addContentTypeParser('image/png', (_request, _body, done) => done(null));
  await app.register(idempotency(shared, { sender: (request) => passing('before', request as never) }));
  app.post('/', (request) => passing('within', request as never).then(() => handle(request as never)));
  const client = connect(await app.listen({ host: '127.0.0.1', port: 0 }));
  onTestFinished(() => client.close(() => void app.close()));
  const headers = { ':method': 'POST', 'idempotency-key': 'k', ...(type ? { 'content-type': type } : {}) };
  const first = client.request(headers).end(body);
  await expect.poll(() => hasLeft, { timeout: 10_000 }).toBe(true);
  for (;;) {
    const stream = client.request(headers).end(body);
    const [[head], chunks] = await Promise.all([once(stream, 'response'), stream.toArray()]);
    if (head[':status'] !== 409) return { status: head[':status'], text: chunks.join('') };
  }
}

const store = async ({ raw }: FastifyRequest): Promise<string> =>
  `stored ${(await raw.toArray().catch(() => [])).join('')}`;

test('an upload aborted before its handler started is handled on retry', async () => {
  expect(await repeated('before', 'photo', store)).toEqual({ status: 200, text: 'stored photo' });
});

test('the response to an upload aborted before its handler read it is not replayed', async () => {
  expect(await repeated('within', 'photo', store)).toMatchObject({ status: 500 });
});

test('a stream for a client that had already disconnected does not keep its key in progress', async () => {
  expect(await repeated('before', '', () => new ReadableStream())).toMatchObject({ status: 500 });
});

test('the response to an aborted upload that no header announced is not replayed', async () => {
  expect(await repeated('before', 'photo', store, '')).toMatchObject({ status: 500 });
});

test('JSON without a Content-Length is handled even though its client has disconnected', async () => {
  const handle = ({ body, raw }: FastifyRequest) => ({ body, hasLeft: raw.aborted });
  expect(await repeated('before', '[20]', handle, 'application/json')).toEqual({
    status: 200,
    text: '{"body":[20],"hasLeft":true}',
  });
});

test.each([
  ['dropped', ''],
  ['cut', 'pay'],
  ['whole', 'pay 20'],
])('Hono pays once for an HTTP/2 client that has disconnected, and whose body was %s', async (_, first) => {
  await using shared = memory();
  const paid: string[] = [];
  const app = new Hono()
    .use(idempotency(shared, { sender: () => '' }))
    .post('/', async (context) => context.json(paid.push(await context.req.text())))
    .onError((_error, context) => context.text('', 500));
  const headers = { 'idempotency-key': 'k', 'content-length': '6' };
  // The third argument imitates what Hono's Node.js server passes.
  const send = (body: string, destroyed: boolean) =>
    app.request('/', { method: 'POST', headers, body }, { incoming: { headers, stream: { destroyed } } });
  await send(first, true);
  expect((await send('pay 20', false)).status).toBe(200);
  expect(paid).toEqual(['pay 20']);
});
