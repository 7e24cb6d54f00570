import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { bytesFromBinary } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import type { Caller } from './commands/command.ts';
import { commands } from './commands/table.ts';
import { Expiry } from './expiry.ts';
import { Keyspace } from './keyspace.ts';

test('a key that has expired while no node ran is not counted, and gives its memory back', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  const store = node.cells('keys');
  await store.edit('stays', (edit) => edit.set('s', bytesFromBinary('ada')));
  await store.edit('over', (edit) => {
    edit.set('s', bytesFromBinary('bob'));
    edit.set('x', bytesFromBinary('1000'));
  });
  using keyspace = new Keyspace(store, () => env.clock.wall());
  using _expiry = new Expiry(env, keyspace);
  expect(keyspace.size).toBe(1);
  await expect.poll(() => store.names, { timeout: 10_000 }).toEqual(['stays']);
  expect(keyspace.size).toBe(1);
});

test('FLUSHALL also takes away a key of which only an expiry is left', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  const store = node.cells('keys');
  using keyspace = new Keyspace(store, () => 0);
  await store.edit('rest', (edit) => edit.set('x', bytesFromBinary('')));
  await commands['FLUSHALL']!.run([], { keyspace } as Caller);
  expect([store.names, keyspace.size]).toEqual([[], 0]);
});
