/**
 * The acceptor holds the durable state of Paxos: its promise and its accepted proposal. Lamport, "Paxos Made Simple",
 * 2001, section 2.2, phases 1 (b) and 2 (b).
 *
 * It rejects requests explicitly, so that a proposer need not wait for a timeout (section 2.2 allows this), and it
 * tolerates duplicate requests.
 *
 * The class does no I/O and uses constant memory. A response that depends on durable state has the ticket of the latest
 * `persist` as its `after`.
 */
import type { Instant } from '../../../base/index.ts';
import { type Accepted, type Ballot, compareBallots, NO_BALLOT, type NodeId, sameBallot } from '../ballot.ts';
import { PaxosRules } from '../rules.ts';
import type { SendEffect } from '../send-effect.ts';
import type { AcceptorRequest, AcceptorResponse } from './messages.ts';

/** An acceptor's durable state. Immutable. */
export interface AcceptorState<Value> {
  /** Invariant: never decreases, and is at least `accepted.ballot`. */
  readonly promised: Ballot;
  readonly accepted: Accepted<Value> | undefined;
}

export const NEW_ACCEPTOR: AcceptorState<never> = { promised: NO_BALLOT, accepted: undefined };

export interface AcceptorOptions {
  /** Learners to notify of each acceptance, besides the proposer. Default: none. */
  readonly learners?: readonly NodeId[];
  /** The last ticket already issued, if several kernels share one write-ahead log. Default 0. */
  readonly ticket?: number;
}

export interface AcceptorInput<Value> {
  readonly kind: 'message';
  readonly from: NodeId;
  readonly message: AcceptorRequest<Value>;
}

export type AcceptorEffect<Value> =
  /** Write to disk, in ticket order. Responses whose `after` is this ticket or a later one wait for it. */
  | { readonly kind: 'persist'; readonly ticket: number; readonly state: AcceptorState<Value> }
  | SendEffect<AcceptorResponse<Value>>;

/** The acceptor of single-decree Paxos. */
export class Acceptor<Value> {
  readonly #learners: readonly NodeId[];
  readonly #rules: PaxosRules;
  #state: AcceptorState<Value>;
  #ticket: number;

  /** `restart` is the state recovered from disk. `rules` lets tests substitute a deliberately broken rule. */
  constructor(
    options: AcceptorOptions = {},
    restart: AcceptorState<Value> = NEW_ACCEPTOR,
    rules: PaxosRules = new PaxosRules(),
  ) {
    this.#learners = options.learners ?? [];
    this.#ticket = options.ticket ?? 0;
    this.#state = restart;
    this.#rules = rules;
  }

  get state(): AcceptorState<Value> {
    return this.#state;
  }

  /** The last ticket issued. */
  get ticket(): number {
    return this.#ticket;
  }

  step(input: AcceptorInput<Value>, _now: Instant, out: AcceptorEffect<Value>[]): void {
    const { from, message } = input;
    switch (message.kind) {
      case 'prepare':
        return this.#prepare(from, message.ballot, out);
      case 'accept':
        return this.#accept(from, message, out);
    }
  }

  #prepare(from: NodeId, ballot: Ballot, out: AcceptorEffect<Value>[]): void {
    const { promised, accepted } = this.#state;
    if (!this.#rules.mayPromise(promised, ballot)) return this.#reject(from, ballot, out);
    if (compareBallots(ballot, promised) !== 0) this.#become({ promised: ballot, accepted }, out);
    this.#answer(from, { kind: 'promise', ballot, accepted }, out);
  }

  #accept(from: NodeId, { ballot, value }: Accepted<Value>, out: AcceptorEffect<Value>[]): void {
    const { promised, accepted } = this.#state;
    if (!this.#rules.mayAccept(promised, ballot)) return this.#reject(from, ballot, out);
    if (accepted === undefined || !sameBallot(accepted.ballot, ballot))
      this.#become({ promised: ballot, accepted: { ballot, value } }, out);
    for (const to of new Set([from, ...this.#learners])) this.#answer(to, { kind: 'accepted', ballot, value }, out);
  }

  #become(state: AcceptorState<Value>, out: AcceptorEffect<Value>[]): void {
    this.#state = state;
    this.#ticket += 1;
    out.push({ kind: 'persist', ticket: this.#ticket, state });
  }

  #answer(to: NodeId, message: AcceptorResponse<Value>, out: AcceptorEffect<Value>[]): void {
    // Wait for the latest write even if this step wrote nothing, since an earlier write may still be pending.
    out.push({ kind: 'send', to, message, after: this.#rules.answerAfter(this.#ticket) });
  }

  #reject(to: NodeId, ballot: Ballot, out: AcceptorEffect<Value>[]): void {
    const { promised } = this.#state;
    out.push({ kind: 'send', to, message: { kind: 'rejected', ballot, promised }, after: 0 });
  }
}
