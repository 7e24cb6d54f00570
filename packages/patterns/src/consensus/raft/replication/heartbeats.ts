/**
 * The leader's heartbeats, and what their responses prove: that a quorum is still reachable (check-quorum, thesis 6.2),
 * that this node was still the leader after a read arrived (ReadIndex, thesis 6.4), and that no other leader can be
 * elected before a certain time (lease, thesis 6.4.1).
 *
 * Every broadcast is a numbered round. A response to one round also confirms all earlier ones. Periodic rounds are
 * aligned to multiples of the interval on the driver's clock, so that the heartbeats of all groups on a node share one
 * frame per peer.
 */
import { Instant } from '../../../base/index.ts';
import type { RaftState } from '../raft-state.ts';
import type { NodeId, RaftMessage } from '../types.ts';
import type { Progress } from './progress.ts';

type Heartbeat = Extract<RaftMessage, { kind: 'heartbeat' }>;

const NEVER = Instant.of(Number.POSITIVE_INFINITY);

export class Heartbeats {
  readonly #raft: RaftState;
  readonly #roundOf: (id: NodeId) => number;
  readonly #roundSentOf: (id: NodeId) => number;
  readonly #contactOf: (id: NodeId) => number;
  #round = 0;
  /** `#sentAt[i]` is when round `#firstRound + i` was sent. Kept only for lease reads, for one election timeout. */
  #sentAt: Instant[] = [];
  #firstRound = 1;
  #nextAt = Instant.of(0);
  #noticeAt = NEVER;
  /**
   * Set once timeout-now has been sent. That message overrides stickiness however late it arrives, so the lease is
   * unsafe for the rest of the term.
   */
  #leaseForfeited = false;

  constructor(raft: RaftState) {
    this.#raft = raft;
    // On a leader every other voter is a peer.
    const peer = (id: NodeId): Progress => raft.replication.peer(id)!;
    this.#roundOf = (id) => (id === raft.id ? this.#round : peer(id).confirmedRound);
    this.#roundSentOf = (id) => (id === raft.id ? raft.now : peer(id).confirmedSentAt);
    this.#contactOf = (id) => (id === raft.id ? raft.now : peer(id).contactAt);
  }

  get deadline(): Instant {
    return Instant.of(Math.min(this.#noticeAt, this.#nextAt));
  }

  /** The latest round that a quorum has confirmed. */
  get confirmedRound(): number {
    return this.#raft.rules.quorumReached(this.#raft.configuration, this.#roundOf);
  }

  /** The latest time by which the leader had heard from a quorum. */
  get quorumContactAt(): number {
    return this.#raft.rules.quorumReached(this.#raft.configuration, this.#contactOf);
  }

  /**
   * Whether the leader's lease is valid (thesis 6.4.1). The lease is measured from when the round was sent, which
   * precedes the start of every follower's stickiness period.
   */
  get leaseHolds(): boolean {
    const { settings, rules, configuration, now } = this.#raft;
    if (!settings.leaseReads || this.#leaseForfeited) return false;
    const sentAt = rules.quorumReached(configuration, this.#roundSentOf);
    return rules.leaseHolds(sentAt, now, settings.electionTimeoutMs, settings.clockDriftMs);
  }

  /** Resets the rounds at the start of this node's leadership. */
  start(): void {
    this.#round = 0;
    this.#sentAt = [];
    this.#firstRound = 1;
    this.#leaseForfeited = false;
    this.#schedule();
  }

  forfeitLease(): void {
    this.#leaseForfeited = true;
  }

  tick(): void {
    if (this.#raft.now >= this.#nextAt) {
      if (this.#lostQuorum()) return this.#raft.becomeFollower(this.#raft.term, undefined);
      this.#schedule();
      if (!this.#raft.quiescence.tick()) this.sendRound();
    } else if (this.#raft.now >= this.#noticeAt) {
      this.sendCommit();
    }
  }

  /** Resumes heartbeats after quiescence. */
  resume(): void {
    this.#schedule();
    this.sendRound();
  }

  /** Sends a round now, and returns its number. */
  sendRound(): number {
    this.#round += 1;
    this.#noteSent();
    this.#broadcast(false);
    return this.#round;
  }

  /** Sends the final heartbeat before the group quiesces. */
  sendQuiesce(): void {
    this.#broadcast(true);
  }

  /** Schedules a heartbeat to announce the new commit index, unless an append request carries it first. */
  commitAdvanced(): void {
    this.#noticeAt = Instant.of(Math.min(this.#noticeAt, this.#raft.after(this.#raft.settings.commitNoticeMs)));
  }

  /** Cancels the scheduled announcement, because append requests have carried the commit index. */
  commitCarried(): void {
    this.#noticeAt = NEVER;
  }

  /** Sends the commit index to the followers that do not have it yet. */
  sendCommit(): void {
    this.#noticeAt = NEVER;
    for (const peer of this.#raft.replication.peers) {
      if (Math.min(peer.match, this.#raft.commitIndex) > peer.commitSent) this.#send(peer, false, undefined);
    }
  }

  answered(from: NodeId, round: number): void {
    const { replication, reads, now } = this.#raft;
    const peer = replication.peer(from);
    if (peer === undefined) return;
    peer.contactAt = now;
    if (round > peer.confirmedRound && round <= this.#round) this.#confirm(peer, round);
    replication.heartbeatResponded(peer);
    reads.confirmed();
  }

  #confirm(peer: Progress, round: number): void {
    peer.confirmedRound = round;
    const sentAt = this.#sentAt[round - this.#firstRound];
    if (sentAt !== undefined) peer.confirmedSentAt = sentAt;
  }

  #lostQuorum(): boolean {
    const { settings, stallGrace, now } = this.#raft;
    if (!settings.checkQuorum || now < stallGrace.until) return false;
    return now - this.quorumContactAt >= settings.electionTimeoutMs;
  }

  #schedule(): void {
    const interval = this.#raft.settings.heartbeatIntervalMs;
    this.#nextAt = Instant.of((Math.floor(this.#raft.now / interval) + 1) * interval);
  }

  #noteSent(): void {
    const { settings, now } = this.#raft;
    if (!settings.leaseReads) return;
    while (this.#sentAt.length > 0 && now - this.#sentAt[0]! > settings.electionTimeoutMs) {
      this.#sentAt.shift();
      this.#firstRound += 1;
    }
    this.#sentAt.push(now);
  }

  #broadcast(quiesce: boolean): void {
    let shared: Heartbeat | undefined;
    for (const peer of this.#raft.replication.peers) shared = this.#send(peer, quiesce, shared);
  }

  /** Sends a heartbeat to one peer. Reuses `shared` if it is identical, so that the driver encodes it only once. */
  #send(peer: Progress, quiesce: boolean, shared: Heartbeat | undefined): Heartbeat {
    const { term, commitIndex } = this.#raft;
    // Cap the commit index at the follower's match index: its log may still diverge after that.
    const commit = Math.min(peer.match, commitIndex);
    const message =
      shared?.commit === commit ? shared : ({ kind: 'heartbeat', term, commit, round: this.#round, quiesce } as const);
    peer.commitSent = Math.max(peer.commitSent, commit);
    this.#raft.send(peer.id, message);
    return message;
  }
}
