import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EngineEntry } from '@quorate/cluster/ranges';
import { expect, onTestFinished, test } from 'vitest';
import { lmdbOpener } from './lmdb-engine.ts';

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
const plain = (entries: Iterable<EngineEntry>): number[][] => [...entries].map(({ key, value }) => [...key, ...value]);

test('the lmdb engine scans half-open spans in both directions, and keeps its data', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-lmdb-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'engine.d');
  const long = new Uint8Array(2100).fill(9);
  const first = await lmdbOpener()(path);
  await first.write([
    ...[0, 1, 2, 3, 4].map((n) => ({ key: bytes(0, n), value: bytes(10 + n) })),
    { key: long, value: bytes(1) },
  ]);
  await first.write([{ key: bytes(0, 2), value: undefined }]);
  await first.close();

  const engine = await lmdbOpener()(path);
  onTestFinished(() => engine.close());
  const inSpan = [
    [0, 1, 11],
    [0, 3, 13],
  ];
  expect(plain(engine.scan(bytes(0, 1), bytes(0, 4), false))).toEqual(inSpan);
  expect(plain(engine.scan(bytes(0, 1), bytes(0, 4), true))).toEqual(inSpan.toReversed());
  expect(plain(engine.scan(bytes(0, 0, 0), bytes(0, 3, 0), true))).toEqual(inSpan.toReversed());
  expect(plain(engine.scan(bytes(0, 2), bytes(0, 3), true))).toEqual([]);
  // A later read must not overwrite the result of an earlier one.
  expect([engine.get(long), engine.get(bytes(0, 0)), engine.get(bytes(0, 2))].map((value) => value?.[0])).toEqual([
    1,
    10,
    undefined,
  ]);
  expect(statSync(path).mode & 0o077).toBe(0);
});
