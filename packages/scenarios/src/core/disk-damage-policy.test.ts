import { expect, test } from 'vitest';
import type { RaftWitness } from './checks/raft-witness.ts';
import { type CoreCluster, nodeNames } from './core-cluster.ts';
import { DiskDamagePolicy } from './disk-damage-policy.ts';

interface Bench {
  readonly damagePolicy: DiskDamagePolicy;
  /** The nodes that have not caught up. */
  readonly behind: Set<string>;
  readonly restart: (name: string) => void;
}

function bench(nodes: number): Bench {
  const behind = new Set<string>();
  const starts = new Map<string, number>();
  const names = nodeNames(nodes);
  const spare = `n${nodes + 1}`;
  const cluster = {
    names,
    world: { mark: () => {} },
    machines: [...names, spare],
    roleOf: (name: string) => (name === spare ? 'out' : 'founder'),
  };
  const witness = {
    isRecovered: (name: string) => !behind.has(name) && name !== spare,
    startsOf: (name: string) => starts.get(name) ?? 1,
    hasStoredEntries: () => true,
  };
  return {
    damagePolicy: new DiskDamagePolicy(cluster as unknown as CoreCluster, witness as unknown as RaftWitness),
    behind,
    restart: (name) => void starts.set(name, witness.startsOf(name) + 1),
  };
}

test('an initial member that never had contact counts as failed, so no disk of three may be damaged', () => {
  const { damagePolicy, behind } = bench(3);
  behind.add('n2');
  expect([damagePolicy.mayDamage('n1'), damagePolicy.mayForget('n1', 'all')]).toEqual([false, false]);
  behind.clear();
  expect([damagePolicy.mayDamage('n1'), damagePolicy.mayForget('n1', 'all')]).toEqual([true, true]);
});

test('two of five may fail, and a damaged node counts as failed until it has restarted and caught up', () => {
  const { damagePolicy, behind, restart } = bench(5);
  expect(['n1', 'n2', 'n3'].map((name) => damagePolicy.mayDamage(name))).toEqual([true, true, false]);
  behind.add('n1');
  restart('n1');
  expect(damagePolicy.mayDamage('n3')).toBe(false);
  behind.delete('n1');
  expect(damagePolicy.mayDamage('n3')).toBe(true);
});
