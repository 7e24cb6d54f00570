/**
 * Elections: section 5.2 and 5.4.1, pre-vote (thesis 9.6), leader stickiness (thesis 4.2.3).
 *
 *                 timeout            majority would vote           majority voted
 *     follower -------------> pre-candidate -------------> candidate -------------> leader
 *        ^  timeout, no pre-vote, or timeout-now ------------^   |                    |
 *        +-------- a leader or a higher term seen, or a majority rejected ------------+
 *
 * Two differences from the paper:
 *
 * - A candidate sends its vote requests only once its own vote, and so its log, is durable. Otherwise it could crash,
 *   lose the log tail that it advertised, campaign again in the same term with a shorter log, and be elected by late
 *   responses to the first request.
 * - A node that grants a pre-vote postpones its own campaign for a while. Otherwise nodes that lose their leader at the
 *   same time would all win the pre-vote, and then split the vote.
 */
import { Instant, randomBits } from '../../../base/index.ts';
import type { RaftState } from '../raft-state.ts';
import type { NodeId, RaftMessage } from '../types.ts';

/**
 * A node with more unapplied committed entries than this is catching up, for example after a restart. A group that is
 * merely busy stays below it.
 */
const BACKLOG_ENTRIES_MAX = 32;
/**
 * How many times a node that is catching up defers its campaign, by half an election timeout each time. There is a
 * limit because it may be the only node with a complete log.
 */
const DEFERRALS_MAX = 8;

type VoteRequest = Extract<RaftMessage, { kind: 'vote-request' }>;
type VoteResponse = Extract<RaftMessage, { kind: 'vote-response' }>;

export class Election {
  readonly #raft: RaftState;
  readonly #votes = new Map<NodeId, boolean>();
  readonly #voteOf: (id: NodeId) => boolean | undefined;
  #timeoutAt: Instant;
  #stickyUntil: Instant;
  /** Whether this node has yielded to another pre-candidate since the election timer was last reset. */
  #hasYielded = false;
  /** How many times this node has deferred its campaign since it last heard from a leader. */
  #deferrals = 0;
  /** The ticket of this candidate's own vote. */
  #ownVoteTicket = 0;

  constructor(raft: RaftState) {
    this.#raft = raft;
    this.#voteOf = (id) => this.#votes.get(id);
    this.#timeoutAt = this.#drawTimeout();
    // Before it restarted, this node may have promised a leaseholder not to vote. That promise is not persisted, so
    // assume that it was made.
    const promised = raft.settings.leaseReads && raft.term > 0;
    this.#stickyUntil = promised ? raft.after(raft.settings.electionTimeoutMs) : Instant.of(Number.NEGATIVE_INFINITY);
  }

  /** When the election timer fires, or undefined if it is stopped. Not used on the leader. */
  get deadline(): Instant | undefined {
    const { promotable, quiescence, stallGrace, leader } = this.#raft;
    if (quiescence.quiet || (!promotable && leader === undefined)) return undefined;
    return Instant.of(Math.max(stallGrace.until, this.#timeoutAt));
  }

  /** Resets the election timer and leader stickiness after a message from the current leader. */
  heardLeader(): void {
    this.restartTimer();
    this.#deferrals = 0;
    this.#stickyUntil = this.#raft.after(this.#raft.settings.electionTimeoutMs);
  }

  /**
   * Handles a broken connection to the leader, which most likely means that its process died. This node drops its
   * stickiness and starts a pre-vote early. Nodes that still hear the leader reject the pre-vote, so one broken link
   * cannot depose it. Disabled with lease reads, which rely on followers waiting a full election timeout.
   */
  leaderUnreachable(): void {
    const { settings, now } = this.#raft;
    if (!settings.preVote || settings.leaseReads) return;
    this.#stickyUntil = now;
    const soon = this.#catchUpDelayMs + this.#draw(settings.electionTimeoutMs / 2);
    this.#timeoutAt = Instant.of(Math.min(this.#timeoutAt, now + soon));
  }

  restartTimer(): void {
    this.#timeoutAt = this.#drawTimeout();
    this.#hasYielded = false;
  }

  tick(): void {
    const due = this.deadline;
    if (due === undefined || this.#raft.now < due) return;
    // A node that cannot campaign must still forget a silent leader: the node may have been removed from the group.
    if (!this.#raft.promotable) this.#raft.becomeFollower(this.#raft.term, undefined);
    else if (this.#hasBacklog && this.#deferrals < DEFERRALS_MAX) this.#deferCampaign();
    else this.#start();
  }

  /** Starts an election on request. Ignored while the leader may hold a lease that relies on this node not voting. */
  campaign(): void {
    const { isLeader, promotable, settings } = this.#raft;
    if (isLeader || !promotable) return;
    if (settings.leaseReads && this.#sticky) return;
    this.#start();
  }

  /**
   * Thesis 3.10: the leader is transferring leadership to this node, so neither pre-vote nor stickiness applies. A
   * leader only sends this to a follower that has its whole log, so an empty log here means that data was lost.
   */
  timeoutNow(): void {
    const { isLeader, promotable, repair } = this.#raft;
    if (!isLeader && promotable && !repair.isEmptyFounder) this.#startElection('transfer');
  }

  /**
   * Whether leader stickiness rejects this request. Thesis 4.2.3: a node that has recently heard from a leader does not
   * even adopt the candidate's term. This applies to every pre-vote (thesis 9.6), to votes if check-quorum is enabled,
   * and never to a leadership transfer.
   */
  ignores(request: VoteRequest): boolean {
    if (request.transfer) return false;
    return (request.preVote || this.#raft.settings.checkQuorum) && this.#sticky;
  }

  /**
   * Rejects an ignored pre-vote explicitly, so that the pre-candidate reverts to follower promptly. Always returns
   * false, which tells the caller to drop the message.
   */
  declined(from: NodeId, request: VoteRequest): false {
    if (request.preVote) {
      this.#raft.send(from, { kind: 'vote-response', term: this.#raft.term, preVote: true, granted: false });
    }
    return false;
  }

  /** Handles a vote request for the current term, or a pre-vote request for this or a later term. */
  requested(from: NodeId, request: VoteRequest): void {
    const raft = this.#raft;
    const granted = request.preVote ? this.#wouldVote(request) : this.#mayVote(from, request);
    if (request.preVote) {
      const term = granted ? request.term : raft.term;
      if (granted) this.#yieldTo(from, request);
      return raft.send(from, { kind: 'vote-response', term, preVote: true, granted });
    }
    if (granted) {
      raft.repair.voted();
      if (raft.vote !== from) raft.castVote(from);
      this.restartTimer();
    }
    raft.sendWhenDurable(from, { kind: 'vote-response', term: raft.term, preVote: false, granted });
  }

  answered(from: NodeId, response: VoteResponse): void {
    const { role, term } = this.#raft;
    if (role !== (response.preVote ? 'pre-candidate' : 'candidate')) return;
    // A granted pre-vote carries the term of the proposed election, not the responder's current term.
    if (response.term !== (response.preVote && response.granted ? term + 1 : term)) return;
    this.#count(from, response.granted);
  }

  /** Counts the candidate's own vote once it is durable. */
  persisted(): void {
    const { role, durability, id } = this.#raft;
    if (role === 'candidate' && durability.isDurable(this.#ownVoteTicket)) this.#count(id, true);
  }

  get #sticky(): boolean {
    const { isLeader, heartbeats, settings, now, rules } = this.#raft;
    const until = isLeader ? heartbeats.quorumContactAt + settings.electionTimeoutMs : this.#stickyUntil;
    return rules.isSticky(now, until);
  }

  #wouldVote(request: VoteRequest): boolean {
    const { term, repair } = this.#raft;
    return request.term > term && repair.mayElectWith(request.lastIndex) && this.#isUpToDate(request);
  }

  /**
   * Yields to a pre-candidate whose log is at least as up-to-date as this node's. The timer is extended at most once
   * per timeout, so rivals cannot prevent this node from campaigning.
   */
  #yieldTo(rival: NodeId, request: VoteRequest): void {
    const { id, role, log, term, now, settings } = this.#raft;
    if (role === 'pre-candidate') {
      // Of two pre-candidates, the one with the more up-to-date log continues. The larger id breaks a tie.
      const isEqual = request.lastIndex === log.lastIndex && request.lastTerm === log.lastTerm;
      if (!isEqual || rival > id) this.#raft.becomeFollower(term, undefined);
    } else if (!this.#hasYielded) {
      this.#hasYielded = true;
      this.#timeoutAt = Instant.of(Math.max(this.#timeoutAt, now + settings.electionTimeoutMs / 2));
    }
  }

  #mayVote(candidate: NodeId, request: VoteRequest): boolean {
    const { rules, vote, leader, repair } = this.#raft;
    // If a leader is known, this term's election is already decided.
    if (!repair.mayElectWith(request.lastIndex) || leader !== undefined) return false;
    return rules.mayVote(vote, candidate) && this.#isUpToDate(request);
  }

  #isUpToDate(request: VoteRequest): boolean {
    const { rules, log } = this.#raft;
    return rules.isUpToDate(request.lastTerm, request.lastIndex, log.lastTerm, log.lastIndex);
  }

  #start(): void {
    const { rules, settings, repair } = this.#raft;
    if (rules.asksInAdvance(settings.preVote, repair.isEmptyFounder)) this.#askForPreVotes();
    else this.#startElection('vote');
  }

  #askForPreVotes(): void {
    this.#raft.becomePreCandidate();
    this.#ask(this.#raft.term + 1, 'pre-vote');
    this.#count(this.#raft.id, true);
  }

  #startElection(ballot: 'vote' | 'transfer'): void {
    this.#raft.becomeCandidate();
    this.#ownVoteTicket = this.#raft.durability.barrier;
    this.#ask(this.#raft.term, ballot);
  }

  #ask(term: number, ballot: 'pre-vote' | 'vote' | 'transfer'): void {
    const { configuration, id, log } = this.#raft;
    const preVote = ballot === 'pre-vote';
    this.#votes.clear();
    this.restartTimer();
    if (preVote) this.#timeoutAt = this.#drawPreVoteRetry();
    const { lastIndex, lastTerm } = log;
    const transfer = ballot === 'transfer';
    const request: VoteRequest = { kind: 'vote-request', term, preVote, transfer, lastIndex, lastTerm };
    for (const to of new Set([...configuration.voters, ...configuration.outgoing])) {
      if (to === id) continue;
      if (preVote) this.#raft.send(to, request);
      else this.#raft.sendWhenDurable(to, request);
    }
  }

  #count(from: NodeId, granted: boolean): void {
    const raft = this.#raft;
    // Keep the first response. A voter may grant a request and then reject its duplicate, if its log has grown.
    if (!this.#votes.has(from)) this.#votes.set(from, granted);
    const result = raft.rules.electionResult(raft.configuration, this.#voteOf);
    if (result === 'pending') return;
    if (result === 'lost') return raft.becomeFollower(raft.term, undefined);
    if (raft.role === 'pre-candidate') this.#startElection('vote');
    else raft.becomeLeader();
  }

  /** Section 5.2: randomised, so that split votes are rare and resolved quickly. */
  #drawTimeout(): Instant {
    const { electionTimeoutMs } = this.#raft.settings;
    return this.#raft.after(electionTimeoutMs + this.#catchUpDelayMs + this.#draw(electionTimeoutMs));
  }

  /**
   * Returns when to retry a pre-vote. Pre-votes change no persistent state, so they are retried early: a peer may have
   * heard from the leader slightly later than this node did, or may not have been connected yet.
   */
  #drawPreVoteRetry(): Instant {
    const quarterMs = this.#raft.settings.electionTimeoutMs / 4;
    return this.#raft.after(quarterMs + this.#draw(quarterMs));
  }

  /**
   * Extra election delay for a node that is catching up. If elected, it could not serve clients until it had applied
   * its backlog.
   */
  get #catchUpDelayMs(): number {
    return this.#hasBacklog ? this.#raft.settings.electionTimeoutMs / 2 : 0;
  }

  get #hasBacklog(): boolean {
    return this.#raft.commitIndex - this.#raft.appliedIndex > BACKLOG_ENTRIES_MAX;
  }

  #deferCampaign(): void {
    this.#deferrals += 1;
    this.#timeoutAt = this.#raft.after(this.#raft.settings.electionTimeoutMs / 2);
  }

  /** Returns a uniformly random number of whole milliseconds in [0, boundMs). */
  #draw(boundMs: number): number {
    return Math.floor((randomBits(this.#raft.settings.random) / 2 ** 32) * boundMs);
  }
}
