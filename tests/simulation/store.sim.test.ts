/** Simulates the replicated store under faults, with a few seeds for each of several configurations. */
import { STORE_FAULTS, StoreRun, type StoreSeedOptions } from '@quorate/scenarios/store';
import { describe, expect, test } from 'vitest';

const RUNS: readonly { readonly run: Omit<StoreSeedOptions, 'seed'>; readonly seeds: number }[] = [
  { run: { nodes: 3, seconds: 60 }, seeds: 5 },
  { run: { nodes: 5, seconds: 60 }, seeds: 3 },
  { run: { nodes: 4, seconds: 40, replicas: 3, onDisk: false }, seeds: 1 },
  { run: { nodes: 4, seconds: 40, replicas: 3, onDisk: true }, seeds: 1 },
  { run: { nodes: 5, seconds: 40, replicas: 3, sloppy: true, onDisk: false }, seeds: 2 },
  { run: { nodes: 4, seconds: 30, replicas: 3, core: true, onDisk: false }, seeds: 1 },
];

const WITHOUT_DEPLOYMENTS = STORE_FAULTS.slice(0, STORE_FAULTS.indexOf('rolling-update'));
/** Each seed takes seconds, so the unit tier runs one with full replication and one with partitions on disk. */
const UNIT_RUNS = [RUNS[0]!.run, { ...RUNS[3]!.run, faults: WITHOUT_DEPLOYMENTS }].map((run) => ({ run, seeds: 1 }));

describe('the replicated store', () => {
  test.each(process.env['QUORATE_TEST_TIER'] === 'long' ? RUNS : UNIT_RUNS)(
    'keeps its invariants: $run',
    async ({ run, seeds }) => {
      for (let seed = 1; seed <= seeds; seed++) {
        const { violations, writes, sessionReads } = await new StoreRun({ ...run, seed: String(seed) }).run();
        expect({ seed, violations }).toEqual({ seed, violations: [] });
        expect(writes).toBeGreaterThan(100);
        expect(sessionReads).toBeGreaterThan(0);
      }
    },
    240_000,
  );

  test('the same seed gives the same run', async () => {
    const digests = await Promise.all([1, 2].map(() => digestOf('7')));
    expect(digests[0]).toBe(digests[1]);
  });
});

async function digestOf(seed: string): Promise<string> {
  return (await new StoreRun({ seed, nodes: 3, seconds: 20 }).run()).digest;
}
