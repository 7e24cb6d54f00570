/** Opens the core's log and snapshots, and starts its Raft group. */
import type { Histogram } from '@quorate/env';
import type { ServedMachine } from '../core/service/served-machine.ts';
import { type RaftGroup, RaftHost } from '../raft/index.ts';
import {
  type DataDirectory,
  GroupId,
  HistoryFile,
  hasLostItsLog,
  markBegun,
  NEW_DISK,
  openLogStore,
  openSnapshotStore,
  type SnapshotStore,
  StorageError,
} from '../storage/index.ts';
import type { NodeTransport } from '../transport/index.ts';
import { HISTORIES_SINCE } from '../wire/index.ts';
import { logCatchingUp } from './health/catching-up-log.ts';
import { logRoles } from './health/role-log.ts';
import type { NodeContext } from './node-context.ts';

/** The Raft group of the consistent core. */
const CORE_GROUP: GroupId = GroupId.of(0);

interface CoreGroupParts {
  readonly directory: DataDirectory;
  readonly machine: ServedMachine;
  readonly transport: NodeTransport;
  readonly logWrites: Histogram;
}

export async function startCoreGroup(
  node: NodeContext,
  { directory, machine, transport, logWrites }: CoreGroupParts,
): Promise<{ readonly host: RaftHost; readonly group: RaftGroup }> {
  const { env, config, identity } = node;
  const owner = { clusterId: identity.clusterId, nodeId: identity.nodeId };
  const snapshots = await openSnapshotStore(env, directory.snapshotsPath, owner);
  const histories = await HistoryFile.open(env.disk, directory.path, owner.clusterId);
  node.onStop(() => histories.close());
  const loss = await lossOf(node, directory, snapshots);
  const log = await openLogStore(env, directory.logPath, {
    ...config.storage,
    ...owner,
    loss,
    writes: logWrites,
  });
  node.onStop(() => log.close());
  await markBegun(env.disk, directory);
  const host = new RaftHost({
    env,
    self: owner.nodeId,
    transport,
    log,
    snapshots,
    histories: {
      store: histories,
      mayDraw: () => transport.peers.every(({ id }) => transport.versionOf(id)! >= HISTORIES_SINCE),
    },
    onFatal: (reason) => node.fail(reason),
    slicePauseMs: config.slices?.pauseMs,
    ...(config.createKernel === undefined ? {} : { createKernel: config.createKernel }),
  });
  const group = await host.addGroup(CORE_GROUP, machine, config.raft ?? {}, identity.initial);
  transport.setHistory(group.history);
  group.onChange(() => transport.setHistory(group.history));
  logRoles(group, env.log, config.name);
  logCatchingUp(group, env.log, config.name);
  return { host, group };
}

/**
 * Describes the data that a node without a log may have lost. Returns `undefined` for a new learner, which had none.
 */
async function lossOf(
  { env, identity }: NodeContext,
  directory: DataDirectory,
  snapshots: SnapshotStore,
): Promise<string | undefined> {
  const { initial, nodeId } = identity;
  const isVoter = initial.voters.length > 0 || identity.isGivenVoter === true;
  if (!(await hasLostItsLog(env.disk, directory))) return isVoter ? NEW_DISK : undefined;
  const gone = `${directory.logPath} is gone, so this node has lost writes that it acknowledged`;
  const { voters } = snapshots.latest(CORE_GROUP)?.configuration ?? initial;
  if (voters.every((id) => id === nodeId) && voters.length > 0) {
    const advice =
      'put the directory back, restore a backup into another directory (quorate snapshot restore), or continue with the remaining data (quorate recover)';
    throw new StorageError('damaged', `${gone}, and no other member has them: ${advice}`);
  }
  return gone;
}
