/** Streamed and delayed responses in Hono. */
import { setTimeout as sleep } from 'node:timers/promises';
import { idempotency } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { type Handler, Hono } from 'hono';
import { stream, streamSSE } from 'hono/streaming';
import { expect, test } from 'vitest';

function served(handler: Handler): (signal?: AbortSignal) => Promise<Response> {
  const app = new Hono()
    .use('/payments/*', idempotency(memory(), { sender: () => '', ttlMs: 300 }))
    .post('/payments/7/refund', handler);
  return async (signal) =>
    app.request('/payments/7/refund', { method: 'POST', headers: { 'idempotency-key': 'k' }, signal: signal ?? null });
}

test('events are sent as they are produced, and stored after the last one', async () => {
  const { promise: read, resolve: goOn } = Promise.withResolvers<void>();
  const post = served((c) =>
    streamSSE(c, async (events) => {
      await events.writeSSE({ data: 'first' });
      await read;
      await events.writeSSE({ data: 'last' });
    }),
  );
  for await (const _ of (await post()).body!) goOn();
  expect(await (await post()).text()).toBe('data: first\n\ndata: last\n\n');
});

test('a stream of strings, which Node.js servers accept, is stored', async () => {
  const start = (controller: ReadableStreamDefaultController): void => {
    for (const text of ['1,', 'ä']) controller.enqueue(text);
    controller.close();
  };
  const post = served((c) => c.body(new ReadableStream({ start })));
  await post();
  expect(await (await post()).text()).toBe('1,ä');
});

test.each([
  ['stops', 500],
  ['goes on', 200],
  ['looks, and writes one more row', 500],
])('if the handler %s when its client disconnects, a retry gets %d', async (what, status) => {
  const client = new AbortController();
  const post = served((c) =>
    stream(c, async (rows) => {
      await rows.write('1,');
      await sleep(20);
      client.abort();
      if (what === 'goes on') await rows.write('2');
      if (what.startsWith('looks') && c.req.raw.signal.aborted) await rows.write('2');
    }),
  );
  await post(client.signal);
  expect((await post()).status).toBe(status);
});

test.each(['', 'paid'])(
  'the response %j is stored even if the handler knows that its client has disconnected',
  async (text) => {
    const client = new AbortController();
    const post = served((c) => {
      client.abort();
      return c.text(text, c.req.raw.signal.aborted ? 201 : 200);
    });
    await post(client.signal);
    const again = await post();
    expect([again.status, await again.text()]).toEqual([201, text]);
  },
);

test.each([stream, streamSSE])(
  'a handler that would write forever is eventually told that its client has disconnected: %o',
  async (streamed) => {
    const client = new AbortController();
    let hasEnded = false;
    const post = served((c) =>
      streamed(c, async (rows) => {
        while (!rows.aborted) {
          await rows.write('row,');
          await sleep(20);
          client.abort();
        }
        hasEnded = true;
      }),
    );
    await post(client.signal);
    await expect.poll(async () => [hasEnded, (await post()).status], { timeout: 30_000 }).toEqual([true, 500]);
  },
);

test('a response that bypassed Hono is not replayed as a success', async () => {
  const post = served(() => new Response(null, { headers: { 'x-hono-already-sent': 'true' } }));
  await post();
  expect((await post()).status).toBe(500);
});

test('a response whose clone() returns itself also reaches the first client', async () => {
  const app = new Hono().use(idempotency(memory(), { sender: () => '' })).post('/', () => {
    const answer = new Response('paid');
    return Object.assign(answer, { clone: () => answer });
  });
  const ask = async () => (await app.request('/', { method: 'POST', headers: { 'idempotency-key': 'a' } })).text();
  expect([await ask(), await ask()]).toEqual(['paid', 'paid']);
});

test('the body of a 204 response is not read', async () => {
  const post = served(() => Object.assign(new Response(null, { status: 204 }), { clone: () => expect.unreachable() }));
  expect([(await post()).status, (await post()).status]).toEqual([204, 204]);
});
