import type { Core, CoreStatus, StoreHealth } from '@quorate/cluster/core';
import { histogramMetric, type Metric } from '@quorate/env';

/** The response of `/status`, which `quorate status` displays. */
export interface NodeStatus {
  readonly name: string;
  readonly version: string;
  readonly pid: number;
  readonly clusterId: number;
  readonly memberId: number;
  /** The node's Raft role, or `learner`, or `removed` if it is no longer a member. */
  readonly role: string;
  readonly term: number;
  /** The leader's name, or its id if the name is not known yet. Null without a leader. */
  readonly leader: string | null;
  readonly leaderId: number | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly sizeBytes: number;
  readonly quotaBytes: number;
  readonly damaged: boolean;
  /** The health of each store. Absent if there is no node behind the core. */
  readonly stores?: readonly StoreHealth[];
  readonly alarms: readonly { readonly alarm: string; readonly memberId: number }[];
  readonly members: readonly {
    readonly id: number;
    readonly name: string;
    readonly peerAddress: string;
    readonly clientUrls: readonly string[];
    readonly isLearner: boolean;
    /** How many of the leader's log entries the member has not acknowledged. Null unless this node is the leader. */
    readonly lag: number | null;
  }[];
}

function roleOf({ removed, raft, memberId }: CoreStatus): string {
  if (removed === true) return 'removed';
  return raft.configuration.learners.some((id) => Number(id) === memberId) ? 'learner' : raft.role;
}

/** Builds the response of `/status` from the core's state. */
export function nodeStatus(core: Pick<Core, 'status' | 'members'>, pid: number): NodeStatus {
  const { raft, ...status }: CoreStatus = core.status;
  const matchOf = new Map(raft.progress.map((peer) => [Number(peer.id), peer.matchIndex]));
  const members = core.members.map((member) => {
    const match = member.id === status.memberId ? raft.lastIndex : matchOf.get(member.id);
    return {
      id: member.id,
      name: member.name,
      peerAddress: member.peerAddress,
      clientUrls: member.clientUrls,
      isLearner: member.isLearner,
      lag: raft.role === 'leader' && match !== undefined ? Math.max(0, raft.lastIndex - match) : null,
    };
  });
  const leader = members.find((member) => member.id === Number(raft.leader));
  return {
    name: status.name,
    version: status.version,
    pid,
    clusterId: status.clusterId,
    memberId: status.memberId,
    role: roleOf(core.status),
    term: raft.term,
    leader: raft.leader === undefined ? null : (leader?.name ?? String(raft.leader)),
    leaderId: raft.leader === undefined ? null : Number(raft.leader),
    commitIndex: raft.commitIndex,
    appliedIndex: raft.appliedIndex,
    lastIndex: raft.lastIndex,
    snapshotIndex: raft.snapshotIndex,
    revision: status.revision,
    compactRevision: status.compactRevision,
    sizeBytes: status.sizeBytes,
    quotaBytes: status.quotaBytes,
    damaged: raft.damaged,
    alarms: status.alarms,
    members,
  };
}

/**
 * Whether the member list contains this member's client URL. It is replicated some time after startup, and until then
 * clients that read the list cannot find the member.
 */
export function isAnnounced(core: Core, clientUrl: string | undefined): boolean {
  if (clientUrl === undefined) return true;
  const { memberId } = core.status;
  return core.members.some(({ id, clientUrls }) => id === memberId && clientUrls.includes(clientUrl));
}

const gauge = (name: string, help: string, value: number): Metric => ({
  name,
  help,
  type: 'gauge',
  samples: [{ value }],
});

/** Returns the metric families of the consensus core. Names end in their unit. */
export function coreMetrics(status: NodeStatus): Metric[] {
  return [
    gauge('quorate_core_is_leader', '1 on the leader, else 0.', status.role === 'leader' ? 1 : 0),
    gauge('quorate_core_has_leader', '1 while a leader is known, else 0.', status.leaderId === null ? 0 : 1),
    gauge('quorate_core_term', 'Current Raft term.', status.term),
    gauge('quorate_core_commit_index', 'Highest log index known to be committed.', status.commitIndex),
    gauge('quorate_core_applied_index', 'Highest log index applied to the state machine.', status.appliedIndex),
    gauge('quorate_core_last_index', 'Highest log index in the log.', status.lastIndex),
    gauge('quorate_core_snapshot_index', 'Log index of the newest snapshot.', status.snapshotIndex),
    gauge('quorate_core_revision', 'Revision of the key space.', status.revision),
    gauge('quorate_core_compact_revision', 'Revision up to which history is compacted.', status.compactRevision),
    gauge('quorate_core_size_bytes', 'Bytes of keys, values and bookkeeping in memory.', status.sizeBytes),
    gauge('quorate_core_quota_bytes', 'Bytes at which writes are refused.', status.quotaBytes),
    gauge('quorate_core_damaged', '1 while this node repairs a damaged log and does not vote.', status.damaged ? 1 : 0),
    {
      name: 'quorate_core_alarm',
      help: '1 for each raised alarm.',
      type: 'gauge',
      samples: status.alarms.map(({ alarm, memberId }) => ({ labels: { alarm, member: String(memberId) }, value: 1 })),
    },
    {
      name: 'quorate_core_member_lag_entries',
      help: 'On the leader: log entries that a member has not acknowledged.',
      type: 'gauge',
      // A member that has never started has no name.
      samples: status.members.flatMap(({ id, name, lag }) =>
        lag === null ? [] : [{ labels: { member: name === '' ? String(id) : name }, value: lag }],
      ),
    },
  ];
}

/** Returns the disk and peer network metrics, if the core measures them. */
export function measuredMetrics({ measured, members }: Pick<Core, 'measured' | 'members'>): Metric[] {
  if (measured === undefined) return [];
  const nameOf = (id: number): string => members.find((member) => member.id === id)?.name || String(id);
  const others = measured.members.map((member) => ({ ...member, labels: { member: nameOf(member.id) } }));
  return [
    histogramMetric('quorate_core_log_write_seconds', 'Time from a log write until it is on disk.', [
      { histogram: measured.logWrites },
    ]),
    histogramMetric(
      'quorate_core_member_round_trip_seconds',
      'Round-trip time to another member.',
      others.map(({ labels, roundTrips }) => ({ labels, histogram: roundTrips })),
    ),
    {
      name: 'quorate_core_member_unsent_messages_total',
      help: 'Messages to another member that could not be sent.',
      type: 'counter',
      samples: others.map(({ labels, unsent }) => ({ labels, value: unsent })),
    },
  ];
}
