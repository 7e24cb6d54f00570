/**
 * The safety-critical decisions of Raft, one stateless method each. They are meant to be read next to the paper. Tests
 * override them one at a time to prove that the simulation detects each violation.
 */
import type { Instant } from '../../base/index.ts';
import type { VoteResult } from '../../quorum/index.ts';
import { quorumIndex, quorumVote } from './membership/configuration.ts';
import type { Configuration, NodeId, SnapshotMark } from './types.ts';

/** The safety rules of Raft. Tests override them to inject bugs. */
export class RaftRules {
  /** Section 5.4.1: a voter refuses a candidate whose log is less up-to-date than its own. */
  isUpToDate(lastTerm: number, lastIndex: number, ownLastTerm: number, ownLastIndex: number): boolean {
    return lastTerm > ownLastTerm || (lastTerm === ownLastTerm && lastIndex >= ownLastIndex);
  }

  /** Section 5.2: one vote per term, first come, first served. The vote may be granted to the same candidate again. */
  mayVote(vote: NodeId | undefined, candidate: NodeId): boolean {
    return vote === undefined || vote === candidate;
  }

  /** Sections 5.2 and 6: an election needs a majority, or both majorities in a joint configuration. */
  electionResult(configuration: Configuration, voteOf: (id: NodeId) => boolean | undefined): VoteResult {
    return quorumVote(configuration, voteOf);
  }

  /** Sections 5.3 and 6: the highest index, heartbeat round or time that a quorum has reached. */
  quorumReached(configuration: Configuration, valueOf: (id: NodeId) => number): number {
    return quorumIndex(configuration, valueOf);
  }

  /**
   * Section 5.4.2: only entries of the leader's own term are committed by counting replicas. Older entries are
   * committed indirectly (figure 8).
   */
  mayCommit(entryTerm: number | undefined, currentTerm: number): boolean {
    return entryTerm === currentTerm;
  }

  /** Thesis 10.2.1: the leader's own copy counts once it is on its disk. */
  ownMatch(durableIndex: number, _lastIndex: number): number {
    return durableIndex;
  }

  /** A node that lost acknowledged state must not vote, lead, confirm rounds or accept entries. See `repair.ts`. */
  takesPart(damaged: boolean): boolean {
    return !damaged;
  }

  /** A founding member whose disk may have been wiped votes only for a candidate with an empty log. See `repair.ts`. */
  mayFound(entries: number): boolean {
    return entries === 0;
  }

  /**
   * Whether to run a pre-vote. A founding member with an empty log always does, to establish that a majority is also
   * empty. See `repair.ts`.
   */
  asksInAdvance(preVote: boolean, isEmptyFounder: boolean): boolean {
    return preVote || isEmptyFounder;
  }

  /** Section 5, "respond to RPCs after updating persistent state": the ticket that a response must wait for. */
  promiseAfter(barrier: number): number {
    return barrier;
  }

  /** Section 5.3, step 3: only an entry that conflicts is deleted, with all that follow it. */
  conflicts(ownTerm: number | undefined, entryTerm: number): boolean {
    return ownTerm !== entryTerm;
  }

  /** Section 5.3, step 5: a follower commits only as far as its log is known to match the leader's. */
  followerCommit(leaderCommit: number, agreedIndex: number): number {
    return Math.min(leaderCommit, agreedIndex);
  }

  /** Section 7: the index, term and configuration to adopt from a received snapshot. */
  restoredMark(mark: SnapshotMark): SnapshotMark {
    return mark;
  }

  /** Section 8 and thesis 6.4: a leader serves reads only once an entry of its own term is committed. */
  mayRead(commitTerm: number | undefined, currentTerm: number): boolean {
    return commitTerm === currentTerm;
  }

  /** Thesis 6.4: a read is served once a quorum has confirmed a heartbeat round sent after the read arrived. */
  roundConfirmed(round: number, confirmedRound: number): boolean {
    return round <= confirmedRound;
  }

  /** Thesis 6.4.1: a quorum confirmed a round sent at `sentAt`, so it will not vote for one election timeout. */
  leaseHolds(sentAt: number, now: Instant, electionTimeoutMs: number, clockDriftMs: number): boolean {
    return now < sentAt + electionTimeoutMs - clockDriftMs;
  }

  /** Section 6 and thesis 4.2.3: a node that has recently heard from a leader ignores vote requests. */
  isSticky(now: Instant, stickyUntil: number): boolean {
    return now < stickyUntil;
  }
}
