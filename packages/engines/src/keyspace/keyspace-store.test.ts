import { expect, test } from 'vitest';
import { KeyspaceRecords } from './keyspace-store.ts';

test.each([8000, 16_001])('%i records are listed whole, in answers of a bounded size', async (count) => {
  const names = Array.from({ length: count }, (_, i) => `k${i}`).sort();
  const stored = names.map((name) => ({ key: `q/record/${name}`, modRevision: 1n }));
  const txn = async (_conditions: unknown, [{ from, limit }]: [{ from: string; limit: number }]) => {
    expect(limit).toBeLessThanOrEqual(8000);
    return { found: [stored.filter(({ key }) => key >= from).slice(0, limit)] };
  };
  const records = new KeyspaceRecords({ keyspace: { txn }, prefix: 'q' } as never, async () => {});
  expect((await records.list('k')).map(({ key }) => key)).toEqual(names);
});
