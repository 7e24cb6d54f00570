import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { DataNode, StoreDisk } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { bytesFromBinary } from '@quorate/patterns/base';
import { expect, onTestFinished, test } from 'vitest';
import type { CommandContext } from '../commands/command.ts';
import { commands } from '../commands/table.ts';
import { Expiry } from '../expiry/expiry.ts';
import { RESETS } from '../repair/counter-resets.ts';
import { Keyspace } from './keyspace.ts';

test('a key that expired while no node was running is not counted, and is deleted', async () => {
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

test('FLUSHALL also deletes a key that holds only an expiry', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  const store = node.cells('keys');
  using keyspace = new Keyspace(store, () => 0);
  await store.edit('rest', (edit) => edit.set('x', bytesFromBinary('')));
  await commands['FLUSHALL']!.run([], { keyspace, transaction: { isRunning: false } } as CommandContext);
  expect([store.names, keyspace.size]).toEqual([[], 0]);
});

test('a counter reset written by release 0.1 can be read', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-sample-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const sample = new URL('../../../../cluster/src/leaderless/disk/testdata/times_1.json', import.meta.url);
  for (const [name, text] of Object.entries<string>(JSON.parse(readFileSync(sample, 'utf8')))) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), inflateSync(Buffer.from(text, 'base64')));
  }
  using env = createNodeEnv({ log: { level: 'error' } });
  const disk = await StoreDisk.open(env, { cluster: 'test', directories: [directory] });
  const listen = { host: '127.0.0.1', port: 0 };
  await using node = await DataNode.start(env, { cluster: 'test', listen, seeds: [], disk });
  const store = node.cells('quorate/redis');
  using keyspace = new Keyspace(store, () => 0);
  // One node added 5 and then 2; another deleted the 5.
  expect(store.read('visits').has(RESETS)).toBe(true);
  expect(new TextDecoder().decode(keyspace.read('visits').text)).toBe('2');
});
