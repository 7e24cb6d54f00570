import { afterEach, expect, test, vi } from 'vitest';
import { call, describeWriteFailure, ResponseError, read } from './calls.ts';

afterEach(() => {
  vi.unstubAllGlobals();
});

const answering = (body: string, status = 200): void => {
  vi.stubGlobal('fetch', async () => new Response(body, { status }));
};

test('a truncated response rejects', async () => {
  answering('{"members": [');
  await expect(read('cluster')).rejects.toThrow(SyntaxError);
});

test("an error has the node's message, or else the HTTP status", async () => {
  answering('{"message": "etcdserver: no leader"}', 503);
  await expect(call('kv/range', {})).rejects.toEqual(new ResponseError(503, 'no leader'));
  answering('{"message": "permission denied", "code": "permission-denied"}', 400);
  await expect(read('keys')).rejects.toMatchObject({ status: 400, code: 'permission-denied' });
  answering('<h1>Not here</h1>', 404);
  await expect(read('cluster')).rejects.toMatchObject({ status: 404, message: 'HTTP status 404' });
});

test('an exceeded quota is reported with a pointer to the alarm', async () => {
  answering('{"message": "etcdserver: mvcc: database space exceeded"}', 429);
  expect(await call('kv/txn', {}).catch(describeWriteFailure)).toMatch(
    /^Failed: the storage quota is exceeded\. .* Members/,
  );
});

test('a write is reported as failed only if it certainly had no effect', async () => {
  const said = (): Promise<unknown> => call('kv/txn', {}).catch(describeWriteFailure);
  answering('{"message": "etcdserver: request is too large"}', 400);
  expect(await said()).toBe('Failed: request is too large');
  answering('{"message": "etcdserver: unhealthy cluster"}', 503);
  expect(await said()).toBe('Failed: unhealthy cluster');
  answering('{"message": "etcdserver: leader changed"}', 503);
  expect(await said()).toMatch(/^Outcome unknown: leader changed/);
  answering('{"succ');
  expect(await said()).toMatch(/^Outcome unknown/);
  vi.stubGlobal('fetch', () => Promise.reject(new TypeError('Failed to fetch')));
  expect(await said()).toMatch(/^Outcome unknown/);
});
