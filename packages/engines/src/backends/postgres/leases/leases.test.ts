import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { type PostgresClient, postgres } from '../index.ts';

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed;
}

test('a cached name does not retain the string that it was sliced from', async () => {
  await using shared = postgres({ query: async () => ({ rows: [{ token: '1' }], rowCount: 1 }) } as PostgresClient);
  const before = heapBytes();
  for (let i = 0; i < 100; i++) await shared.lock(`${i}`.padEnd(1_000_000, 'x').slice(0, 40)).run(() => {});
  expect(heapBytes() - before).toBeLessThan(30_000_000);
});
