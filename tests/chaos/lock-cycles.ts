/** Runs a long lock-only workload on a cluster, and samples the nodes' memory and disk usage. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@quorate/cluster/client';
import type { Env } from '@quorate/env';
import type { ProcessCluster, ProcessNode } from './process-cluster.ts';

/** The history left by one cycle: a put, a delete and a lease. */
const HISTORY_BYTES_PER_CYCLE = 400;
const WORKERS = 200;
/** Timeout per request. It is generous because these tests do not measure speed. */
const TIMEOUT_MS = 60_000;

export interface Sample {
  readonly cycles: number;
  readonly seconds: number;
  /** One entry per node. */
  readonly residentBytes: readonly number[];
  readonly diskBytes: readonly number[];
}

/** Returns the number of cycles whose history would fill `quotaBytes` without compaction. */
export function cyclesToFill(quotaBytes: number): number {
  return Math.ceil(quotaBytes / HISTORY_BYTES_PER_CYCLE);
}

/**
 * Acquires and releases locks `count` times as fast as possible, taking `samples` evenly spaced samples. Rejects if a
 * lock request fails.
 */
export async function cycleLocks(
  env: Env,
  cluster: ProcessCluster,
  { count, samples, report }: { count: number; samples: number; report?: (sample: Sample) => void },
): Promise<readonly Sample[]> {
  await using client = await connect({ env, endpoints: cluster.endpoints, timeoutMs: TIMEOUT_MS });
  const startedAt = performance.now();
  const taken: Sample[] = [];
  let next = 0;
  const work = async (worker: number): Promise<void> => {
    while (next < count) {
      next += 1;
      const lock = await client.lock(`jobs/${worker}`);
      await lock.release();
      if (next < ((taken.length + 1) * count) / samples) continue;
      const seconds = (performance.now() - startedAt) / 1000;
      const { nodes } = cluster;
      const sample = { cycles: next, seconds, residentBytes: nodes.map(resident), diskBytes: nodes.map(onDisk) };
      taken.push(sample);
      report?.(sample);
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, (_, worker) => work(worker)));
  return taken;
}

/** Returns a node's resident memory in bytes on Linux, and NaN elsewhere. */
function resident({ child }: ProcessNode): number {
  if (process.platform !== 'linux') return Number.NaN;
  const kilobytes = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${child?.pid}/status`, 'utf8'))?.[1];
  return Number(kilobytes) * 1024;
}

function onDisk({ dataDir }: ProcessNode): number {
  const files = readdirSync(dataDir, { recursive: true, encoding: 'utf8' });
  return files.reduce((sum, file) => sum + sizeOf(join(dataDir, file)), 0);
}

/** Returns 0 for a file that was deleted after the directory was listed. */
function sizeOf(file: string): number {
  const found = statSync(file, { throwIfNoEntry: false });
  return found?.isFile() === true ? found.size : 0;
}
