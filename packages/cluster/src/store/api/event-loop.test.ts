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
  for (let i = 0; i < 30_000 && !hasTurned; i++) await store.set('k', i);
  expect(hasTurned).toBe(true);
});

test('a loop of few writes with slow work between them yields too', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  let hasTurned = false;
  setImmediate(() => {
    hasTurned = true;
  });
  for (let i = 0; i < 10 && !hasTurned; i++) {
    for (const until = performance.now() + 30; performance.now() < until; );
    await node.store('s').set('k', i);
  }
  expect(hasTurned).toBe(true);
});
