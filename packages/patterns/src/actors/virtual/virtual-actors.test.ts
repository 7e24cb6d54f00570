import { describe, expect, test } from 'vitest';
import { ACTORS, type Omission, VirtualActors } from './virtual-actors.fixture.ts';

const violationsOf = (seed: number, omission: Omission, ms: number): readonly string[] => {
  const cluster = new VirtualActors(seed, omission);
  cluster.run(ms);
  return cluster.store.violations;
};

describe('under host churn, crashes, pauses, directory restarts, and lost or delayed messages', () => {
  test('accepts no write from a former owner, loses no update, and recovers when faults stop', () => {
    let acknowledged = 0;
    let fenced = 0;
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new VirtualActors(seed);
      cluster.run(15_000);
      cluster.isCalm = true;
      cluster.world.run(cluster.world.now + 10_000);
      expect(cluster.store.violations).toEqual([]);
      for (const actor of ACTORS)
        expect(cluster.store.values.get(actor)).toBeGreaterThanOrEqual(cluster.acknowledged.get(actor)!);
      acknowledged += [...cluster.acknowledged.values()].reduce((sum, count) => sum + count, 0);
      fenced += cluster.store.fenced;
      cluster.replaceExcluded();
      cluster.world.run(cluster.world.now + 10_000);
      expect(cluster.directory.misplaced).toBe(0);
      const before = new Map(cluster.acknowledged);
      cluster.run(3_000);
      for (const actor of ACTORS) expect(cluster.acknowledged.get(actor)).toBeGreaterThan(before.get(actor)!);
    }
    expect(acknowledged).toBeGreaterThan(2_000);
    expect(fenced).toBeGreaterThan(0);
  });
  // The search starts at a seed that is known to fail.
  for (const [omission, first] of [
    ['fence', 1],
    ['fence-on-read', 19],
    ['activation-in-fence', 1],
  ] as const)
    test(`writes are overwritten without the ${omission}`, () => {
      let seed: number = first;
      while (seed < 100 && violationsOf(seed, omission, 15_000).length === 0) seed += 1;
      expect(violationsOf(seed, omission, 15_000)).not.toEqual([]);
      expect(violationsOf(seed, 'nothing', 15_000)).toEqual([]);
    });
  test('two hosts overlap if the directory does not wait out the lease, and only fencing protects the writes', () => {
    let both = 0;
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = new VirtualActors(seed, 'lease');
      for (let i = 0; i < 100; i++) {
        try {
          cluster.run(200);
        } catch (error) {
          expect(String(error)).toMatch(/both hold/);
          both += 1;
        }
      }
      expect(cluster.store.violations).toEqual([]);
    }
    expect(both).toBeGreaterThan(0);
  });
});
