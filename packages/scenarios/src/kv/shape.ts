/** The workload and settings of a run, derived from its seed. Sizes are tiny, so that every mechanism runs often. */
import type { RangesConfig } from '@quorate/cluster/ranges';
import { parseSeed, SeededStream } from '@quorate/sim/random';

export const KV_WORKLOADS = ['lists', 'bank', 'counters', 'events'] as const;
export type KvWorkloadName = (typeof KV_WORKLOADS)[number];

export interface KvShape {
  readonly clients: number;
  /** Concurrent callers per client. */
  readonly callers: number;
  /** Callers within each node's process. They stay with a node that is cut off, and die with it. */
  readonly localCallers: number;
  readonly meanPauseMs: number;
  readonly workloads: readonly KvWorkloadName[];
  /** The number of lists, accounts and counters. */
  readonly keys: number;
  /** The number of splits before the faults begin. With none, the faults also hit the store's first start. */
  readonly initialSplits: number;
  /** The mean interval between an operator's splits, merges and drains. */
  readonly meanOperationMs: number;
  /** Whether the nodes keep their keys in a storage engine. */
  readonly hasEngine: boolean;
  /** The callers of a bulk load of ascending keys, which makes ranges split at their end. */
  readonly loaders: number;
  readonly segmentBytes: number;
  readonly ranges: RangesConfig;
}

export function drawKvShape(seed: string): KvShape {
  const random = new SeededStream(parseSeed(seed), 'shape of kv');
  const snapshotEntries = random.pick([10, 40, 1000]);
  return {
    clients: random.between(1, 3),
    callers: random.between(1, 3),
    localCallers: random.pick([0, 1]),
    meanPauseMs: random.pick([5, 20, 80]),
    workloads: KV_WORKLOADS.filter((name) => name === 'lists' || random.chance(0.6)),
    keys: random.pick([3, 6, 12]),
    initialSplits: random.pick([0, 2, 4]),
    meanOperationMs: random.pick([100, 500, 3000]),
    hasEngine: random.chance(0.4),
    segmentBytes: random.pick([16_384, 1_048_576]),
    ranges: {
      rangeBytesMax: random.pick([8000, 1_000_000]),
      rangeOperationsMax: random.pick([60, 10_000]),
      retentionMs: random.pick([300, 1500, 10_000]),
      mergeAfterMs: random.pick([1000, 300_000]),
      replaceAfterMs: random.pick([2000, 300_000]),
      raft: {
        electionTimeoutMs: random.pick([200, 400]),
        heartbeatIntervalMs: 80,
        snapshotEntries,
        trailingEntries: random.pick([0, snapshotEntries]),
      },
    },
    loaders: random.pick([0, 0, 3]),
  };
}
