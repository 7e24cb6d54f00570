import { expect, test } from 'vitest';
import { Batcher, type BatcherOptions } from './batcher.ts';
import { ManualTime } from './time.fixture.ts';
import { nextMicrotask } from './turns.ts';

/** Each request stays in flight until the test ends it. */
function setUp(options: Partial<BatcherOptions<string, string>>) {
  const requests: { items: string; end(error?: string): void }[] = [];
  const send = (items: readonly string[]): Promise<string[]> =>
    new Promise((resolve, reject) => {
      const end = (error?: string): void => (error ? reject(error) : resolve(items.map((item) => item.toUpperCase())));
      requests.push({ items: items.join(''), end });
    });
  return {
    batcher: new Batcher({ send, ...options }),
    requests,
    sent: () => requests.map(({ items }) => items).join(' '),
  };
}

test('the calls of one turn share batches within the size limit, and each gets its own result', async () => {
  const { batcher, requests, sent } = setUp({ defer: nextMicrotask, sizeMax: 4 });
  const results = [batcher.add('a', 2), batcher.add('b', 2), batcher.add('c', 9), batcher.add('d', 1)];
  await undefined;
  expect(sent()).toBe('ab c d');
  for (const { end } of requests) end();
  expect(await Promise.all(results)).toEqual(['A', 'B', 'C', 'D']);
});

test('an aborted item is not sent, and its error tells whether it had been', async () => {
  const { batcher, requests, sent } = setUp({ concurrentMax: 1, abortError: (_, wasSent) => `sent: ${wasSent}` });
  const stop = new AbortController();
  const [a, b] = [...'ab'].map((item) => batcher.add(item, 0, stop.signal).catch(String));
  for (const item of 'cd') void batcher.add(item);
  stop.abort();
  expect({ a: await a, b: await b, queued: batcher.queued }).toEqual({ a: 'sent: true', b: 'sent: false', queued: 2 });
  requests[0]!.end();
  await new ManualTime().advance(0);
  expect({ sent: sent(), queued: batcher.queued }).toEqual({ sent: 'a cd', queued: 0 });
});

test('a batch that has waited too long does not wait for requests that hang', async () => {
  const env = new ManualTime();
  const { batcher, sent } = setUp({ concurrentMax: () => 1, itemsMax: 2, waitMax: { env, ms: () => 50 } });
  for (const item of 'abcd') void batcher.add(item);
  expect(sent()).toBe('a');
  await env.advance(50);
  expect(sent()).toBe('a bc d');
});

test('an item that makes its batch fail is isolated', async () => {
  const { batcher, requests, sent } = setUp({ defer: nextMicrotask, isolates: (error) => error === 'refused' });
  const results = [...'ab'].map((item) => batcher.add(item).catch(String));
  await undefined;
  requests[0]!.end('refused');
  await new ManualTime().advance(0);
  requests[1]!.end('refused');
  requests[2]!.end();
  expect({ sent: sent(), results: await Promise.all(results) }).toEqual({ sent: 'ab a b', results: ['refused', 'B'] });
});
