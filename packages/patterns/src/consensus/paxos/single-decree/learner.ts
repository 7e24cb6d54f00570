/**
 * The learner discovers the chosen value from the acceptors' messages. A value is chosen once a phase 2 quorum has
 * accepted it under the same ballot. Lamport, "Paxos Made Simple", 2001, section 2.3.
 *
 * The class does no I/O. It uses O(acceptors) memory: an acceptor's ballot only increases, so only its latest is kept.
 */
import type { Instant } from '../../../base/index.ts';
import type { QuorumSystem } from '../../../quorum/index.ts';
import { type Accepted, compareBallots, type NodeId, sameBallot } from '../ballot.ts';
import { PaxosRules } from '../rules.ts';
import type { AcceptorResponse } from './messages.ts';

export interface LearnerInput<Value> {
  readonly kind: 'message';
  readonly from: NodeId;
  readonly message: AcceptorResponse<Value>;
}

/** Reports the chosen value. Emitted once. */
export interface LearnerEffect<Value> {
  readonly kind: 'chosen';
  readonly value: Value;
}

/** The learner of single-decree Paxos. */
export class Learner<Value> {
  readonly #quorums: QuorumSystem<NodeId>;
  readonly #rules: PaxosRules;
  #votes: ReadonlyMap<NodeId, Accepted<Value>>;
  #chosen: { readonly value: Value } | undefined;

  /** `votes` lets tests resume from a saved state. */
  constructor(
    quorums: QuorumSystem<NodeId>,
    votes: ReadonlyMap<NodeId, Accepted<Value>> = new Map(),
    rules: PaxosRules = new PaxosRules(),
  ) {
    this.#quorums = quorums;
    this.#votes = votes;
    this.#rules = rules;
  }

  /** The chosen value, or undefined until it is known. It is wrapped so that the value itself may be undefined. */
  get chosen(): { readonly value: Value } | undefined {
    return this.#chosen;
  }

  /** The latest accepted proposal reported by each acceptor. */
  get votes(): ReadonlyMap<NodeId, Accepted<Value>> {
    return this.#votes;
  }

  step(input: LearnerInput<Value>, _now: Instant, out: LearnerEffect<Value>[]): void {
    const { from, message } = input;
    if (message.kind !== 'accepted' || this.#chosen !== undefined || !this.#quorums.members.includes(from)) return;
    const before = this.#votes.get(from);
    if (before !== undefined && compareBallots(before.ballot, message.ballot) >= 0) return;
    const { ballot, value } = message;
    this.#votes = new Map(this.#votes).set(from, { ballot, value });
    const agreeing = [...this.#votes].filter(([, vote]) => sameBallot(vote.ballot, ballot)).map(([node]) => node);
    if (!this.#rules.isQuorum(this.#quorums, 'write', agreeing)) return;
    this.#chosen = { value };
    out.push({ kind: 'chosen', value });
  }
}
