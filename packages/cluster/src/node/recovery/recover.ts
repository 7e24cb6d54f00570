import type { Env } from '@quorate/env';
import { FOUNDING_INDEX } from '../../raft/persistence/offline.ts';
import { foundedRecord, foundingIn } from '../../ranges/founding-record.ts';
import { foundingOf, foundRanges, type RangesPlan } from '../../ranges/offline/found-ranges.ts';
import { type RangesRecovery, Salvage } from '../../ranges/offline/salvage.ts';
import { SurvivingReplicas } from '../../ranges/offline/surviving-replicas.ts';
import { rangesOf } from '../../ranges/routing/router.ts';
import type { RangesConfig } from '../../ranges/settings.ts';
import { lockDataDirectory, RECOVERY_PLAN, readDataDirectoryOwner } from '../../storage/index.ts';
import { readText, replaceText } from '../../storage/text-file.ts';
import { type CoreNodeConfig, checkFounding, NodeConfigError } from '../config.ts';
import { founder } from '../membership/identity.ts';
import { MembersFile } from '../membership/members-file.ts';
import { freeName, isHalfReplaced, prepareReplacement, type Replacement, replaceData } from './replacement.ts';
import { foundWith } from './restore.ts';
import { readSurvivor } from './survivor.ts';

/** Options for turning a surviving member's directory into a new one-member cluster after the majority was lost. */
export interface RecoverConfig extends Pick<CoreNodeConfig, 'name' | 'dataDirectory' | 'clusterToken'> {
  /** This member alone, as name to `host:port`. Start it with the same value afterwards; other nodes then join it. */
  readonly initialCluster: Readonly<Record<string, string>>;
  /** Opens the storage engine of the transactional key-value store. Called only if the member kept its keys in one. */
  readonly openEngine?: RangesConfig['openEngine'];
}

/** The result of {@link recoverDataDirectory}. */
export interface RecoveryReport {
  readonly clusterId: number;
  readonly oldClusterId: number;
  readonly revision: number;
  readonly leases: number;
  /** The last index of the old log on this member. Among several survivors, the highest has the most data. */
  readonly lastIndex: number;
  /** The number of entries that were not known to be committed. The new cluster includes them. */
  readonly uncommitted: number;
  /** Why this member lacks entries that it acknowledged. Absent if it has all of them. */
  readonly damage?: string;
  /** Present if this member had replicas of the transactional key-value store. */
  readonly hadRanges?: true;
  /** What became of that store. Absent if it was never used. */
  readonly ranges?: RangesRecovery;
  /** The directory that the old content was moved to. */
  readonly kept: string;
}

/** Written once the new directory is complete, so that an interrupted swap can be resumed. */
type Plan = RecoveryReport & Replacement & { readonly origin: string };

/**
 * Turns a surviving member's data directory into a new one-member cluster.
 *
 * Keys, history and leases are kept, and new revisions are higher than all of the old cluster. Members, alarms and
 * client sessions are reset. The cluster gets a new id, so members of the old one are refused. Writes that only the
 * lost members had are gone, and there is no way to detect them. The transactional key-value store keeps every range of
 * which this member has a replica, and the other ranges start empty. CRDT stores are left as they are.
 *
 * The old content is untouched until the new one is complete. If the swap is interrupted, no node starts in the
 * directory until this function is called again.
 *
 * Rejects with `NodeConfigError`, `StorageError` (`in-use` while a node runs there) or `DiskError`.
 */
export async function recoverDataDirectory(env: Env, config: RecoverConfig): Promise<RecoveryReport> {
  checkFounding(config);
  const { dataDirectory: path, name, initialCluster } = config;
  if (Object.keys(initialCluster).length > 1) {
    const message = `a recovered cluster begins with one member: list only ${name}, and let the others join afterwards with empty directories`;
    throw new NodeConfigError('initialCluster', message);
  }
  if (!(await env.disk.exists(path))) throw new NodeConfigError('dataDirectory', `${path} does not exist`);
  await using _lock = await lockDataDirectory(env.disk, path);
  if (!(await isHalfReplaced(env.disk, path))) await prepare(env, config);
  const { origin, content, ...report } = JSON.parse((await readText(env.disk, `${path}/${RECOVERY_PLAN}`))!) as Plan;
  if (founder(config, origin).clusterId !== report.clusterId) {
    const message = `a recovery of ${path} was started with another name, address or token: use the same values to resume it`;
    throw new NodeConfigError('initialCluster', message);
  }
  await replaceData(env.disk, path, { kept: report.kept, ...(content === undefined ? {} : { content }) });
  return report;
}

/** Builds the new directory and writes the recovery plan. */
async function prepare(env: Env, config: RecoverConfig): Promise<void> {
  const { dataDirectory: path } = config;
  const owner = await readDataDirectoryOwner(env, path);
  const survivor = owner === undefined ? undefined : await readSurvivor(env, path, owner);
  if (owner === undefined || survivor === undefined) {
    throw new NodeConfigError('dataDirectory', `${path} holds no state of a cluster: there is nothing to recover`);
  }
  const { machine, lastIndex, uncommitted, damage } = survivor;
  // The random part makes two recoveries from copies of one directory yield different clusters.
  const origin = `recovered ${owner.clusterId} ${env.random.stream('recovery').uint32()}`;
  const dataDirectory = await prepareReplacement(env.disk, path);
  await using replicas = await SurvivingReplicas.read(env, `${path}/ranges`, owner, config.openEngine);
  const salvage = new Salvage(replicas.ranges);
  const { directory, boundMs } = replicas.directory;
  // This member's copy of the core may be older than the store.
  const timestamps =
    foundingIn((name) => machine.epochRecord(name))?.timestamps ??
    directory?.timestamps ??
    (replicas.ranges.length > 0 ? 'oracle' : undefined);
  const rangesPlan: RangesPlan | undefined = timestamps && {
    members: [founder(config, origin).nodeId],
    replicas: 1,
    timestamps,
    pinned: (directory === undefined ? [] : rangesOf(directory)).flatMap(({ start, isPinned }) =>
      isPinned && start !== '' ? start : [],
    ),
    boundMs: Math.max(boundMs, salvage.boundMs),
  };
  const founding = machine.foundingSnapshot(FOUNDING_INDEX, rangesPlan && [foundedRecord(foundingOf(rangesPlan))]);
  let ranges: RangesRecovery | undefined;
  const { clusterId } = await foundWith(env, { ...config, dataDirectory, origin }, founding, async (newOwner) => {
    if (rangesPlan === undefined) return;
    const keys = await foundRanges(env, `${dataDirectory}/ranges`, newOwner, rangesPlan, salvage.pages());
    ranges = { keys, ...salvage.report, unreadable: replicas.unreadable };
  });
  // The member list lets the node recognise the directory if it is started with its old settings.
  const members = new MembersFile(env, dataDirectory);
  members.save(founder(config, origin).known);
  await members.close();
  const plan: Plan = {
    origin,
    clusterId,
    oldClusterId: owner.clusterId,
    revision: machine.revision,
    leases: [...machine.leases].length,
    lastIndex,
    uncommitted,
    ...(damage === undefined ? {} : { damage }),
    ...((await env.disk.exists(`${path}/ranges`)) ? { hadRanges: true } : {}),
    ...(ranges === undefined ? {} : { ranges }),
    kept: await freeName(env.disk, `${path}/cluster-${owner.clusterId}`),
    content: await env.disk.list(dataDirectory),
  };
  const at = RECOVERY_PLAN.lastIndexOf('/');
  await replaceText(
    env.disk,
    `${path}/${RECOVERY_PLAN.slice(0, at)}`,
    RECOVERY_PLAN.slice(at + 1),
    JSON.stringify(plan),
  );
}
