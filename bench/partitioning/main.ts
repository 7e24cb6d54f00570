/**
 * `npm run bench -- partitioning`: measures balance, key movement and lookup cost. Prints the tables of
 * bench/tables/placement.md.
 */
import { CONTENDERS, type Contender } from './contenders.ts';

export interface PartitioningSize {
  readonly keys: number;
  readonly nodes: readonly number[];
  readonly runs: number;
}

interface Row {
  readonly name: string;
  readonly heaviest: number;
  readonly deviation: number;
  readonly moved: number;
  readonly unnecessary: number;
  readonly lookupNs: number;
  readonly buildMs: number;
}

/** Prints one table per node count and returns exit status 0. */
export function benchPartitioning(size: PartitioningSize, print: (text: string) => void): number {
  // Generate the keys in scrambled order.
  const keys = Array.from({ length: size.keys }, (_, i) => `user:${(i * 7919) % size.keys}:profile`);
  print(
    `${size.keys} keys. Peak load and deviation are relative to the mean node load. Moved: keys that move when a node is added.`,
  );
  print('Moved needlessly: keys that move between existing nodes. Lookup times are the best of all runs.');
  for (const count of size.nodes) {
    print('');
    print(
      `### ${count} nodes (ideal movement ${percent(1 / (count + 1))}, deviation of random placement ${percent(Math.sqrt((count - 1) / size.keys))})`,
    );
    print('');
    print('| Method | State | Peak load | Deviation | Moved | Moved needlessly | Lookup | Build |');
    print('|---|---|---|---|---|---|---|---|');
    for (const contender of CONTENDERS) {
      const row = measure(contender, count, keys, size.runs);
      print(
        `| ${row.name} | ${contender.state} | ${row.heaviest.toFixed(3)} | ${percent(row.deviation)} | ${percent(row.moved)} | ${percent(row.unnecessary)} | ${row.lookupNs.toFixed(0)} ns | ${row.buildMs.toFixed(1)} ms |`,
      );
    }
  }
  return 0;
}

function measure(contender: Contender, count: number, keys: readonly string[], runs: number): Row {
  const started = performance.now();
  const before = contender.build(count, keys);
  const buildMs = performance.now() - started;
  const after = contender.build(count + 1, keys);
  const loads = new Map<string, number>();
  let moved = 0;
  let unnecessary = 0;
  for (const key of keys) {
    const from = before(key);
    const to = after(key);
    loads.set(from, (loads.get(from) ?? 0) + 1);
    if (from === to) continue;
    moved += 1;
    if (to !== `node-${count}`) unnecessary += 1;
  }
  const mean = keys.length / count;
  const counts = Array.from({ length: count }, (_, i) => loads.get(`node-${i}`) ?? 0);
  return {
    name: contender.name,
    heaviest: Math.max(...counts) / mean,
    deviation: Math.sqrt(counts.reduce((sum, load) => sum + (load / mean - 1) ** 2, 0) / count),
    moved: moved / keys.length,
    unnecessary: unnecessary / keys.length,
    lookupNs: Math.min(...Array.from({ length: runs }, () => lookupTime(before, keys))),
    buildMs,
  };
}

function lookupTime(ownerOf: (key: string) => string, keys: readonly string[]): number {
  let seen = 0;
  const started = performance.now();
  for (const key of keys) seen += ownerOf(key).length;
  const ns = ((performance.now() - started) * 1e6) / keys.length;
  if (seen === 0) throw new Error('the lookups returned no owners');
  return ns;
}

function percent(part: number): string {
  return `${(part * 100).toFixed(2)} %`;
}
