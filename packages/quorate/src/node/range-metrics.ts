/** Prometheus metrics for the transactional key-value store. A node without replicas has none. */
import type { NodeRanges } from '@quorate/cluster/node';
import type { ReplicaSummary } from '@quorate/cluster/ranges';
import type { Metric } from '@quorate/env';

export function rangeMetrics(ranges: NodeRanges): readonly Metric[] {
  const counters = ranges.counters();
  if (counters === undefined) return [];
  const replicas = ranges.replicas();
  const metric = (name: string, type: Metric['type'], help: string, value: number): Metric => ({
    name: `quorate_kv_${name}`,
    type,
    help,
    samples: [{ value }],
  });
  const sum = (name: string, help: string, field: Exclude<keyof ReplicaSummary, 'range'>): Metric =>
    metric(
      name,
      'gauge',
      help,
      replicas.reduce((total, replica) => total + Number(replica[field]), 0),
    );
  return [
    metric('replicas', 'gauge', 'Raft groups of the key-value store with a replica on this node.', replicas.length),
    sum('leaders', 'Groups that this node leads.', 'isLeader'),
    sum('replicas_catching_up', 'Replicas that are new or have lost data, and do not vote yet.', 'isCatchingUp'),
    sum('size_bytes', 'Size of the replicas, including old versions.', 'sizeBytes'),
    sum('keys', 'Keys in the replicas.', 'keys'),
    sum('locks', 'Prepared transactions that hold locks in the replicas.', 'locks'),
    sum('unresolved_commits', 'Commits that other ranges have yet to confirm.', 'decisions'),
    metric(
      'batches_total',
      'counter',
      'Log entries proposed on this node, each a batch of commands.',
      counters.proposals,
    ),
    metric('log_writes_total', 'counter', 'Writes to the log that all replicas share.', counters.persists),
    metric('snapshots_sent_total', 'counter', 'Snapshots sent to other replicas.', counters.snapshotsSent),
  ];
}
