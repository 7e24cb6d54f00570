import { createNodeEnv } from '@quorate/env/node';
import { afterAll, expect, test } from 'vitest';
import { cycleLocks, cyclesToFill, type Sample } from './lock-cycles.ts';
import { ProcessCluster } from './process-cluster.ts';

const env = createNodeEnv({ log: { level: 'error' } });
afterAll(() => env[Symbol.dispose]());

const MB = 1_000_000;
/** A smaller quota shortens the test, but usage only levels off after a node has accumulated its 80 MB or so of log. */
const QUOTA_BYTES = Number(process.env['QUOTA_BYTES'] ?? 64 * 1024 * 1024);
const TIMES = Number(process.env['TIMES'] ?? 10);
/**
 * Frequent snapshots make disk usage rise and fall many times. The long election timeout avoids unrelated elections.
 */
const SETTINGS = { electionTimeoutMs: 3000, heartbeatIntervalMs: 300, snapshotEntries: 1000 };
/**
 * Allowed growth from the third to the last quarter, each sampled ten times. Disk usage is a sawtooth between 40 and
 * 120 MB, while ten times that much is written.
 */
const GROWTH_MAX = 1.25;

test('memory and disk usage stay bounded while lock history worth ten times the quota is written', async () => {
  await using cluster = await ProcessCluster.start(3, { quotaBytes: QUOTA_BYTES, ...SETTINGS });
  const samples = await cycleLocks(env, cluster, {
    count: TIMES * cyclesToFill(QUOTA_BYTES),
    samples: 40,
    report: (sample) => console.info(shown(sample)),
  });
  const third = samples.slice(20, 30);
  const last = samples.slice(30);
  for (const node of cluster.nodes.keys()) {
    const memory = most(last, (at) => at.residentBytes[node]!) / most(third, (at) => at.residentBytes[node]!);
    const disk = most(last, (at) => at.diskBytes[node]!) / most(third, (at) => at.diskBytes[node]!);
    console.info(`n${node + 1}: memory ×${memory.toFixed(2)}, disk ×${disk.toFixed(2)}`);
    expect(memory).toBeLessThan(GROWTH_MAX);
    expect(disk).toBeLessThan(GROWTH_MAX);
  }
}, 7_200_000);

function most(samples: readonly Sample[], of: (sample: Sample) => number): number {
  return Math.max(...samples.map(of));
}

function shown({ cycles, seconds, residentBytes, diskBytes }: Sample): string {
  const megabytes = (bytes: readonly number[]): string => bytes.map((b) => (b / MB).toFixed(0)).join(' ');
  return `${cycles} cycles, ${seconds.toFixed(0)} s: memory ${megabytes(residentBytes)} MB, disk ${megabytes(diskBytes)} MB`;
}
