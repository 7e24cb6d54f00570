import type { Address, Env } from '@quorate/env';
import { type Configuration, isVoter, membersOf, NodeId } from '@quorate/patterns/consensus/raft';
import { type Client, connect } from '../client/client.ts';
import { formatAddress } from '../protocol/addresses.ts';
import { CoreError } from '../protocol/errors.ts';
import { learnerNameAt } from '../protocol/learner-name.ts';
import type { MemberRecord } from '../protocol/requests.ts';
import { type LogOwner, readDataDirectoryOwner } from '../storage/index.ts';
import { type CoreNodeConfig, NodeConfigError } from './config.ts';
import { clusterIdOf, founderIdOf } from './founder-ids.ts';
import { type LeaderReport, leaderReport } from './leader-report.ts';
import { readOrigin } from './origin.ts';
import { recognize } from './own-directory.ts';
import { patiently } from './waiting.ts';

/** Who this node is, and what it starts from when its disk is empty. */
export interface NodeIdentity {
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** The members that this node knows without having asked anybody. */
  readonly known: readonly MemberRecord[];
  /** Raft's first configuration; nobody on a node that is to be added. */
  readonly initial: Configuration;
  /** It was added as a learner through etcd's interface, and is new there. */
  readonly isGivenLearner?: boolean;
  /** It takes the place of a voter, of which nobody knows whether it has voted. */
  readonly isGivenVoter?: boolean;
}

const NOBODY: Configuration = { voters: [], outgoing: [], learners: [], learnersNext: [] };
/** One attempt to join. */
const JOIN_TIMEOUT_MS = 10_000;

/** What this node is called, for the others. */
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
  // One that has joined may have the name of a founder.
  if (owner === undefined || (owner.clusterId === founding.clusterId && owner.nodeId === founding.nodeId))
    return founding;
  const recognized = await recognize(env, config, owner, origin);
  // Whose directory it is will be said when it is opened.
  if (recognized === undefined) return founding;
  const { founders } = recognized;
  env.log.info('initialCluster is not looked at: this node is a member already', { node: config.name });
  // One that joined later has no place among them.
  if (founders?.[config.name] === undefined) return memberAgain(owner);
  return founder({ ...config, initialCluster: founders }, origin);
}

/** Its directory knows the rest. */
function memberAgain({ clusterId, nodeId }: LogOwner): NodeIdentity {
  return { clusterId, nodeId: NodeId.of(nodeId), known: [], initial: NOBODY };
}

/** `origin`: what tells the snapshot that the cluster begins with, if any. */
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
  return { clusterId, nodeId: founderIdOf(clusterId, config.name), known, initial: { ...NOBODY, voters } };
}

/** Asks a running cluster who this node is there, and to be added, as a learner, if nobody has done so before. */
async function join(env: Env, config: CoreNodeConfig): Promise<NodeIdentity> {
  const own = ownRecord(config, NodeId.of(0), config.listen);
  if (config.listen.port === 0) {
    throw new NodeConfigError('listen', 'port 0 cannot be used with join: the others could not find this node');
  }
  const { join: endpoints = [], signal } = config;
  const say = (last: CoreError): void => {
    env.log.warn('waits for the cluster to join', { node: own.name, join: endpoints.join(), reason: last.message });
  };
  return patiently(env, { what: 'join', signal, say }, () => askForPlace(env, endpoints, own, config));
}

async function askForPlace(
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
      const message = `nobody leads who could say whether the member ${own.name} is expected`;
      throw new CoreError('no-leader', message, { retryable: true });
    }
    id = await placeFor(client, report, member);
    isGivenVoter = id !== undefined && isVoter(report.configuration, NodeId.of(id));
  }
  id ??= (await client.cluster.addMember(own, { learner: true, signal })).id;
  const known = (await client.cluster.members()).map(({ isLearner: _, ...record }) => record);
  const isGivenLearner = member?.id === id && member.name === learnerNameAt(own.peerAddress);
  return { clusterId: client.clusterId, nodeId: NodeId.of(id), known, initial: NOBODY, isGivenLearner, isGivenVoter };
}

/** By name; one that was added through etcd's interface has none before it has started, and is where it was said to be. */
function placeOf<M extends MemberRecord>({ name, peerAddress }: MemberRecord, members: readonly M[]): M | undefined {
  const names = ['', learnerNameAt(peerAddress)];
  const unnamed = members.find((member) => names.includes(member.name) && member.peerAddress === peerAddress);
  return members.find((member) => member.name === name) ?? unnamed;
}

/**
 * A member that has taken part before and now comes with an empty disk has forgotten its votes: it must not come back under its old id. Whether a voter
 * has is not known when the present leader has heard nothing of it; so it is replaced. A learner that nobody has heard of is new: it cannot have
 * voted. And one that has a record but no place (its addition was cut short) is to be added again.
 * Where there are users, only root replaces members. A place that he has made through etcd's interface, and at which nobody has said his name yet, is then taken as
 * it is, like a founder's with a new disk.
 */
async function placeFor(client: Client, report: LeaderReport, { id, name }: MemberRecord): Promise<number | undefined> {
  const { configuration, progress } = report;
  if (!membersOf(configuration).has(NodeId.of(id))) return undefined;
  if (progress.find((peer) => peer.id === id)?.matchIndex !== 0) {
    const message = `the member ${name} (${id}) has data already, but this directory has none: remove that member, then join again`;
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
