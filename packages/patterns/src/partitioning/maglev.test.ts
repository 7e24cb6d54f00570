/**
 * Checks that `Maglev` builds the same tables as Envoy. The expected tables come from Envoy's tests in
 * test/extensions/load_balancing_policies/maglev (Basic, BasicWithHostName, Weighted and the LocalityWeighted cases).
 */
import { describe, expect, test } from 'vitest';
import { type Hash64, xxHash64 } from '../integrity/index.ts';
import { Maglev, type PlacementNode } from './index.ts';

const tableOf = (maglev: Maglev): number[] =>
  Array.from({ length: maglev.tableSize }, (_, i) => maglev.nodes.findIndex(({ id }) => id === maglev.ownerOfHash(i)));
const named = (count: number): PlacementNode[] => Array.from({ length: count }, (_, i) => ({ id: `n${i}` }));
const weighted = (...weights: number[]): PlacementNode[] =>
  weights.map((weight, i) => ({ id: `127.0.0.1:9${i}`, weight }));

/** A direct port of Envoy's `normalizeHostWeights` and `constructImplementationInternals`, with 64-bit integers. */
function envoyTable(nodes: readonly PlacementNode[], size: number): number[] {
  const hashOf = (id: string, seed: number): bigint => {
    const hash: Hash64 = { high: 0, low: 0 };
    xxHash64(new TextEncoder().encode(id), hash, seed);
    return BigInt(hash.high) * 2n ** 32n + BigInt(hash.low);
  };
  const parts = nodes.map(({ weight = 1 }) => weight / nodes.reduce((sum, node) => sum + (node.weight ?? 1), 0));
  const targets = nodes.map(() => 0);
  const tries = nodes.map(() => 0n);
  const table = new Map<number, number>();
  for (let round = 1; table.size < size; round++)
    nodes.forEach(({ id }, node) => {
      if (table.size === size || round * parts[node]! < targets[node]!) return;
      targets[node]! += Math.max(...parts);
      for (let placed = false; !placed; tries[node]! += 1n) {
        const skip = (hashOf(id, 1) % BigInt(size - 1)) + 1n;
        const place = Number((hashOf(id, 0) + skip * tries[node]!) % BigInt(size));
        placed = !table.has(place);
        if (placed) table.set(place, node);
      }
    });
  return Array.from({ length: size }, (_, place) => table.get(place)!);
}

describe('maglev', () => {
  test('builds the tables that Envoy builds', () => {
    const addresses = [0, 1, 2, 3, 4, 5].map((i) => ({ id: `127.0.0.1:9${i}` }));
    expect(tableOf(Maglev.of(addresses, { tableSize: 7 }))).toEqual([2, 4, 0, 1, 5, 0, 3]);
    const names = [0, 1, 2, 3, 4, 5].map((i) => ({ id: `9${i}` }));
    expect(tableOf(Maglev.of(names, { tableSize: 7 }))).toEqual([2, 5, 0, 3, 4, 1, 0]);
  });

  test('builds the weighted tables that Envoy builds', () => {
    const table = (...weights: number[]): number[] => tableOf(Maglev.of(weighted(...weights), { tableSize: 17 }));
    expect(table(1, 2)).toEqual([1, 0, 0, 1, 0, 1, 1, 0, 1, 1, 1, 1, 1, 0, 1, 0, 1]);
    expect(table(1, 1)).toEqual([1, 0, 0, 1, 0, 1, 1, 0, 0, 1, 0, 1, 0, 0, 1, 0, 1]);
    expect(table(8, 2)).toEqual([1, 0, 0, 0, 0, 0, 1, 0, 0, 1, 0, 1, 0, 0, 0, 0, 0]);
  });

  test('rounds weights as Envoy does, which decides who takes a turn when two are due at once', () => {
    for (const weights of [
      [1, 1, 1, 1, 1, 1, 1],
      [3, 4, 3, 3, 4, 2, 2, 1, 3],
      [10, 1, 7, 3, 3],
    ]) {
      const nodes = weighted(...weights);
      expect(tableOf(Maglev.of(nodes, { tableSize: 1009 }))).toEqual(envoyTable(nodes, 1009));
    }
  });

  test('gives nodes of equal weight the same number of slots, within one', () => {
    const counts = [...Maglev.of(named(30), { tableSize: 1009 }).shares().values()].map((share) =>
      Math.round(share * 1009),
    );
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBe(1009);
  });

  test('moves few other keys when a node is added or removed', () => {
    const before = Maglev.of(named(20), { tableSize: 10_007 });
    const after = before.without('n3');
    let unnecessary = 0;
    for (let i = 0; i < 10_007; i++)
      if (before.ownerOfHash(i) !== 'n3' && before.ownerOfHash(i) !== after.ownerOfHash(i)) unnecessary += 1;
    expect(unnecessary / 10_007).toBeLessThan(0.03);
    expect(unnecessary).toBeGreaterThan(0);
    expect(tableOf(after.with({ id: 'n3' }))).toEqual(tableOf(before));
    expect(before.without('nobody')).toBe(before);
  });

  test('rejects invalid table sizes', () => {
    for (const tableSize of [8, 1, 0, 3, 9.5, 5_000_039])
      expect(() => Maglev.of(named(5), { tableSize })).toThrow(/prime/);
    expect(tableOf(Maglev.of(named(1), { tableSize: 2 }))).toEqual([0, 0]);
  });
});

test('treats a signed hash as unsigned', () => {
  const maglev = Maglev.of([{ id: 'a' }, { id: 'b' }, { id: 'c' }]);
  for (let i = 0; i < 50; i++) {
    const hash = Math.imul(i, 0x9e3779b1);
    expect(maglev.ownerOfHash(hash)).toBe(maglev.ownerOfHash(hash >>> 0));
  }
});
