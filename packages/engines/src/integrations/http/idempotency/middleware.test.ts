import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { memory } from '../../../backends/memory/index.ts';
import { idempotency } from './middleware.ts';

test('an argument that is not a coordinator is refused at startup', () => {
  expect(() => idempotency({ query() {} } as never, { sender: () => '' })).toThrow(
    'idempotency() needs a coordinator from postgres(), redis() or another backend',
  );
  expect(() => idempotency(undefined as never, { sender: () => '' })).toThrow('not undefined');
});

test('it requires sender', () => {
  for (const options of [undefined, {}]) expect(() => idempotency(memory(), options as never)).toThrow('option sender');
});

test('used as a Fastify hook, it says that it must be registered', async () => {
  const [request, reply, done] = [{ method: 'POST' }, { hijack() {} }, () => {}];
  await expect(idempotency(memory(), { sender: () => '' })(request, reply, done)).rejects.toThrow(
    'register(idempotency(shared, options))',
  );
});

test('it has three parameters, so that koa-connect waits for next()', () => {
  expect(idempotency(memory(), { sender: () => '' })).toHaveLength(3);
});

const RESTIFY_FIELDS = { getRoute() {}, _timeStart: [0, 0] };

test('it returns no promise to restify, which would then continue twice', () => {
  let calls = 0;
  expect([
    idempotency(memory(), { sender: () => '' })({ method: 'GET', ...RESTIFY_FIELDS }, {}, () => calls++),
    calls,
  ]).toEqual([undefined, 1]);
});

test('it tells restify to stop after it has sent a response', async () => {
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', ...RESTIFY_FIELDS });
  request.headers['idempotency-key'] = 'k'.repeat(5000);
  const response = new ServerResponse(request);
  expect(await new Promise((next) => idempotency(memory(), { sender: () => '' })(request, response, next))).toBe(false);
  expect(response.statusCode).toBe(400);
});

test('it does not call next() in Express after a response, even if restify is loaded', async () => {
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', getRoute() {} });
  const [response, next] = [new ServerResponse(request), vi.fn()];
  idempotency(memory(), { sender: () => '', required: true })(request, response, next);
  await expect.poll(() => response.statusCode).toBe(400);
  expect(next).not.toHaveBeenCalled();
});

test.each([
  ['text/xml', 'assign it to req.body'],
  ['application/json', 'undefined'],
])('a body of %s that was read elsewhere and left as {} passes %s to next()', async (type, expected) => {
  const headers = { 'idempotency-key': 'k', 'content-type': type, 'content-length': '9' };
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', headers, body: {} });
  Object.defineProperty(request, 'readableDidRead', { value: true });
  const error = await new Promise((next) =>
    idempotency(memory(), { sender: () => '' })(request, new ServerResponse(request), next),
  );
  expect(String(error)).toContain(expected);
});

test('it returns no promise to h3, which would run the route although next() gets an error', async () => {
  const next = vi.fn();
  const request = { method: 'POST', headers: { 'idempotency-key': 'k', 'content-length': '1' } };
  expect(idempotency(memory(), { sender: () => '' })(request, {}, next)).toBeUndefined();
  await expect.poll(() => next.mock.calls).toMatchObject([[{ statusCode: 415 }]]);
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
  await expect(idempotency(memory(), { sender: () => '' })({ req }, () => {})).rejects.toThrow('c.req.raw.clone()');
});

test('a framework that treats the middleware as a plugin fails immediately', () => {
  expect(() => idempotency(memory(), { sender: () => '' })({ use() {} })).toThrow('must be passed to use() of Express');
});

test('an unparsed body gets 415 in restify too', async () => {
  const request = { method: 'POST', headers: { 'idempotency-key': 'k', 'content-length': '1' }, ...RESTIFY_FIELDS };
  expect(await new Promise((next) => idempotency(memory(), { sender: () => '' })(request, {}, next))).toMatchObject({
    statusCode: 415,
  });
});
