import { seeded } from '../../testing/random.fixture.ts';
import type { ReplicationMode } from '../index.ts';
import { LogChaos } from './log-chaos.fixture.ts';
import { type Bug, LogCluster } from './log-cluster.fixture.ts';
import { Violation } from './log-invariants.fixture.ts';

export const semi = (followers: number): ReplicationMode => ({ kind: 'semi-synchronous', followers });
export const sync = (copiesMin: number): ReplicationMode => ({ kind: 'synchronous', copiesMin });
export const ASYNC: ReplicationMode = { kind: 'asynchronous' };

interface RunOptions {
  readonly mode: ReplicationMode;
  readonly replicas: number;
  /** The maximum number of disks to destroy. */
  readonly destroyedMax: number;
  readonly bug?: Bug;
  readonly lossAfterMs?: number;
}

/** Runs one seeded, reproducible simulation. Throws `Violation` if an invariant is broken. */
function run(seed: number, { destroyedMax, ...options }: RunOptions): LogCluster {
  const random = seeded(seed);
  const cluster = new LogCluster({ ...options, random, replica: { retainMax: 8 } });
  const slow = options.bug === 'persisted-before-disk' ? { slow: 8 } : {};
  const chaos = new LogChaos(cluster, random, { destroyedMax, releases: true, ...slow });
  cluster.failOver();
  for (let turn = 0; turn < 500; turn++) chaos.turn();
  cluster.settle();
  cluster.checkEqual();
  return cluster;
}

/** Runs the seeds from 1 to `seeds`, and returns their totals. */
export function runAll(seeds: number, options: RunOptions): { acknowledged: number; failovers: number; lost: number } {
  const sum = { acknowledged: 0, failovers: 0, lost: 0 };
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      const cluster = run(seed, options);
      sum.acknowledged += cluster.invariants.acknowledgedCount;
      sum.failovers += cluster.failoverCount;
      sum.lost += cluster.lostCount;
    } catch (error) {
      throw new Error(`seed ${seed} of ${JSON.stringify(options)}`, { cause: error });
    }
  }
  return sum;
}

/** Returns the invariants violated in the first `seeds` runs, stopping once `wanted` is violated. */
export function broken(seeds: number, options: RunOptions, wanted: string): Set<string> {
  const found = new Set<string>();
  for (let seed = 1; seed <= seeds && !found.has(wanted); seed++) {
    try {
      run(seed, options);
    } catch (error) {
      if (error instanceof Violation) found.add(error.invariant);
      else if (!(error instanceof Error && error.name === 'InvariantError')) throw error;
    }
  }
  return found;
}
