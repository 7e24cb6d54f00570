import type { Address, Env } from '@quorate/env';
import { type Configuration, isVoter, membersOf, NodeId } from '@quorate/patterns/consensus/raft';
import { type Client, connect } from '../../client/client.ts';
import { formatAddress } from '../../protocol/addresses.ts';
import { CoreError } from '../../protocol/errors.ts';
import { learnerNameAt } from '../../protocol/learner-name.ts';
import type { MemberRecord } from '../../protocol/requests.ts';
import { type LogOwner, readDataDirectoryOwner } from '../../storage/index.ts';
import { type CoreNodeConfig, NodeConfigError } from '../config.ts';
import { readOrigin } from '../recovery/origin.ts';
import { retryUntilAborted } from '../waiting.ts';
import { clusterIdOf, founderIdOf } from './founder-ids.ts';
import { type LeaderReport, leaderReport } from './leader-report.ts';
import { recognize } from './recognize-directory.ts';

/** A node's ids, and the membership that it starts with if its disk is empty. */
export interface NodeIdentity {
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** The members known before any are read from the log. */
  readonly known: readonly MemberRecord[];
  /** The initial Raft configuration. Empty on a joining node. */
  readonly initial: Configuration;
  /** Whether the node is a new learner that was added through the etcd API. */
  readonly isGivenLearner?: boolean;
  /** Whether the node takes over the id of a voter that may have voted before. */
  readonly isGivenVoter?: boolean;
}

const EMPTY_CONFIGURATION: Configuration = { voters: [], outgoing: [], learners: [], learnersNext: [] };
/** Timeout of one attempt to join. */
const JOIN_TIMEOUT_MS = 10_000;

/** Builds the member record that this node announces. */
export function ownRecord(config: CoreNodeConfig, nodeId: NodeId, bound: Address): MemberRecord {
  const address = config.advertise ?? config.initialCluster?.[config.name];
  const chosen = config.listen.port === 0 ? { host: config.listen.host, port: bound.port } : config.listen;
  const peerAddress = address === undefined || config.listen.port === 0 ? formatAddress(chosen) : address;
  return { id: nodeId, name: config.name, peerAddress, clientUrls: config.clientUrls ?? [] };
}

export async function identify(env: Env, config: CoreNodeConfig): Promise<NodeIdentity> {
  const owner = await readDataDirectoryOwner(env, config.dataDirectory);
  if (config.join !== undefined && config.join.length > 0) {
    return owner === undefined ? join(env, config) : memberAgain(owner);
  }
  const origin = await readOrigin(env.disk, config.dataDirectory);
  const founding = founder(config, origin);
  // Compare the ids, because a node that joined later may have a founding member's name.
  if (owner === undefined || (owner.clusterId === founding.clusterId && owner.nodeId === founding.nodeId))
    return founding;
  const recognized = await recognize(env, config, owner, origin);
  // Opening the directory will fail with an error that names its owner.
  if (recognized === undefined) return founding;
  const { founders } = recognized;
  env.log.info('initialCluster is ignored: this node is already a member', { node: config.name });
  // A node that joined later is not among the founding members.
  if (founders?.[config.name] === undefined) return memberAgain(owner);
  return founder({ ...config, initialCluster: founders }, origin);
}

/** The identity of a restarting member, whose membership is in its data directory. */
function memberAgain({ clusterId, nodeId }: LogOwner): NodeIdentity {
  return { clusterId, nodeId: NodeId.of(nodeId), known: [], initial: EMPTY_CONFIGURATION };
}

/** The identity of a founding member. `origin` identifies the backup that the cluster starts from, if any. */
export function founder(
  config: Pick<CoreNodeConfig, 'name' | 'initialCluster' | 'clusterToken'>,
  origin: string | undefined,
): NodeIdentity {
  const founders = config.initialCluster ?? {};
  const clusterId = clusterIdOf(founders, config.clusterToken ?? 'quorate', origin);
  const known = Object.entries(founders)
    .map(([name, peerAddress]) => ({ id: founderIdOf(clusterId, name), name, peerAddress, clientUrls: [] }))
    .sort((a, b) => a.id - b.id);
  const voters = known.map(({ id }) => id);
  return { clusterId, nodeId: founderIdOf(clusterId, config.name), known, initial: { ...EMPTY_CONFIGURATION, voters } };
}

/** Gets this node's id from a running cluster, and adds the node as a learner unless it has been added already. */
async function join(env: Env, config: CoreNodeConfig): Promise<NodeIdentity> {
  const own = ownRecord(config, NodeId.of(0), config.listen);
  if (config.listen.port === 0) {
    throw new NodeConfigError('listen', 'port 0 cannot be used with join: the others could not find this node');
  }
  const { join: endpoints = [], signal } = config;
  const say = (last: CoreError): void => {
    env.log.warn('waiting to join the cluster', { node: own.name, join: endpoints.join(), reason: last.message });
  };
  return retryUntilAborted(env, { what: 'join', signal, say }, () => requestMembership(env, endpoints, own, config));
}

async function requestMembership(
  env: Env,
  endpoints: readonly string[],
  own: MemberRecord,
  { signal, joinUser }: Pick<CoreNodeConfig, 'signal' | 'joinUser'>,
): Promise<NodeIdentity> {
  await using client = await connect({ env, endpoints, timeoutMs: JOIN_TIMEOUT_MS, name: own.name, ...joinUser });
  const member = placeOf(own, await client.cluster.members());
  let id: number | undefined;
  let isGivenVoter = false;
  if (member !== undefined) {
    const report = await leaderReport(client);
    if (report === undefined) {
      const message = `no leader is available to confirm that the member ${own.name} is expected`;
      throw new CoreError('no-leader', message, { retryable: true });
    }
    id = await reusableId(client, report, member);
    isGivenVoter = id !== undefined && isVoter(report.configuration, NodeId.of(id));
  }
  id ??= (await client.cluster.addMember(own, { learner: true, signal })).id;
  const known = (await client.cluster.members()).map(({ isLearner: _, ...record }) => record);
  const isGivenLearner = member?.id === id && member.name === learnerNameAt(own.peerAddress);
  return {
    clusterId: client.clusterId,
    nodeId: NodeId.of(id),
    known,
    initial: EMPTY_CONFIGURATION,
    isGivenLearner,
    isGivenVoter,
  };
}

/**
 * Finds this node's member record by name. A member added through the etcd API has no name yet, and matches by address.
 */
function placeOf<M extends MemberRecord>({ name, peerAddress }: MemberRecord, members: readonly M[]): M | undefined {
  const names = ['', learnerNameAt(peerAddress)];
  const unnamed = members.find((member) => names.includes(member.name) && member.peerAddress === peerAddress);
  return members.find((member) => member.name === name) ?? unnamed;
}

/**
 * Decides whether a node with an empty disk may use an existing member's id. Returns the id, or `undefined` if the node
 * must be added as a new member.
 *
 * - A member that has replicated data has forgotten its votes, so joining fails.
 * - A learner that the leader has never heard from cannot have voted, so its id is used.
 * - A voter that the leader has never heard from may have voted, so it is removed and added again.
 * - A record without a Raft member is left from an interrupted addition, which is repeated.
 *
 * With authentication, only root may remove a voter. An unnamed voter that root added through the etcd API is then used
 * as it is, like a founding member with a new disk.
 */
async function reusableId(
  client: Client,
  report: LeaderReport,
  { id, name }: MemberRecord,
): Promise<number | undefined> {
  const { configuration, progress } = report;
  if (!membersOf(configuration).has(NodeId.of(id))) return undefined;
  if (progress.find((peer) => peer.id === id)?.matchIndex !== 0) {
    const message = `the member ${name} (${id}) has already replicated data, but this data directory is empty: remove that member, then join again`;
    throw new CoreError('member-exists', message);
  }
  if (!isVoter(configuration, NodeId.of(id))) return id;
  try {
    await client.cluster.removeMember(id);
    return undefined;
  } catch (error) {
    const isForRoot = error instanceof CoreError && ['user-empty', 'permission-denied'].includes(error.code);
    if (isForRoot && name === '') return id;
    throw error;
  }
}
