import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { limitDispatch, limitFetch } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { Agent, fetch as fetchOfUndici, request } from 'undici';
import { afterAll, beforeAll, expect, test } from 'vitest';

let server: Server;
let url = '';
const asked: number[] = [];
beforeAll(async () => {
  server = createServer((_request, response) => {
    asked.push(performance.now());
    response.setHeader('connection', 'close').end('thanks');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
});
afterAll(() => new Promise((resolve) => server.close(resolve)));

const limited = () => memory().limit('calls', { max: 2, windowMs: 300 });

test.each<[string, (limit: ReturnType<typeof limited>) => () => Promise<string>]>([
  [
    "Node.js's fetch",
    (limit) => {
      const calls: typeof fetch = limitFetch(fetch, limit);
      return async () => (await calls(new Request(url))).text();
    },
  ],
  [
    "undici's fetch",
    (limit) => {
      const calls = limitFetch(fetchOfUndici, limit);
      return async () => (await calls(url)).text();
    },
  ],
  [
    'an undici dispatcher',
    (limit) => {
      const dispatcher = new Agent().compose(limitDispatch(limit));
      return async () => (await request(url, { dispatcher })).body.text();
    },
  ],
])('%s respects a rate limit', async (_name, open) => {
  asked.length = 0;
  const call = open(limited());
  expect(await Promise.all([1, 2, 3].map(call))).toEqual(['thanks', 'thanks', 'thanks']);
  // The bound is loose because the first request may arrive late.
  expect(asked[2]! - asked[0]!).toBeGreaterThan(100);
});

test('a request that may not wait is rejected, an aborted one stops waiting, and neither is sent', async () => {
  asked.length = 0;
  const limit = limited();
  await limit.acquire({ amount: 2 });
  const impatient = new Agent().compose(limitDispatch(limit, { waitMaxMs: 10 }));
  await expect(request(url, { dispatcher: impatient })).rejects.toMatchObject({ code: 'rate-limited' });
  const patient = new Agent().compose(limitDispatch(limit));
  const controller = new AbortController();
  const waiting = request(url, { dispatcher: patient, signal: controller.signal });
  controller.abort(new Error('enough'));
  await expect(waiting).rejects.toThrow('enough');
  expect(asked).toEqual([]);
});
