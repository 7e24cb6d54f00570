/** Simulates the transactional key-value store under faults. `quorate sim kv` runs more seeds. */
import { KvRun, type KvSeedOptions, measureKvCost } from '@quorate/scenarios/kv';
import { FAULT_FAMILIES } from '@quorate/sim/nemesis';
import { describe, expect, test } from 'vitest';

const IS_LONG = process.env['QUORATE_TEST_TIER'] === 'long';
const SEEDS = IS_LONG ? 25 : 1;
const RUN: Omit<KvSeedOptions, 'seed' | 'timestamps'> = {
  nodes: 4,
  seconds: IS_LONG ? 6 : 3,
  families: FAULT_FAMILIES,
  shape: IS_LONG ? {} : { meanPauseMs: 80, initialSplits: 2, loaders: 0 },
};

describe('the transactional key-value store', () => {
  test.each(['oracle', 'commit-wait'] as const)(
    'is strictly serializable under faults, with timestamps from %s',
    async (timestamps) => {
      let committed = 0;
      for (let seed = 1; seed <= SEEDS; seed++) {
        const { violations, transactions } = await new KvRun({ ...RUN, timestamps, seed: String(seed) }).run();
        expect({ seed, violations }).toEqual({ seed, violations: [] });
        committed += transactions.committed;
      }
      expect(committed).toBeGreaterThan(5 * SEEDS);
    },
    240_000,
  );

  test('keeps every commit of an ascending load whose ranges split under faults', async () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const shape = { clients: 0, localCallers: 0, loaders: 3, ranges: { rangeBytesMax: 8000 } };
      const { violations } = await new KvRun({ ...RUN, shape, timestamps: 'oracle', seed: String(seed) }).run();
      expect({ seed, violations }).toEqual({ seed, violations: [] });
    }
  }, 240_000);

  if (IS_LONG) {
    test('survives a node whose ranges return to an older state', async () => {
      const marks = new Set<string>();
      for (let seed = 1; seed <= 10; seed++) {
        const result = await new KvRun({
          ...RUN,
          families: ['old-disk'],
          timestamps: 'oracle',
          seed: String(seed),
        }).run();
        expect({ seed, violations: result.violations }).toEqual({ seed, violations: [] });
        for (const mark of result.marks.keys()) marks.add(mark);
      }
      expect([...marks]).toEqual(expect.arrayContaining(['range rolled back', 'rollback noticed']));
    }, 240_000);

    test('the same seed gives the same run', async () => {
      const run = () => new KvRun({ ...RUN, timestamps: 'oracle', seed: '7' }).run();
      expect((await run()).digest).toBe((await run()).digest);
    });

    test('batches its disk syncs across transactions', async () => {
      const { syncs, perSecond } = await measureKvCost({ seed: '1', nodes: 3, timestamps: 'oracle' });
      expect(perSecond).toBeGreaterThan(0);
      // A transfer between two ranges is three commands on three replicas.
      expect(syncs).toBeLessThan(3);
    }, 240_000);
  }
});
