/**
 * The state shared by all handlers of a Raft node, and the transitions that affect several of them: changing role,
 * appending to the log, and committing. `raft.ts` dispatches each input to its handler.
 */

import { assert, Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import { Election } from './election/election.ts';
import { Transfer } from './election/transfer.ts';
import { FollowerReads } from './follower-reads.ts';
import { Durability } from './log/durability.ts';
import { RaftLog } from './log/log.ts';
import { LostDataError } from './lost-data-error.ts';
import { isVoter } from './membership/configuration.ts';
import { ConfigurationLog } from './membership/configuration-log.ts';
import { Membership } from './membership/membership.ts';
import { Reads } from './reads.ts';
import { Repair } from './repair.ts';
import { Following } from './replication/following.ts';
import { Heartbeats } from './replication/heartbeats.ts';
import { Quiescence } from './replication/quiescence.ts';
import { Replication } from './replication/replication.ts';
import { Snapshots } from './replication/snapshots.ts';
import type { RaftRules } from './rules.ts';
import type { Settings } from './settings.ts';
import { StallGrace } from './stall-grace.ts';
import type { Configuration, Entry, NodeId, RaftEffect, RaftMessage, RaftRestart, RaftRole } from './types.ts';

export class RaftState {
  readonly settings: Settings;
  readonly rules: RaftRules;
  readonly id: NodeId;
  readonly log: RaftLog;
  readonly configurations: ConfigurationLog;
  readonly durability: Durability;
  readonly stallGrace: StallGrace;
  readonly election: Election;
  readonly following: Following;
  readonly replication: Replication;
  readonly heartbeats: Heartbeats;
  readonly reads: Reads;
  readonly followerReads: FollowerReads;
  readonly membership: Membership;
  readonly snapshots: Snapshots;
  readonly transfer: Transfer;
  readonly quiescence: Quiescence;
  readonly repair: Repair;

  /** The current term. Invariant: never decreases. */
  term: number;
  vote: NodeId | undefined;
  role: RaftRole = 'follower';
  /** The known leader of the current term, which may be this node. */
  leader: NodeId | undefined;
  /**
   * Invariant: never decreases, and `appliedIndex <= commitIndex <= log.lastIndex`. Every entry up to it has been
   * emitted in a `commit` effect.
   */
  commitIndex: number;
  appliedIndex: number;

  /** The time and the output buffer of the current step. */
  now: Instant;
  out: RaftEffect[] = [];

  #reportedRole: RaftRole = 'follower';
  #reportedTerm: number;
  #reportedLeader: NodeId | undefined;

  constructor(settings: Settings, rules: RaftRules, restart: RaftRestart, now: Instant) {
    expectTime(now);
    this.settings = settings;
    this.rules = rules;
    this.id = settings.id;
    this.now = now;
    this.log = new RaftLog(restart.mark, restart.entries);
    this.configurations = new ConfigurationLog(
      restart.mark,
      this.log.slice(restart.mark.index + 1, this.log.lastIndex),
    );
    this.durability = new Durability(this.log.lastIndex);
    this.term = restart.state.term;
    this.vote = restart.state.vote;
    this.#reportedTerm = this.term;
    this.commitIndex = restart.applied;
    this.appliedIndex = restart.applied;
    assert(restart.applied >= restart.mark.index, 'the state machine must start from the snapshot or after it');
    assert(restart.applied <= this.log.lastIndex, 'the state machine must not be ahead of the log');
    assert(
      this.term >= this.log.lastTerm,
      `the log has an entry of term ${this.log.lastTerm}, but the stored current term is only ${this.term}`,
    );
    this.configurations.committed(this.commitIndex);
    this.stallGrace = new StallGrace(settings.heartbeatIntervalMs);
    this.repair = new Repair(
      this,
      restart.damaged,
      restart.founding === true && this.log.lastIndex === restart.mark.index,
    );
    this.quiescence = new Quiescence(this);
    this.election = new Election(this);
    this.following = new Following(this);
    this.replication = new Replication(this);
    this.heartbeats = new Heartbeats(this);
    this.reads = new Reads(this);
    this.followerReads = new FollowerReads(this);
    this.membership = new Membership(this);
    this.snapshots = new Snapshots(this);
    this.transfer = new Transfer(this);
  }

  get configuration(): Configuration {
    return this.configurations.current;
  }

  get isLeader(): boolean {
    return this.role === 'leader';
  }

  /**
   * Whether this node may campaign. Thesis 4.2.2: a node removed by an uncommitted configuration still may, because it
   * could be the only one whose log is up-to-date enough to commit that entry. Its own vote does not count then.
   */
  get promotable(): boolean {
    if (!this.repair.mayElect) return false;
    if (isVoter(this.configuration, this.id)) return true;
    return isVoter(this.configurations.previous, this.id);
  }

  begin(now: Instant, out: RaftEffect[]): void {
    expectTime(now);
    // Ignore a clock that steps backwards, which would extend the lease.
    if (now > this.now) this.now = now;
    this.out = out;
  }

  end(): void {
    this.durability.close();
    if (this.role === this.#reportedRole && this.term === this.#reportedTerm && this.leader === this.#reportedLeader)
      return;
    this.#reportedRole = this.role;
    this.#reportedTerm = this.term;
    this.#reportedLeader = this.leader;
    this.out.push({ kind: 'role', role: this.role, term: this.term, leader: this.leader });
  }

  after(ms: number): Instant {
    return Instant.add(this.now, ms);
  }

  /** Sends a message immediately, without waiting for the disk. */
  send(to: NodeId, message: RaftMessage): void {
    this.out.push({ kind: 'send', to, message, after: 0 });
  }

  /** Sends a message once all writes so far are durable. Use it for messages that must remain true after a crash. */
  sendWhenDurable(to: NodeId, message: RaftMessage): void {
    this.out.push({ kind: 'send', to, message, after: this.rules.promiseAfter(this.durability.barrier) });
  }

  /** Appends entries, which must directly follow the end of the log. */
  append(entries: Entry[]): void {
    this.log.append(entries);
    this.durability.appended(entries, this.out);
    for (const entry of entries) {
      if (entry.kind !== 'configuration') continue;
      this.configurations.append(entry);
      this.membership.changed();
    }
  }

  truncateFrom(index: number): void {
    assert(index > this.commitIndex, `entry ${index} is committed and must never be replaced`);
    this.log.truncateFrom(index);
    this.durability.truncatedFrom(index);
    if (this.configurations.truncateFrom(index)) this.membership.changed();
  }

  /** Reports that this node lacks an entry that it once acknowledged. */
  throwLostData(index: number): void {
    throw new LostDataError(index, this.log.lastIndex);
  }

  /** Advances the commit index and emits the newly committed entries. */
  commitTo(index: number): void {
    if (index <= this.commitIndex) return;
    if (index > this.log.lastIndex) return this.throwLostData(index);
    const entries = this.log.slice(this.commitIndex + 1, index);
    const settles = this.configurations.currentIndex > this.commitIndex && this.configurations.currentIndex <= index;
    this.commitIndex = index;
    this.configurations.committed(index);
    this.out.push({ kind: 'commit', entries });
    if (settles) this.out.push({ kind: 'configuration', configuration: this.configuration, committed: true });
    if (!this.isLeader) return;
    this.replication.committed(entries);
    this.reads.committed();
    this.membership.committed();
  }

  /** Becomes a follower in `term`, which must not be below the current term. */
  becomeFollower(term: number, leader: NodeId | undefined): void {
    assert(term >= this.term, 'the term must never decrease');
    if (term > this.term) this.#enterTerm(term, undefined);
    if (this.role !== 'follower') {
      this.role = 'follower';
      this.#resign();
      this.election.restartTimer();
    }
    this.#setLeader(leader);
  }

  becomePreCandidate(): void {
    this.role = 'pre-candidate';
    this.#setLeader(undefined);
  }

  /** Section 5.2: increments the term and votes for itself. */
  becomeCandidate(): void {
    this.role = 'candidate';
    this.repair.voted();
    this.#enterTerm(this.term + 1, this.id);
    this.#setLeader(undefined);
  }

  becomeLeader(): void {
    assert(this.role === 'candidate', 'only a candidate can become leader');
    this.role = 'leader';
    this.#setLeader(this.id);
    this.replication.start();
    this.heartbeats.start();
    // Sections 5.4.2 and 8: append a no-op. A leader cannot commit older entries or serve reads until an entry of its
    // own term is committed.
    this.replication.append({ kind: 'empty', index: this.log.lastIndex + 1, term: this.term });
    this.membership.committed();
  }

  castVote(candidate: NodeId): void {
    this.vote = candidate;
    this.durability.state({ term: this.term, vote: candidate }, this.out);
  }

  #enterTerm(term: number, vote: NodeId | undefined): void {
    this.followerReads.abandon();
    this.term = term;
    this.vote = vote;
    this.durability.state({ term, vote }, this.out);
  }

  #setLeader(leader: NodeId | undefined): void {
    if (leader === this.leader) return;
    this.followerReads.abandon();
    this.leader = leader;
  }

  /** Clears the leader-only state. */
  #resign(): void {
    this.reads.abandon();
    this.replication.stop();
    this.transfer.stop();
  }
}
