import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { bytesFromBinary } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { Keyspace } from './keyspace.ts';

test.each([
  ['in the current format', { s: 'ada' }],
  ['with a type cell, as release 0.1 stored it', { s: 'ada', t: 's' }],
  ['written concurrently with a hash', { s: 'ada', t: 'h', hname: 'x' }],
])('a string %s reads as a string, and has one cell after the next SET', async (_, cells) => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  const store = node.cells('keys');
  using keyspace = new Keyspace(store, () => 0);
  await store.edit('user', (edit) => {
    for (const [name, text] of Object.entries(cells)) edit.set(name, bytesFromBinary(text));
  });
  expect(keyspace.read('user').type).toBe('string');
  expect(keyspace.read('user').text).toEqual(bytesFromBinary('ada'));
  await keyspace.edit('user', (edit) => edit.setString(bytesFromBinary('bob'), false));
  expect(keyspace.read('user').text).toEqual(bytesFromBinary('bob'));
  expect(store.read('user').names).toEqual(['s']);
});
