import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { bytesFromBinary } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { Keyspace } from './keyspace.ts';

test.each([
  ['as it is kept now', { s: 'ada' }],
  ['as release 0.1 kept it, with its type beside it', { s: 'ada', t: 's' }],
  ['that was set while another node made a hash of the key', { s: 'ada', t: 'h', hname: 'x' }],
])('a text %s is a text, and one cell once it is set again', async (_, cells) => {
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
