/**
 * Cluster configurations and their transitions: joint consensus (section 6, thesis 4.3) with learners (thesis 4.2.1).
 *
 *     ordinary --configure (voters change)--> joint --committed; the leader writes the next entry--> ordinary
 *         \----configure (only learners change)-----------------------------------------------------/
 *
 * Every change of voters, even of a single one, goes through a joint configuration. This leaves one code path to test,
 * and avoids the hazards of single-server changes that overlap across terms. Configurations are immutable.
 */
import { jointCommittedIndex, jointVoteResult, type VoteResult } from '../../../quorum/index.ts';
import type { Configuration, NodeId } from '../types.ts';

/** Whether this is a joint configuration (C_old,new). */
export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

/** Whether the node is a voter. In a joint configuration, either half counts. */
export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.outgoing.includes(id);
}

/** All nodes that receive the log: the voters of both halves, and the learners. */
export function membersOf(configuration: Configuration): Set<NodeId> {
  return new Set([...configuration.voters, ...configuration.outgoing, ...configuration.learners]);
}

/** Describes why these lists are not a valid configuration, or returns undefined if they are. */
export function configurationFault(voters: readonly NodeId[], learners: readonly NodeId[]): string | undefined {
  if (voters.length === 0) return 'a configuration needs at least one voter';
  if (new Set(voters).size !== voters.length) return 'a voter is listed twice';
  if (new Set(learners).size !== learners.length) return 'a learner is listed twice';
  const both = learners.find((id) => voters.includes(id));
  return both === undefined ? undefined : `${both} cannot be a voter and a learner`;
}

/** Returns the configuration to append in order to move from a non-joint one to these voters and learners. */
export function changeTo(
  current: Configuration,
  voters: readonly NodeId[],
  learners: readonly NodeId[],
): Configuration {
  const next = ascending(voters);
  if (equalIds(next, current.voters))
    return { voters: next, outgoing: [], learners: ascending(learners), learnersNext: [] };
  // Demoted voters still vote in the outgoing half. They become learners when the joint configuration ends.
  const demoted = learners.filter((id) => current.voters.includes(id));
  return {
    voters: next,
    outgoing: current.voters,
    learners: ascending(learners.filter((id) => !demoted.includes(id))),
    learnersNext: ascending(demoted),
  };
}

/** Returns C_new, the configuration that follows a committed joint configuration. */
export function leaveJoint(joint: Configuration): Configuration {
  return {
    voters: joint.voters,
    outgoing: [],
    learners: ascending([...joint.learners, ...joint.learnersNext]),
    learnersNext: [],
  };
}

/** Returns the highest value that a quorum of the configuration has reached. Does not allocate. */
export function quorumIndex(configuration: Configuration, valueOf: (id: NodeId) => number): number {
  return jointCommittedIndex(configuration.voters, configuration.outgoing, valueOf);
}

export function quorumVote(configuration: Configuration, voteOf: (id: NodeId) => boolean | undefined): VoteResult {
  return jointVoteResult(configuration.voters, configuration.outgoing, voteOf);
}

function ascending(ids: readonly NodeId[]): NodeId[] {
  return [...ids].sort((a, b) => a - b);
}

function equalIds(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, at) => id === b[at]);
}
