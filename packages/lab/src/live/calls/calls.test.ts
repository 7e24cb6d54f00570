import { afterEach, expect, test, vi } from 'vitest';
import { call, failureOf, Refused, read } from './calls.ts';

afterEach(() => {
  vi.unstubAllGlobals();
});

const answering = (body: string, status = 200): void => {
  vi.stubGlobal('fetch', async () => new Response(body, { status }));
};

test('an answer that breaks off is no answer', async () => {
  answering('{"members": [');
  await expect(read('cluster')).rejects.toThrow(SyntaxError);
});

test('a refusal tells the reason that the node gave, or at least its status', async () => {
  answering('{"message": "etcdserver: no leader"}', 503);
  await expect(call('kv/range', {})).rejects.toEqual(new Refused(503, 'no leader'));
  answering('<h1>Not here</h1>', 404);
  await expect(read('cluster')).rejects.toMatchObject({ status: 404, message: 'it answers 404' });
});

test('a cluster that is full says so, and where to look', async () => {
  answering('{"message": "etcdserver: mvcc: database space exceeded"}', 429);
  expect(await call('kv/txn', {}).catch(failureOf)).toMatch(/^Not done: the cluster has no room left\. .* Members/);
});

test('a change is said not to be done only where that is certain', async () => {
  const said = (): Promise<unknown> => call('kv/txn', {}).catch(failureOf);
  answering('{"message": "etcdserver: request is too large"}', 400);
  expect(await said()).toBe('Not done: request is too large');
  answering('{"message": "etcdserver: unhealthy cluster"}', 503);
  expect(await said()).toBe('Not done: unhealthy cluster');
  answering('{"message": "etcdserver: leader changed"}', 503);
  expect(await said()).toMatch(/^It may have been done, or may still be: leader changed/);
  answering('{"succ');
  expect(await said()).toMatch(/^It may have been done/);
  vi.stubGlobal('fetch', () => Promise.reject(new TypeError('Failed to fetch')));
  expect(await said()).toMatch(/^It may have been done/);
});
