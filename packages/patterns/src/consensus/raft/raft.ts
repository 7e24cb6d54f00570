/**
 * One member of a Raft group: a replicated log under one leader. Ongaro and Ousterhout, "In Search of an Understandable
 * Consensus Algorithm (Extended Version)", 2014; Ongaro, "Consensus: Bridging Theory and Practice" (the thesis), 2014.
 *
 * This file dispatches inputs to handlers and applies the rules for terms (section 5.1). The handlers are `election`,
 * `replication`, `following`, `heartbeats`, `reads`, `follower-reads`, `membership`, `snapshots`, `transfer`,
 * `quiescence` and `repair`. Their shared state is in `raft-state`. Each safety-critical decision is a method in
 * `rules`.
 *
 * The class has no clock, timers or I/O. The caller (the driver) passes `now` and executes the effects.
 *
 * The driver must deliver all received messages before a `tick`, and `persisted` inputs in ticket order. After an event
 * loop stall, timeouts are still extended by one heartbeat interval (`stall-grace.ts`), because unread messages may be
 * queued in the operating system. Leases are never extended.
 */
import { assert, type Instant } from '../../base/index.ts';
import { RaftState } from './raft-state.ts';
import { RaftRules } from './rules.ts';
import { settingsOf } from './settings.ts';
import { type RaftStatus, statusOf } from './status.ts';
import type { NodeId, RaftEffect, RaftInput, RaftMessage, RaftOptions, RaftRestart } from './types.ts';

/** One member of a Raft group, as a state machine without I/O. Pass inputs to `step` and execute its effects. */
export class Raft {
  readonly #raft: RaftState;
  /** The cached status. Built on demand, and cleared by each step. */
  #status: RaftStatus | undefined;

  /**
   * Creates a node that starts as a follower. `rules` lets tests substitute a deliberately broken rule.
   *
   * @throws RangeError if the options are invalid.
   * @throws InvariantError if `restart` is inconsistent.
   */
  constructor(options: RaftOptions, restart: RaftRestart, now: Instant, rules: RaftRules = new RaftRules()) {
    this.#raft = new RaftState(settingsOf(options), rules, restart, now);
  }

  /** When the next `tick` is due, or undefined if no timer is running. */
  get deadline(): Instant | undefined {
    const { isLeader, heartbeats, transfer, election, followerReads, quiescence } = this.#raft;
    if (isLeader) return quiescence.quiet ? undefined : earliest(heartbeats.deadline, transfer.deadline);
    return earliest(election.deadline, followerReads.deadline);
  }

  /** An immutable view of the node's state. Built at most once per step. */
  get status(): RaftStatus {
    this.#status ??= statusOf(this.#raft);
    return this.#status;
  }

  /**
   * Handles one input, and appends its effects to `out` in the order in which the driver should start them. Effects are
   * not mutated after the step.
   *
   * @throws InvariantError if a Raft invariant is violated. The node must then stop.
   */
  step(input: RaftInput, now: Instant, out: RaftEffect[]): void {
    const raft = this.#raft;
    this.#status = undefined;
    raft.begin(now, out);
    raft.quiescence.wakeOnActivity(input);
    this.#handle(input);
    raft.end();
  }

  #handle(input: RaftInput): void {
    const raft = this.#raft;
    switch (input.kind) {
      case 'tick':
        return this.#tick();
      case 'message':
        return this.#message(input.from, input.message);
      case 'propose':
        return raft.replication.propose(input.id, input.data);
      case 'configure':
        return raft.membership.configure(input.id, input.voters, input.learners);
      case 'read':
        return raft.isLeader ? raft.reads.read(input.id) : raft.followerReads.read(input.id);
      case 'persisted':
        return this.#persisted(input.ticket);
      case 'applied':
        assert(
          input.index <= raft.commitIndex,
          `applied index ${input.index} is beyond the commit index ${raft.commitIndex}`,
        );
        raft.appliedIndex = Math.max(raft.appliedIndex, input.index);
        return;
      case 'compact':
        return raft.snapshots.compact(input.mark, input.keepFrom);
      case 'snapshot-sent':
        return raft.snapshots.sent(input.to, input.index, input.delivered);
      case 'snapshot-received':
        raft.stallGrace.heard();
        return raft.snapshots.received(input.from, input.term, input.mark);
      case 'transfer':
        return raft.transfer.begin(input.to);
      case 'tell-commit':
        if (raft.isLeader) raft.heartbeats.sendCommit();
        return;
      case 'unreachable':
        if (input.peer === raft.leader) return raft.election.leaderUnreachable();
        return raft.replication.unreachable(input.peer);
      case 'campaign':
        return raft.election.campaign();
    }
  }

  #tick(): void {
    const raft = this.#raft;
    raft.stallGrace.ticked(raft.now, this.deadline);
    if (!raft.isLeader) {
      raft.followerReads.tick();
      raft.election.tick();
    } else if (!raft.quiescence.quiet) {
      raft.transfer.tick();
      raft.heartbeats.tick();
    }
  }

  #persisted(ticket: number): void {
    const raft = this.#raft;
    raft.durability.persisted(ticket);
    raft.election.persisted();
    raft.repair.persisted();
    if (raft.isLeader) raft.replication.advanceCommit();
  }

  /** Section 5.1: adopts a higher term, and rejects messages with a lower one. */
  #message(from: NodeId, message: RaftMessage): void {
    this.#raft.stallGrace.heard();
    if (message.term > this.#raft.term) {
      if (!this.#adopt(from, message)) return;
    } else if (message.term < this.#raft.term) {
      return this.#outdated(from, message);
    }
    this.#deliver(from, message);
  }

  /** Handles a higher term in a message. Returns false if the message must be dropped. */
  #adopt(from: NodeId, message: RaftMessage): boolean {
    const raft = this.#raft;
    switch (message.kind) {
      case 'vote-request':
        if (raft.election.ignores(message)) return raft.election.declined(from, message);
        // A pre-vote must not change the term, or it would be as disruptive as an election (thesis 9.6).
        if (!message.preVote) raft.becomeFollower(message.term, undefined);
        return true;
      case 'vote-response':
        // A granted pre-vote carries the term of the proposed election, which has not started yet.
        if (!(message.preVote && message.granted)) raft.becomeFollower(message.term, undefined);
        return true;
      case 'append-request':
      case 'heartbeat':
      case 'timeout-now':
        raft.becomeFollower(message.term, from);
        return true;
      default:
        raft.becomeFollower(message.term, undefined);
        return true;
    }
  }

  /**
   * Section 5.1: "if a server receives a request with a stale term number, it rejects the request". With pre-vote or
   * check-quorum, this is also how a node whose term ran ahead rejoins. Its peers ignore its vote requests, so it must
   * reveal its term to the leader, which steps down. The group then elects a leader in a higher term.
   */
  #outdated(from: NodeId, message: RaftMessage): void {
    const raft = this.#raft;
    const { term } = raft;
    switch (message.kind) {
      case 'vote-request':
        return raft.send(from, { kind: 'vote-response', term, preVote: message.preVote, granted: false });
      case 'append-request':
      case 'heartbeat':
        return raft.following.outdated(from, message);
      case 'read-request':
        return raft.send(from, { kind: 'read-response', term, id: message.id, index: undefined });
      default:
        return;
    }
  }

  #deliver(from: NodeId, message: RaftMessage): void {
    const raft = this.#raft;
    switch (message.kind) {
      case 'vote-request':
        return raft.election.requested(from, message);
      case 'vote-response':
        return raft.election.answered(from, message);
      case 'append-request':
        return raft.following.appendRequested(from, message);
      case 'append-accepted':
        return raft.replication.accepted(from, message.matchIndex);
      case 'append-rejected':
        return raft.replication.rejected(from, message);
      case 'heartbeat':
        return raft.following.heartbeat(from, message);
      case 'heartbeat-response':
        return raft.heartbeats.answered(from, message.round);
      case 'timeout-now':
        return raft.election.timeoutNow();
      case 'read-request':
        return raft.reads.readFor(from, message.id);
      case 'read-response':
        return raft.followerReads.answered(message.id, message.index);
      case 'repair-request':
        return raft.replication.repairRequested(from, message.id);
      case 'repair-response':
        return raft.repair.answered(message.id, message.index);
    }
  }
}

function earliest(a: Instant | undefined, b: Instant | undefined): Instant | undefined {
  if (a === undefined) return b;
  return b === undefined || a < b ? a : b;
}
