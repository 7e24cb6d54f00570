/** Requests during a shutdown, and requests in a serverless environment. */
import { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { Hono } from 'hono';
import { expect, test } from 'vitest';

test('the 503 for a request rejected during shutdown is not reused for a request that has paid', async () => {
  const shared = memory();
  const post = async (key: string): Promise<number> =>
    (await app.request('/', { method: 'POST', headers: { 'idempotency-key': key } })).status;
  let rejected: number | undefined;
  const app = new Hono().use(idempotency(shared, { sender: () => '' })).post('/', async (c) => {
    void shared.close();
    rejected = await post('second');
    return shared.lock('stock').run(() => c.text('done'));
  });
  app.onError((error, c) => c.text('failed', 'status' in error ? 503 : 500));
  expect([await post('first'), rejected]).toEqual([500, 503]);
});

test('a request with a fake socket, as in a serverless function, reaches its handler', async () => {
  const request = Object.assign(new IncomingMessage({ readable: false } as Socket), {
    method: 'POST',
    headers: { 'idempotency-key': 'k' },
  });
  const shared = memory();
  const response = new ServerResponse(request);
  const error = await new Promise((next) => void idempotency(shared, { sender: () => '' })(request, response, next));
  expect(error).toBeUndefined();
  response.end();
  await shared.close();
});
