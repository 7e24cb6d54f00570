import { expect, test } from 'vitest';
import { KeyspaceRecords } from './keyspace-store.ts';

test.each([8000, 16_001])('%i records are all listed, in responses of bounded size', async (count) => {
  const names = Array.from({ length: count }, (_, i) => `k${i}`).sort();
  const stored = names.map((name) => ({ key: `q/record/${name}`, modRevision: 1n }));
  const txn = async (_conditions: unknown, [{ from, limit }]: [{ from: string; limit: number }]) => {
    expect(limit).toBeLessThanOrEqual(8000);
    return { found: [stored.filter(({ key }) => key >= from).slice(0, limit)] };
  };
  const records = new KeyspaceRecords({ keyspace: { txn }, prefix: 'q' } as never, async () => {});
  expect((await records.list('k')).map(({ key }) => key)).toEqual(names);
});

test.each([
  ['latest', [101n, 201n, 301n]],
  [undefined, [101n, 101n, 101n]],
] as const)(
  'a watch restarts at the current revision only if the caller needs just the latest state: %s',
  async (need, expected) => {
    const stop = new AbortController();
    const starts: bigint[] = [];
    const txn = async () => ({
      revision: 100n * BigInt(starts.length + 1),
      found: [[{ key: 'q/record/k', modRevision: 1n }]],
    });
    const changes = (_within: string, from: bigint): [] => {
      if (starts.push(from) === 3) stop.abort();
      return [];
    };
    const records = new KeyspaceRecords({ keyspace: { txn, changes }, prefix: 'q' } as never, async () => {});
    for await (const change of records.watch('k', stop.signal, need)) expect(change.revision).toBe(1n);
    expect(starts).toEqual(expected);
  },
);

test.each([
  [1000, 10_000n, undefined],
  [60_000, 60_000n, true],
])('a record with a TTL of %i ms gets a lease that outlasts a slow link', async (afterMs, lease, ttlApplied) => {
  const txn = async (_conditions: unknown, steps: unknown) => {
    expect(steps).toMatchObject([{ lease }]);
    return { succeeded: true, revision: 1n, found: [] };
  };
  const records = new KeyspaceRecords({ keyspace: { txn }, expiries: { ending: BigInt } } as never, async () => {});
  expect((await records.put('k', Uint8Array.of(1), 0n, undefined, afterMs)).ttlApplied).toBe(ttlApplied);
});
