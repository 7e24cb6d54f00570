import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { memory } from '../../../backends/memory/index.ts';
import { idempotency } from './middleware.ts';

test('an argument that is not a coordinator is refused at startup', () => {
  expect(() => idempotency({ query() {} } as never)).toThrow(
    'idempotency() needs a coordinator from postgres(), redis() or another backend',
  );
  expect(() => idempotency(undefined as never)).toThrow('not undefined');
});

test('used as a Fastify hook, it says that it must be registered', async () => {
  const [request, reply, done] = [{ method: 'POST' }, { hijack() {} }, () => {}];
  await expect(idempotency(memory())(request, reply, done)).rejects.toThrow('register(idempotency(shared))');
});

test('it has three parameters, so that koa-connect waits for next()', () => {
  expect(idempotency(memory())).toHaveLength(3);
});

const RESTIFY_FIELDS = { getRoute() {}, _timeStart: [0, 0] };

test('it returns no promise to restify, which would then continue twice', () => {
  let calls = 0;
  expect([idempotency(memory())({ method: 'GET', ...RESTIFY_FIELDS }, {}, () => calls++), calls]).toEqual([
    undefined,
    1,
  ]);
});

test('it tells restify to stop after it has sent a response', async () => {
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', ...RESTIFY_FIELDS });
  request.headers['idempotency-key'] = 'k'.repeat(5000);
  const response = new ServerResponse(request);
  expect(await new Promise((next) => idempotency(memory())(request, response, next))).toBe(false);
  expect(response.statusCode).toBe(400);
});

test('it does not call next() in Express after a response, even if restify is loaded', async () => {
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', getRoute() {} });
  const [response, next] = [new ServerResponse(request), vi.fn()];
  await idempotency(memory(), { required: true })(request, response, next);
  expect([response.statusCode, next.mock.calls]).toEqual([400, []]);
});

test.each([
  ['text/xml', 1],
  ['application/json', 0],
])('a body of %s that was read elsewhere and left as {} causes %i warning', async (type, count) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const headers = { 'idempotency-key': '', 'content-type': type, 'content-length': '9' };
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', headers, body: {} });
  Object.defineProperty(request, 'readableDidRead', { value: true });
  await idempotency(memory())(request, new ServerResponse(request), () => {});
  expect(warn).toHaveBeenCalledTimes(count);
});

test('in Hono, a raw request that was already consumed is refused with advice', async () => {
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

test('a framework that treats the middleware as a plugin fails immediately', () => {
  expect(() => idempotency(memory())({ use() {} })).toThrow('must be passed to use() of Express');
});

test('an unparsed body gets 415 in restify too', async () => {
  const request = { method: 'POST', headers: { 'idempotency-key': 'k', 'content-length': '1' }, ...RESTIFY_FIELDS };
  expect(await new Promise((next) => idempotency(memory())(request, {}, next))).toMatchObject({ statusCode: 415 });
});
