/**
 * One replica of a Multi-Paxos log. It is an acceptor and a learner, and the leader if elected. A new leader runs phase
 * 1 once for all slots, after which each value takes one round trip. The two phases may use different quorums. Lamport,
 * "Paxos Made Simple", 2001, section 3; van Renesse, Altinbuken, "Paxos Made Moderately Complex", ACM Computing Surveys
 * 2015; Howard, Malkhi, Spiegelman, "Flexible Paxos", OPODIS 2016.
 *
 * This file dispatches inputs to `accepting`, `election`, `leading` and `learning`, which share the state in
 * `replica-core`. Each safety-critical decision is a method in `rules.ts` or `multi-paxos-rules.ts`.
 *
 *                  timeout                       phase-1 quorum
 *     follower ----------------> candidate -----------------------> leader
 *        ^                        |   ^ tick                          |
 *        +--- a leader is heard --+---+     preempted, or no quorum --+
 *
 * The class has no clock, timers or I/O. A replica sends messages to itself like any other, so its own acceptance
 * counts only once it is durable.
 */
import type { Instant } from '../../../base/index.ts';
import { type Ballot, compareBallots, NO_BALLOT, type NodeId } from '../ballot.ts';
import { roundsAfterRestart } from '../rounds.ts';
import { Accepting } from './accepting.ts';
import { Election } from './election.ts';
import { Leading } from './leading.ts';
import { Learning } from './learning.ts';
import type { MultiPaxosMessage } from './messages.ts';
import { MultiPaxosRules } from './multi-paxos-rules.ts';
import type {
  MultiPaxosEffect,
  MultiPaxosImage,
  MultiPaxosInput,
  MultiPaxosOptions,
  MultiPaxosRestart,
  MultiPaxosRole,
} from './multi-paxos-types.ts';
import { ReplicaCore } from './replica-core.ts';

/** The initial durable state of a new replica. */
export const NEW_REPLICA: MultiPaxosRestart<never> = {
  record: { promised: NO_BALLOT, reservedRound: 0, chosen: 0, first: 1 },
  entries: [],
  applied: 0,
};

/** Returns a replica's state after a restart, given what was recovered from disk. */
export function restartedReplica<Value>(restart: MultiPaxosRestart<Value>): MultiPaxosImage<Value> {
  return {
    ...restart,
    rounds: roundsAfterRestart(restart.record.reservedRound),
    ticket: 0,
    leader: undefined,
    heardAt: undefined,
    standsAt: undefined,
    failures: 0,
    delayMs: 0,
    candidacy: undefined,
    reign: undefined,
    catchUp: undefined,
  };
}

/**
 * One replica of a Multi-Paxos log, as a state machine without I/O.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class MultiPaxos<Value> {
  readonly #core: ReplicaCore<Value>;
  readonly #learning: Learning<Value>;
  readonly #accepting: Accepting<Value>;
  readonly #leading: Leading<Value>;
  readonly #election: Election<Value>;
  #reported: { readonly role: MultiPaxosRole; readonly leader: NodeId | undefined };

  /**
   * Creates a replica. `rules` lets tests substitute a deliberately broken rule.
   *
   * @throws RangeError if the options are invalid.
   * @throws InvariantError if the recovered state is inconsistent.
   */
  constructor(
    options: MultiPaxosOptions,
    image: MultiPaxosImage<Value>,
    rules: MultiPaxosRules = new MultiPaxosRules(),
  ) {
    this.#core = new ReplicaCore(options, image, rules);
    this.#learning = new Learning(this.#core, image.catchUp);
    this.#accepting = new Accepting(this.#core, this.#learning);
    this.#leading = new Leading(this.#core, this.#learning, image.reign);
    this.#election = new Election(this.#core, image);
    this.#reported = { role: this.role, leader: this.#core.leader };
  }

  get #isLeader(): boolean {
    return this.#leading.ballot !== undefined;
  }

  get role(): MultiPaxosRole {
    if (this.#isLeader) return 'leader';
    return this.#election.ballot === undefined ? 'follower' : 'candidate';
  }

  /** A snapshot of the replica's whole state, for inspection or for constructing a copy. O(slots). */
  get image(): MultiPaxosImage<Value> {
    const { record, log, emitted, rounds, ticket, leader, heardAt } = this.#core;
    const { catchUp } = this.#learning;
    const reign = this.#leading.image;
    const entries = [...log.entries];
    return {
      record,
      entries,
      applied: emitted,
      rounds,
      ticket,
      leader,
      heardAt,
      ...this.#election.image,
      reign,
      catchUp,
    };
  }

  /** When the next `tick` is due, or undefined if no timer is running. */
  get deadline(): Instant | undefined {
    const own = this.#isLeader ? this.#leading.deadline : this.#election.deadline;
    const { deadline: learning } = this.#learning;
    return own === undefined || (learning !== undefined && learning < own) ? learning : own;
  }

  step(input: MultiPaxosInput<Value>, now: Instant, out: MultiPaxosEffect<Value>[]): void {
    const core = this.#core;
    core.begin(now, out);
    this.#election.startTimer();
    this.#handle(input);
    this.#leading.advance();
    core.end();
    this.#reportRole();
  }

  #handle(input: MultiPaxosInput<Value>): void {
    const core = this.#core;
    switch (input.kind) {
      case 'propose':
        return this.#leading.propose(input.id, input.value);
      case 'message':
        return this.#message(input.from, input.message);
      case 'compact':
        if (input.through < core.log.first) return;
        core.log.forget(Math.min(input.through, core.emitted));
        return core.persist();
      case 'install':
        return this.#learning.install(input.through);
      case 'campaign':
        if (!this.#isLeader) this.#election.campaign();
        return;
      case 'tick':
        return this.#tick();
    }
  }

  #tick(): void {
    this.#learning.tick();
    if (!this.#isLeader) return this.#election.tick();
    if (this.#leading.hasQuorum && !this.#learning.isStalled) this.#leading.tick();
    else this.#depose();
  }

  #message(from: NodeId, message: MultiPaxosMessage<Value>): void {
    switch (message.kind) {
      case 'prepare':
        return this.#prepare(from, message);
      case 'promise': {
        const won = this.#election.promised(from, message);
        if (won !== undefined) this.#leading.begin(won);
        return;
      }
      case 'accept':
      case 'heartbeat':
        return this.#lead(from, message);
      case 'accepted':
        return this.#leading.accepted(from, message);
      case 'following':
        return this.#leading.following(from, message);
      case 'rejected':
        this.#core.saw(message.promised);
        return this.#yieldTo(message.promised);
      case 'learn':
        return this.#learning.asked(from, message);
      case 'learned':
        return this.#learning.learned(from, message);
      case 'forgotten':
        return this.#learning.forgotten(from, message);
    }
  }

  #prepare(from: NodeId, message: Extract<MultiPaxosMessage<Value>, { readonly kind: 'prepare' }>): void {
    if (!this.#core.isMember || this.#accepting.isSticky(from)) return;
    // Leader stickiness also applies to the leader itself, as long as it has a quorum.
    if (this.#isLeader && this.#leading.hasQuorum && this.#core.options.loyaltyMs > 0) return;
    this.#accepting.prepare(from, message);
    this.#yieldTo(message.ballot);
  }

  /** Handles an accept request or heartbeat from a replica that claims to be the leader. */
  #lead(from: NodeId, message: Extract<MultiPaxosMessage<Value>, { readonly kind: 'accept' | 'heartbeat' }>): void {
    if (message.kind === 'accept' && !this.#core.isMember) return;
    // Ignore a message that this replica sent to itself before it stepped down.
    if (from === this.#core.self && !this.#isLeader) return;
    this.#yieldTo(message.ballot);
    const follows =
      message.kind === 'accept' ? this.#accepting.accept(from, message) : this.#accepting.heartbeat(from, message);
    if (follows) this.#election.heardLeader();
  }

  /** Steps down as leader, or abandons the election, if `ballot` is higher than this replica's. */
  #yieldTo(ballot: Ballot): void {
    const { ballot: candidate } = this.#election;
    if (candidate !== undefined && compareBallots(ballot, candidate) > 0) this.#election.refused();
    const { ballot: own } = this.#leading;
    if (own !== undefined && compareBallots(ballot, own) > 0) this.#depose();
  }

  #depose(): void {
    this.#core.leader = undefined;
    this.#leading.end();
    this.#election.deposed();
  }

  #reportRole(): void {
    const { role } = this;
    const { leader } = this.#core;
    if (role === this.#reported.role && leader === this.#reported.leader) return;
    this.#reported = { role, leader };
    this.#core.out.push({ kind: 'role', role, leader });
  }
}
