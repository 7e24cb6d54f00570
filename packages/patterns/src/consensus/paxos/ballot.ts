/**
 * Ballot numbers. A ballot is a round paired with the proposer's id, so that no two proposers share one. Lamport,
 * "Paxos Made Simple", 2001, section 2.2: "different proposers choose their numbers from disjoint sets of numbers".
 *
 * Ballots are immutable. A proposer must never reuse one, even after a restart: see `rounds.ts`.
 */
import { NodeId } from '../raft/types.ts';

export { NodeId };

export interface Ballot {
  /** A positive integer. Only `NO_BALLOT` has round 0. */
  readonly round: number;
  readonly node: NodeId;
}

/** A ballot lower than every real one. */
export const NO_BALLOT: Ballot = { round: 0, node: NodeId.of(0) };

/** Compares two ballots: negative if `a` is lower, 0 if they are equal, and positive if `a` is higher. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.round - b.round || a.node - b.node;
}

/** Whether two ballots have the same round and proposer. */
export function sameBallot(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.node === b.node;
}

/** Formats a ballot. `3.2` is round 3 of node 2. */
export function showBallot(ballot: Ballot): string {
  return `${ballot.round}.${ballot.node}`;
}

/** A proposal that an acceptor has accepted. */
export interface Accepted<Value> {
  readonly ballot: Ballot;
  readonly value: Value;
}
