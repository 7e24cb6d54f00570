import { readdirSync } from 'node:fs';
import type { Core } from '@quorate/cluster/core';
import { formatMetrics, histogramMetric, type Metric } from '@quorate/env';
import type { Method } from '../grpc/method.ts';
import type { GrpcServerOptions } from '../grpc/server-options.ts';
import { etcdMemberId } from '../protobuf/ids.ts';

const STARTED_AT_SECONDS = (Date.now() - performance.now()) / 1000;

/**
 * Returns, in Prometheus text format, the etcd metrics that etcd's tools, published alerts and common dashboards use.
 */
export function metricsText(
  core: Core,
  grpc: Pick<GrpcServerOptions, 'methods' | 'counts'>,
  etcdVersion: string,
): string {
  return formatMetrics([
    ...serverMetrics(core, etcdVersion),
    ...measured(core),
    ...callMetrics(grpc),
    ...processMetrics(),
  ]);
}

const one = (type: Metric['type'], name: string, help: string, value: number): Metric => ({
  name,
  help,
  type,
  samples: [{ value }],
});

function serverMetrics({ status }: Core, etcdVersion: string): Metric[] {
  const { raft, memberId } = status;
  const isLearner = raft.configuration.learners.some((id) => Number(id) === memberId);
  return [
    one('gauge', 'etcd_server_has_leader', 'Whether a leader is known.', Number(raft.leader !== undefined)),
    one('gauge', 'etcd_server_is_leader', 'Whether this member is the leader.', Number(raft.leader === memberId)),
    one('gauge', 'etcd_server_is_learner', 'Whether this member is a learner.', Number(isLearner)),
    one(
      'counter',
      'etcd_server_leader_changes_seen_total',
      'Leader changes that this member has seen.',
      status.leaderChanges ?? 0,
    ),
    one('gauge', 'etcd_server_proposals_committed_total', 'The commit index.', raft.commitIndex),
    one('gauge', 'etcd_server_proposals_applied_total', 'The applied index.', raft.appliedIndex),
    one('gauge', 'etcd_server_proposals_pending', 'Writes in flight.', status.writesPending ?? 0),
    one('counter', 'etcd_server_proposals_failed_total', 'Writes that failed.', status.writesFailed ?? 0),
    one('gauge', 'etcd_server_quota_backend_bytes', 'The quota in bytes.', status.quotaBytes),
    one('gauge', 'etcd_mvcc_db_total_size_in_bytes', 'Size of the stored data in bytes.', status.sizeBytes),
    one('gauge', 'etcd_mvcc_db_total_size_in_use_in_bytes', 'Bytes in use.', status.sizeBytes),
    // The name used by dashboards written before etcd 3.4.
    one('gauge', 'etcd_debugging_mvcc_db_total_size_in_bytes', 'Size of the stored data in bytes.', status.sizeBytes),
    one('gauge', 'etcd_debugging_mvcc_current_revision', 'The current revision.', status.revision),
    one(
      'gauge',
      'etcd_debugging_mvcc_compact_revision',
      'The revision of the last compaction.',
      status.compactRevision,
    ),
    {
      name: 'etcd_server_version',
      help: 'The etcd version reported to clients.',
      type: 'gauge',
      samples: [{ labels: { server_version: etcdVersion }, value: 1 }],
    },
  ];
}

/** Returns the disk and peer network metrics. Members are labelled with their hexadecimal etcd ids. */
function measured({ measured }: Core): Metric[] {
  if (measured === undefined) return [];
  const members = measured.members.map((member) => ({
    ...member,
    labels: { To: etcdMemberId(member.id).toString(16) },
  }));
  return [
    histogramMetric('etcd_disk_wal_fsync_duration_seconds', 'Time from a log write until it is on disk.', [
      { histogram: measured.logWrites },
    ]),
    histogramMetric(
      'etcd_network_peer_round_trip_time_seconds',
      'Round-trip time to another member.',
      members.map(({ labels, roundTrips }) => ({ labels, histogram: roundTrips })),
    ),
    {
      name: 'etcd_network_peer_sent_failures_total',
      help: 'Messages to another member that could not be sent.',
      type: 'counter',
      samples: members.map(({ labels, unsent }) => ({ labels, value: unsent })),
    },
  ];
}

function typeOf(method: Method): string {
  if (method.kind === 'unary') return 'unary';
  return method.singleRequest === true ? 'server_stream' : 'bidi_stream';
}

/** Returns call counts and durations. Only completed calls are included, so a watch is counted when it ends. */
function callMetrics({ methods, counts }: Pick<GrpcServerOptions, 'methods' | 'counts'>): Metric[] {
  const labelled = Array.from(methods, ([path, method]) => {
    const [, grpc_service = '', grpc_method = ''] = path.split('/');
    return { method, labels: { grpc_type: typeOf(method), grpc_service, grpc_method } };
  });
  const samples = labelled.flatMap(({ method, labels }) => {
    const ended = counts?.of(method) ?? [];
    return ended.map(({ code, count }) => ({ labels: { ...labels, grpc_code: code }, value: count }));
  });
  const times = labelled.flatMap(({ method, labels }) => {
    const histogram = method.kind === 'unary' ? counts?.timesOf(method) : undefined;
    return histogram === undefined ? [] : [{ labels, histogram }];
  });
  return [
    { name: 'grpc_server_handled_total', help: 'Completed calls, by status code.', type: 'counter', samples },
    histogramMetric('grpc_server_handling_seconds', 'Duration of unary calls.', times),
  ];
}

function processMetrics(): Metric[] {
  const { user, system } = process.cpuUsage();
  const files = openFiles();
  return [
    one('gauge', 'process_resident_memory_bytes', 'Resident memory.', process.memoryUsage.rss()),
    one('counter', 'process_cpu_seconds_total', 'CPU time.', (user + system) / 1e6),
    one('gauge', 'process_start_time_seconds', 'Start time of the process since the Unix epoch.', STARTED_AT_SECONDS),
    ...(files === undefined ? [] : [one('gauge', 'process_open_fds', 'Open file descriptors.', files)]),
  ];
}

/** Returns the number of open file descriptors, or undefined on systems without `/proc`. */
function openFiles(): number | undefined {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    return undefined;
  }
}
