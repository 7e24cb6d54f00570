import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { idempotency } from './idempotency.ts';

test('what is not shared is refused at the start, not at each request', () => {
  expect(() => idempotency({ query() {} } as never)).toThrow(
    'idempotency() needs a coordinator from postgres(), redis() or another backend',
  );
  expect(() => idempotency(undefined as never)).toThrow('not undefined');
});

test('as a hook of Fastify it says that it wants to be registered', async () => {
  const [request, reply, done] = [{ method: 'POST' }, { hijack() {} }, () => {}];
  await expect(idempotency(memory())(request, reply, done)).rejects.toThrow('register(idempotency(shared))');
});

test('it has three parameters, by which koa-connect knows that it is to wait', () => {
  expect(idempotency(memory())).toHaveLength(3);
});

const OF_RESTIFY = { getRoute() {}, _timeStart: [0, 0] };

test('restify gets no promise, after which it would go on a second time', () => {
  let calls = 0;
  expect([idempotency(memory())({ method: 'GET', ...OF_RESTIFY }, {}, () => calls++), calls]).toEqual([undefined, 1]);
});

test('restify is told to stop when a request has been answered here', async () => {
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', ...OF_RESTIFY });
  request.headers['idempotency-key'] = 'k'.repeat(5000);
  const response = new ServerResponse(request);
  expect(await new Promise((next) => idempotency(memory())(request, response, next))).toBe(false);
  expect(response.statusCode).toBe(400);
});

test('Express does not go on after such an answer, though restify is loaded', async () => {
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', getRoute() {} });
  const [response, next] = [new ServerResponse(request), vi.fn()];
  await idempotency(memory(), { required: true })(request, response, next);
  expect([response.statusCode, next.mock.calls]).toEqual([400, []]);
});

test.each([
  ['text/xml', 1],
  ['application/json', 0],
])('a body of %s that was read, and has left only {}, makes %i warning', async (type, count) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const headers = { 'idempotency-key': '', 'content-type': type, 'content-length': '9' };
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', headers, body: {} });
  Object.defineProperty(request, 'readableDidRead', { value: true });
  await idempotency(memory())(request, new ServerResponse(request), () => {});
  expect(warn).toHaveBeenCalledTimes(count);
});

test('Hono is told what to do about a raw request that was read before', async () => {
  const raw = new Request('http://shop/', { method: 'POST', body: 'a' });
  await raw.text();
  const req = {
    raw,
    method: 'POST',
    url: raw.url,
    header: () => 'k',
    bodyCache: {},
    arrayBuffer: () => raw.arrayBuffer(),
  };
  await expect(idempotency(memory())({ req }, () => {})).rejects.toThrow('c.req.raw.clone()');
});

test('a framework that takes the middleware for its plugin is stopped at once', () => {
  expect(() => idempotency(memory())({ use() {} })).toThrow('must be passed to use() of Express');
});

test('a body that nothing has read is 415 also to restify', async () => {
  const request = { method: 'POST', headers: { 'idempotency-key': 'k', 'content-length': '1' }, ...OF_RESTIFY };
  expect(await new Promise((next) => idempotency(memory())(request, {}, next))).toMatchObject({ statusCode: 415 });
});
