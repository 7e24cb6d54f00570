/**
 * Joint quorums. While a group changes its voters from `outgoing` to `voters`, a decision needs a majority of each, so
 * that two disjoint sets can never both decide. Ongaro and Ousterhout, "In Search of an Understandable Consensus
 * Algorithm", section 6.
 *
 * If `outgoing` is empty, this is an ordinary majority of `voters`. The functions are pure.
 */
import { committedIndex, type VoteResult, voteResult } from './majority.ts';

/** The highest number that a majority of each half has reached. `Infinity` when both are empty. */
export function jointCommittedIndex<Voter>(
  voters: readonly Voter[],
  outgoing: readonly Voter[],
  valueOf: (voter: Voter) => number,
): number {
  return Math.min(committedIndex(voters, valueOf), committedIndex(outgoing, valueOf));
}

/** The result of a joint vote: lost as soon as either half is lost, and won once both are won. */
export function jointVoteResult<Voter>(
  voters: readonly Voter[],
  outgoing: readonly Voter[],
  voteOf: (voter: Voter) => boolean | undefined,
): VoteResult {
  const incoming = voteResult(voters, voteOf);
  const leaving = voteResult(outgoing, voteOf);
  if (incoming === leaving) return incoming;
  return incoming === 'lost' || leaving === 'lost' ? 'lost' : 'pending';
}
