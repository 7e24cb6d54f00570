/**
 * The acceptor for a set of registers. It stores each register's promise, accepted ballot and value, and each
 * proposer's minimum age. Rystsov, "CASPaxos: Replicated State Machines without Logs", 2018, sections 2.2 and 3.1.
 *
 * The class does no I/O. A response that depends on durable state has the ticket of the latest `persist` as its
 * `after`. O(1) per request and register.
 */
import type { Instant } from '../../../base/index.ts';
import { type Ballot, compareBallots, type NodeId, sameBallot } from '../ballot.ts';
import type { SendEffect } from '../send-effect.ts';
import { type AcceptorState, NEW_ACCEPTOR } from '../single-decree/acceptor.ts';
import type { Held } from './held.ts';
import type {
  CollectorRequest,
  CollectorResponse,
  RegisterRefusal,
  RegisterRequest,
  RegisterResponse,
} from './messages.ts';
import { RegisterRules } from './register-rules.ts';

export type RegisterRecord<Value> = AcceptorState<Held<Value>>;

export interface RegisterAcceptorOptions {
  /** Maximum number of registers, including tombstones. Further ones are rejected with `full`. Default 1,000,000. */
  readonly keysMax?: number;
  /** The last ticket already issued, if several kernels share one write-ahead log. Default 0. */
  readonly ticket?: number;
}

/** The state recovered from disk. */
export interface RegisterAcceptorRestart<Value> {
  readonly records: Iterable<readonly [key: string, record: RegisterRecord<Value>]>;
  readonly ages: Iterable<readonly [proposer: NodeId, age: number]>;
}

export type RegisterAcceptorMessage<Value> =
  RegisterRequest<Value> | Exclude<CollectorRequest, { readonly kind: 'outdate' }>;

export interface RegisterAcceptorInput<Value> {
  readonly kind: 'message';
  readonly from: NodeId;
  readonly message: RegisterAcceptorMessage<Value>;
}

export type RegisterWrite<Value> =
  | { readonly kind: 'record'; readonly key: string; readonly record: RegisterRecord<Value> }
  | { readonly kind: 'erase'; readonly keys: readonly string[] }
  | { readonly kind: 'ages'; readonly ages: readonly (readonly [proposer: NodeId, age: number])[] };

export type RegisterAcceptorEffect<Value> =
  /** Write to disk, in ticket order. */
  | { readonly kind: 'persist'; readonly ticket: number; readonly write: RegisterWrite<Value> }
  | SendEffect<RegisterResponse<Value> | CollectorResponse>;

type Message<Value, Kind> = Extract<RegisterAcceptorMessage<Value>, { readonly kind: Kind }>;

/** The CASPaxos acceptor for a set of registers. `RegisterServer` drives it over a disk. */
export class RegisterAcceptor<Value> {
  /** The maximum number of registers. */
  readonly keysMax: number;
  readonly #rules: RegisterRules;
  readonly #records: Map<string, RegisterRecord<Value>>;
  /** The minimum age of each proposer that has taken part in a garbage collection. Invariant: ages never decrease. */
  readonly #ages: Map<NodeId, number>;
  #ticket: number;
  #out: RegisterAcceptorEffect<Value>[] = [];

  /** `rules` lets tests substitute a deliberately broken rule. */
  constructor(
    options: RegisterAcceptorOptions = {},
    restart: RegisterAcceptorRestart<Value> = { records: [], ages: [] },
    rules: RegisterRules = new RegisterRules(),
  ) {
    this.keysMax = options.keysMax ?? 1_000_000;
    this.#ticket = options.ticket ?? 0;
    this.#records = new Map(restart.records);
    this.#ages = new Map(restart.ages);
    this.#rules = rules;
  }

  get ticket(): number {
    return this.#ticket;
  }

  /** The state of every register, for rescans and for copying to another acceptor. */
  get records(): ReadonlyMap<string, RegisterRecord<Value>> {
    return this.#records;
  }

  get ages(): ReadonlyMap<NodeId, number> {
    return this.#ages;
  }

  step(input: RegisterAcceptorInput<Value>, _now: Instant, out: RegisterAcceptorEffect<Value>[]): void {
    this.#out = out;
    const { from, message } = input;
    switch (message.kind) {
      case 'prepare':
        return this.#prepare(from, message);
      case 'accept':
        return this.#accept(from, message);
      case 'query': {
        const { key, id } = message;
        const { accepted } = this.#recordOf(key);
        return this.#answer(from, { kind: 'queried', key, id, accepted });
      }
      case 'require-ages':
        return this.#requireAges(from, message);
      case 'erase':
        return this.#erase(from, message);
    }
  }

  #recordOf(key: string): RegisterRecord<Value> {
    return this.#records.get(key) ?? NEW_ACCEPTOR;
  }

  #prepare(from: NodeId, message: Message<Value, 'prepare'>): void {
    const { key, ballot } = message;
    const { promised, accepted } = this.#recordOf(key);
    const why = this.#refusal(from, message, this.#rules.mayPromise(promised, ballot));
    if (why !== undefined) return this.#reject(from, message, why);
    if (compareBallots(ballot, promised) !== 0) this.#write(key, { promised: ballot, accepted });
    this.#answer(from, { kind: 'promise', key, ballot, accepted });
  }

  #accept(from: NodeId, message: Message<Value, 'accept'>): void {
    const { key, ballot, held, next } = message;
    const { promised, accepted } = this.#recordOf(key);
    const isRepeated = accepted !== undefined && sameBallot(accepted.ballot, ballot);
    // Acknowledge a duplicate without writing. Rewriting could lower the promise, which may be above `next` by now.
    if (isRepeated && this.#refusal(from, message, true) === undefined)
      return this.#answer(from, { kind: 'accepted', key, ballot });
    const why = this.#refusal(from, message, this.#rules.mayAccept(promised, ballot));
    if (why !== undefined) return this.#reject(from, message, why);
    this.#write(key, { promised: next ?? ballot, accepted: { ballot, value: held } });
    this.#answer(from, { kind: 'accepted', key, ballot });
  }

  #refusal(
    from: NodeId,
    { key, age }: { readonly key: string; readonly age: number },
    isHighEnough: boolean,
  ): RegisterRefusal | undefined {
    if (!this.#rules.isOfAge(age, this.#ages.get(from) ?? 0)) return 'outdated';
    if (!isHighEnough) return 'outbid';
    return !this.#records.has(key) && this.#records.size >= this.keysMax ? 'full' : undefined;
  }

  #requireAges(from: NodeId, { run, ages }: Message<Value, 'require-ages'>): void {
    const risen = ages.filter(([proposer, age]) => age > (this.#ages.get(proposer) ?? 0));
    for (const [proposer, age] of risen) this.#ages.set(proposer, age);
    if (risen.length > 0) this.#persist({ kind: 'ages', ages: risen });
    this.#answer(from, { kind: 'ages-required', run });
  }

  #erase(from: NodeId, { run, tombstones }: Message<Value, 'erase'>): void {
    const kept: string[] = [];
    const erased: string[] = [];
    for (const { key, ballot } of tombstones) {
      const record = this.#records.get(key);
      if (record === undefined) continue;
      (this.#rules.mayErase(record, ballot) ? erased : kept).push(key);
    }
    for (const key of erased) this.#records.delete(key);
    if (erased.length > 0) this.#persist({ kind: 'erase', keys: erased });
    this.#answer(from, { kind: 'erased', run, kept });
  }

  #write(key: string, record: RegisterRecord<Value>): void {
    this.#records.set(key, record);
    this.#persist({ kind: 'record', key, record });
  }

  #persist(write: RegisterWrite<Value>): void {
    this.#ticket += 1;
    this.#out.push({ kind: 'persist', ticket: this.#ticket, write });
  }

  /** Responds once the latest write is durable. Even if this step wrote nothing, an earlier write may be pending. */
  #answer(to: NodeId, message: RegisterResponse<Value> | CollectorResponse): void {
    this.#out.push({ kind: 'send', to, message, after: this.#rules.answerAfter(this.#ticket) });
  }

  #reject(to: NodeId, { key, ballot }: { readonly key: string; readonly ballot: Ballot }, why: RegisterRefusal): void {
    const { promised } = this.#recordOf(key);
    this.#out.push({ kind: 'send', to, message: { kind: 'rejected', key, ballot, why, promised }, after: 0 });
  }
}
