import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { memory } from '../memory/index.ts';
import { idempotency } from './idempotency.ts';

test('what is not shared is refused at the start, not at each request', () => {
  expect(() => idempotency({ query() {} } as never)).toThrow(
    'idempotency must get what postgres(), redis() or another engine gives',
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

test('restify gets no promise, after which it would go on a second time', () => {
  let calls = 0;
  expect([idempotency(memory())({ method: 'GET', getRoute() {} }, {}, () => calls++), calls]).toEqual([undefined, 1]);
});

test('restify is told to stop when a request has been answered here', async () => {
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', getRoute() {} });
  request.headers['idempotency-key'] = 'k'.repeat(5000);
  const response = new ServerResponse(request);
  expect(await new Promise((next) => idempotency(memory())(request, response, next))).toBe(false);
  expect(response.statusCode).toBe(400);
});

test('a framework that takes the middleware for its plugin is stopped at once', () => {
  expect(() => idempotency(memory())({ use() {} })).toThrow('is for use() of Express');
});
