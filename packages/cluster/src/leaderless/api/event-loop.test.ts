import { createNodeEnv } from '@quorate/env/node';
import { expect, test } from 'vitest';
import { DataNode } from '../data-node.ts';

test('a loop of awaited writes yields to the event loop', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  const store = node.store('s');
  let hasTurned = false;
  setImmediate(() => {
    hasTurned = true;
  });
  for (let i = 0; i < 1_000_000 && !hasTurned; i++) await store.set('k', i);
  expect(hasTurned).toBe(true);
});

// A write with another timeout starts a new batch, as a full batch does.
test.each([0, 1])('a loop of few slow writes yields too, with timeouts %i ms apart', async (stepMs) => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  let hasTurned = false;
  setImmediate(() => {
    hasTurned = true;
  });
  for (let i = 0; i < 10 && !hasTurned; i++) {
    for (const until = performance.now() + 30; performance.now() < until;);
    await node.store('s').set('k', i, { timeoutMs: 1000 + i * stepMs });
  }
  expect(hasTurned).toBe(true);
});
