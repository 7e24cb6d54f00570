import type { Alarm, AlarmKind, CallOptions, Core } from '@quorate/cluster/core';
import { CoreError } from '@quorate/cluster/core';
import type { CallContext, Method, UnaryMethod } from '../grpc/method.ts';
import type { HeaderOnly } from '../messages/kv.ts';
import * as pb from '../messages/maintenance.ts';
import { etcdMemberId } from '../protobuf/ids.ts';
import { hashAsEtcd } from '../snapshot/hash.ts';
import { endOfTurn } from '../timers.ts';
import { toMaintenanceError } from '../translate/errors.ts';
import { safe } from '../translate/requests.ts';
import { clusterVersionOf, ETCD_VERSION } from '../version.ts';
import { callOptions, type Headers } from './call-support.ts';
import { downgradeMethod } from './downgrade.ts';
import { snapshotMethod } from './snapshot.ts';

const ALARM_ACTIONS: readonly ('activate' | 'deactivate' | undefined)[] = [undefined, 'activate', 'deactivate'];
const ALARM_KINDS: readonly (AlarmKind | undefined)[] = [undefined, 'no-space', 'corrupt'];

interface MaintenanceOptions {
  readonly etcdVersion?: string;
  /** Whether connections between nodes use TLS. */
  readonly hasSecurePeers?: boolean | undefined;
}

/** etcd's Maintenance service. As in etcd, some of its responses have no header. */
export function maintenanceService(
  core: Core,
  headers: Headers,
  { etcdVersion = ETCD_VERSION, hasSecurePeers = false }: MaintenanceOptions = {},
): [path: string, method: Method][] {
  const status: UnaryMethod<pb.Empty, pb.StatusResponse> = {
    kind: 'unary',
    request: pb.StatusRequest,
    response: pb.StatusResponse,
    handle: async () => statusOf(core, headers, etcdVersion),
  };
  const alarm: UnaryMethod<pb.AlarmRequest, pb.AlarmResponse> = {
    kind: 'unary',
    request: pb.AlarmRequest,
    response: pb.AlarmResponse,
    async handle(request, context) {
      const alarms = await changeAlarms(core, request, callOptions(context));
      return { header: undefined, alarms: alarms.map(toAlarmMember) };
    },
  };
  const defragment: UnaryMethod<pb.Empty, HeaderOnly> = {
    kind: 'unary',
    request: pb.DefragmentRequest,
    response: pb.DefragmentResponse,
    async handle() {
      const objection = core.users?.objectionToAdministration?.();
      if (objection !== undefined) throw objection;
      // There is nothing to defragment: space is released as soon as it is free.
      return { header: undefined };
    },
  };
  const hash: UnaryMethod<pb.Empty, pb.HashResponse> = {
    kind: 'unary',
    request: pb.HashRequest,
    response: pb.HashResponse,
    async handle() {
      const result = await core.hash(0);
      return { header: headers.at(result.revision), hash: result.hash };
    },
  };
  const hashKv: UnaryMethod<pb.HashKvRequest, pb.HashKvResponse> = {
    kind: 'unary',
    request: pb.HashKvRequest,
    response: pb.HashKvResponse,
    async handle({ revision }) {
      const result = await hashKeys(core, safe(revision));
      return {
        header: headers.at(result.revision),
        hash: result.hash,
        compactRevision: result.compactRevision,
        hashRevision: revision > 0 ? safe(revision) : result.revision,
      };
    },
  };
  const moveLeader: UnaryMethod<pb.MoveLeaderRequest, HeaderOnly> = {
    kind: 'unary',
    request: pb.MoveLeaderRequest,
    response: pb.MoveLeaderResponse,
    async handle({ targetId }, context) {
      const { raft, memberId } = core.status;
      if (raft.leader !== memberId) throw new CoreError('not-leader', `member ${memberId} is not the leader`);
      if (!Number.isSafeInteger(targetId))
        throw new CoreError('bad-leader-transferee', `member ${targetId} is not in this cluster`);
      await core.moveLeader(targetId, callOptions(context));
      return { header: undefined };
    },
  };
  return [
    ['/etcdserverpb.Maintenance/Status', status],
    ['/etcdserverpb.Maintenance/Alarm', withMaintenanceErrors(alarm)],
    ['/etcdserverpb.Maintenance/Defragment', withMaintenanceErrors(defragment)],
    ['/etcdserverpb.Maintenance/Hash', withMaintenanceErrors(hash)],
    ['/etcdserverpb.Maintenance/HashKV', withMaintenanceErrors(hashKv)],
    ['/etcdserverpb.Maintenance/Snapshot', snapshotMethod(core, hasSecurePeers)],
    ['/etcdserverpb.Maintenance/MoveLeader', moveLeader],
    ['/etcdserverpb.Maintenance/Downgrade', downgradeMethod(headers, clusterVersionOf(etcdVersion))],
  ];
}

/** Wraps a method so that authentication and permission errors have the form that etcd's Maintenance service uses. */
function withMaintenanceErrors<Q, A>(method: UnaryMethod<Q, A>): UnaryMethod<Q, A> {
  const handle = async (request: Q, context: CallContext): Promise<A> => {
    try {
      return await method.handle(request, context);
    } catch (error) {
      throw toMaintenanceError(error);
    }
  };
  return { ...method, handle };
}

/** Computes the key space hash that etcd would report for the same history. */
async function hashKeys(core: Core, revision: number): ReturnType<Core['hash']> {
  if (core.freeze === undefined) return await core.hash(revision);
  using view = core.freeze();
  const slices = hashAsEtcd(view, revision);
  for (;;) {
    const { value, done } = slices.next();
    if (done === true) return { hash: value, revision: view.revision, compactRevision: view.compactRevision };
    await new Promise<void>((resolve) => endOfTurn(resolve));
  }
}

function statusOf(core: Core, headers: Headers, etcdVersion: string): pb.StatusResponse {
  const { status } = core;
  const { raft, memberId } = status;
  // etcdctl 3.6 divides by the size, which is never 0 in etcd.
  const sizeBytes = Math.max(1, status.sizeBytes);
  const errors = status.alarms.map(
    (alarm) => `memberID:${etcdMemberId(alarm.memberId)} alarm:${ALARM_NAMES[alarm.alarm]} `,
  );
  if (raft.leader === undefined) errors.unshift('etcdserver: no leader');
  return {
    header: headers.at(status.revision),
    version: etcdVersion,
    dbSize: sizeBytes,
    leader: raft.leader ?? 0,
    raftIndex: raft.commitIndex,
    raftTerm: raft.term,
    raftAppliedIndex: raft.appliedIndex,
    errors,
    dbSizeInUse: sizeBytes,
    isLearner: raft.configuration.learners.some((id) => id === memberId),
    storageVersion: clusterVersionOf(etcdVersion),
    dbSizeQuota: status.quotaBytes,
    downgradeInfo: NO_DOWNGRADE,
  };
}

const NO_DOWNGRADE: pb.DowngradeInfo = { enabled: false, targetVersion: '' };

const ALARM_NAMES: Readonly<Record<AlarmKind, string>> = { 'no-space': 'NOSPACE', corrupt: 'CORRUPT' };

function toAlarmMember({ alarm, memberId }: Alarm): pb.AlarmMember {
  return { memberId, alarm: ALARM_KINDS.indexOf(alarm) };
}

/** Gets, raises or clears alarms as `request` specifies, and returns the alarms concerned. */
async function changeAlarms(core: Core, request: pb.AlarmRequest, options: CallOptions): Promise<readonly Alarm[]> {
  const alarm = ALARM_KINDS[request.alarm];
  if (request.action === pb.AlarmAction.get) {
    return core.status.alarms.filter((one) => alarm === undefined || one.alarm === alarm);
  }
  const action = ALARM_ACTIONS[request.action];
  if (action === undefined) throw new CoreError('invalid-request', `alarm action ${request.action} is not known`);
  if (request.alarm === 0) return [];
  if (alarm === undefined) throw new CoreError('invalid-request', `alarm ${request.alarm} is not known`);
  if (!Number.isSafeInteger(request.memberId))
    throw new CoreError('invalid-request', `member ${request.memberId} cannot be in this cluster`);
  const response = await core.write({ kind: 'alarm', action, alarm, memberId: request.memberId }, options);
  return response.alarms;
}
