/**
 * Opens a data directory in format 1, as file names and base64. Its node had two ranges, split at ['m'], with snapshots
 * and later log entries. `engine` has the records of the same history on a storage engine. Never regenerate the file.
 */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { Env } from '@quorate/env';
import { binaryFromBytes } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { KvU64 } from '../kv/index.ts';
import { collect } from '../kv/testing/case.ts';
import { SimCluster } from '../node/cluster.fixture.ts';
import type { RangeEngine } from './machine/engine.ts';

type Files = Record<string, string>;
const sample: { memory: Files; withEngine: Files; engine: Files } = JSON.parse(
  gunzipSync(readFileSync(new URL('./testdata/format-1.json.gz', import.meta.url))).toString(),
);
const bytesOf = (base64: string): Uint8Array => new Uint8Array(Buffer.from(base64, 'base64'));

function engineOf(records: Files): RangeEngine {
  const entries = new Map(
    Object.entries(records).map(([key, value]) => [
      binaryFromBytes(bytesOf(key)),
      { key: bytesOf(key), value: bytesOf(value) },
    ]),
  );
  return {
    get: (key) => entries.get(binaryFromBytes(key))?.value,
    scan: (start, end) =>
      [...entries.keys()]
        .sort()
        .filter((key) => key >= binaryFromBytes(start) && key < binaryFromBytes(end))
        .map((key) => entries.get(key)!),
    async write(changes) {
      for (const { key, value } of changes) {
        if (value === undefined) entries.delete(binaryFromBytes(key));
        else entries.set(binaryFromBytes(key), { key, value });
      }
    },
    close: async () => {},
  };
}

async function write({ disk }: Env, files: Files): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    await disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    const file = await disk.open(path, 'create');
    await file.writeDurably([bytesOf(content)], 0);
    await file.close();
  }
}

async function open(files: Files, engine?: RangeEngine): Promise<unknown> {
  const cluster = new SimCluster({ nodes: 0, config: { ranges: { openEngine: engine && (async () => engine) } } });
  const machine = cluster.world.node('a');
  machine.start(() => {});
  await cluster.world.settle(machine.call((env) => write(env, files)));
  machine.kill();
  cluster.start('a', { initialCluster: { a: 'a:7410' } });
  return cluster.run(async (app) => {
    await using client = await app.connect({ endpoints: 'a:7410' });
    const entries = await collect(client.kv().list({ prefix: [] }));
    return {
      ranges: (await client.ranges.status()).ranges.length,
      entries: entries.map(({ key, value }) => [key, value]),
    };
  });
}

const CONTENT = {
  ranges: 2,
  entries: [
    [['a'], new KvU64(7n)],
    [['expiring'], 'later'],
    [['object', 1], { tea: [1, 2] }],
    [['z'], new KvU64(14n)],
  ],
};

test('opens format 1 in memory', async () => expect(await open(sample.memory)).toEqual(CONTENT));

test('opens format 1 on an engine', async () =>
  expect(await open(sample.withEngine, engineOf(sample.engine))).toEqual(CONTENT));

test('moves a node’s keys from memory to an engine', async () =>
  expect(await open(sample.memory, engineOf({}))).toEqual(CONTENT));

test('refuses to start without the engine that has the keys', () =>
  expect(open(sample.withEngine)).rejects.toThrow(/keeps its keys in a storage engine/));
