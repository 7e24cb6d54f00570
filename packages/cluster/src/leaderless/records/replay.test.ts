import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { expect, test } from 'vitest';
import { viewOf } from '../inspection/state-view.ts';
import { readUpdates, writeUpdates } from '../replication/codec.ts';
import { Replica } from '../testing/replica.fixture.ts';
import { decoded } from './entry.ts';
import { isBlock } from './records.ts';

const OPTIONS = { levels: 1, cachedMax: 4 };
const KEYS = Array.from({ length: 40 }, (_, at) => `key ${at}`);

test.each([1n, 2n, 3n, 4n])('a snapshot taken during writes, plus the log, restores the data: seed %s', (seed) => {
  const random = new SeededStream(parseSeed(seed), 'replay');
  const [replica, peer] = [new Replica('a', OPTIONS), new Replica('b', OPTIONS)];
  const write = (times: number): void => {
    for (let i = 0; i < times; i++) {
      const author = random.chance(0.8) ? replica : peer;
      const [kind, name] = random.pick([
        ['register', 'set'],
        ['set', 'add'],
      ] as const);
      const key = random.pick(KEYS);
      const change = random.chance(0.2) ? author.edit(kind, key, 'clear') : author.edit(kind, key, name, `item ${i}`);
      if (author === peer) replica.take([change]);
      if (random.chance(0.05)) void replica.records.tree;
    }
  };
  write(200);
  const [snapshot, log] = [new ByteWriter(), new ByteWriter()];
  replica.records.keep = (update) => writeUpdates([update], log);
  for (let bucket = 0; bucket < replica.records.buckets; bucket++) {
    write(15);
    writeUpdates(replica.records.exportBucket(bucket), snapshot);
  }
  write(30);
  void replica.records.tree;

  const restored = new Replica('a', OPTIONS);
  for (const file of [snapshot, log]) {
    const updates = [];
    for (const reader = new ByteReader(file.take()); reader.remaining > 0;) updates.push(...readUpdates(reader));
    expect(updates.some(isBlock)).toBe(true);
    for (const update of updates) restored.records.restore(update);
  }
  const summary = ({ records }: Replica) =>
    (['register', 'set'] as const).map((kind) => {
      const namespace = records.namespace(kind, kind);
      return [namespace.held, KEYS.map((key) => viewOf(kind, records.state(namespace, key)))];
    });
  expect(summary(restored)).toEqual(summary(replica));
  const rehashed = new Replica('c', { levels: 1 });
  void restored.records.tree;
  for (const { namespace, kind, key, state } of restored.all)
    rehashed.records.merge(rehashed.records.namespace(namespace, kind), key, decoded(kind, state));
  expect([restored.digest, restored.records.bytes]).toEqual([rehashed.digest, rehashed.records.bytes]);
});
