/**
 * The register proposer applies functions to named registers stored on acceptors, without a leader or a log. Registers
 * stay linearizable with any number of concurrent proposers, but are fastest when all their changes go through the same
 * one. Rystsov, "CASPaxos: Replicated State Machines without Logs", 2018.
 *
 * This file dispatches inputs to `changes.ts` and `quick-reads.ts`, and handles requests from the garbage collector and
 * membership changes. The safety-critical decisions are in `rules.ts` and `register-rules.ts`.
 *
 * The class has no clock, timers or I/O.
 */

import type { Instant } from '../../../../base/index.ts';
import { expectTime } from '../../../../base/numbers.ts';
import type { NodeId } from '../../ballot.ts';
import { roundsAfterRestart } from '../../rounds.ts';
import type { RegisterConfiguration } from '../configuration.ts';
import { RegisterRules } from '../register-rules.ts';
import type {
  Reach,
  RegisterProposerEffect,
  RegisterProposerImage,
  RegisterProposerInput,
  RegisterProposerOptions,
  RegisterProposerRecord,
} from '../register-types.ts';
import { Changes } from './changes.ts';
import { ProposerCore } from './proposer-core.ts';
import { QuickReads } from './quick-reads.ts';
import { ReadyRegisters } from './ready-registers.ts';

type Message<Value> = Extract<RegisterProposerInput<Value>, { readonly kind: 'message' }>['message'];

/** Returns the initial durable record of a new proposer. */
export function newRegisterProposer(configuration: RegisterConfiguration): RegisterProposerRecord {
  return { reservedRound: 0, age: 0, configuration };
}

/** Returns a proposer's state after a restart. Changes that were in flight are lost, with an unknown outcome. */
export function restartedRegisterProposer(record: RegisterProposerRecord): RegisterProposerImage<never> {
  const rounds = roundsAfterRestart(record.reservedRound);
  return { record, rounds, ticket: 0, changes: [], waiting: [], ready: [], queries: [], outdatedBy: undefined };
}

/**
 * The CASPaxos proposer kernel. `Registers` wraps it in a promise-based API.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class RegisterProposer<Value> {
  readonly #core: ProposerCore<Value>;
  readonly #ready: ReadyRegisters<Value>;
  readonly #changes: Changes<Value>;
  readonly #reads: QuickReads<Value>;
  #outdatedBy: string | undefined;

  /**
   * Throws `RangeError` if the configuration's quorums do not intersect. `rules` lets tests substitute a deliberately
   * broken rule.
   */
  constructor(
    options: RegisterProposerOptions,
    image: RegisterProposerImage<Value>,
    rules: RegisterRules = new RegisterRules(),
  ) {
    this.#core = new ProposerCore(options, image, rules);
    this.#ready = new ReadyRegisters(this.#core, image.ready);
    this.#changes = new Changes(this.#core, this.#ready);
    this.#changes.restore(image.changes, image.waiting);
    this.#reads = new QuickReads(this.#core, this.#changes);
    this.#reads.restore(image.queries);
    this.#outdatedBy = image.outdatedBy;
  }

  get configuration(): RegisterConfiguration {
    return this.#core.configuration;
  }

  /** When the next `tick` is due, or undefined if no timer is running. */
  get deadline(): Instant | undefined {
    const { deadline: change } = this.#changes;
    const { deadline: read } = this.#reads;
    return change === undefined || (read !== undefined && read < change) ? read : change;
  }

  /** A snapshot of the proposer's whole state, for inspection or for constructing a copy. O(state). */
  get image(): RegisterProposerImage<Value> {
    const { rounds, age, configuration, ticket } = this.#core;
    return {
      record: { reservedRound: rounds.reserved, age, configuration },
      rounds,
      ticket,
      changes: [...this.#changes.inFlight],
      waiting: this.#changes.waiting,
      ready: [...this.#ready.all],
      queries: [...this.#reads.all],
      outdatedBy: this.#outdatedBy,
    };
  }

  step(input: RegisterProposerInput<Value>, now: Instant, out: RegisterProposerEffect<Value>[]): void {
    const core = this.#core;
    expectTime(now);
    if (now > core.now) core.now = now;
    core.out = out;
    switch (input.kind) {
      case 'change':
        return this.#submit(input.id, input.key, 'change', 'quorum');
      case 'identity':
        return this.#submit(input.id, input.key, 'identity', input.reach);
      case 'read':
        if (this.#hasRoom(input.id)) this.#reads.begin(input.id, input.key);
        return;
      case 'applied':
        return this.#changes.applied(input.id, input.key, input.round, input.next);
      case 'message':
        return this.#message(input.from, input.message);
      case 'tick':
        this.#changes.tick();
        this.#reads.tick();
    }
  }

  #submit(id: number, key: string, kind: 'change' | 'identity', reach: Reach): void {
    const core = this.#core;
    if (this.#hasRoom(id)) this.#changes.submit({ id, key, kind, reach, giveUpAt: core.after(core.changeMs) });
  }

  #hasRoom(id: number): boolean {
    const { changesMax, out } = this.#core;
    if (this.#changes.size + this.#reads.size < changesMax) return true;
    out.push({ kind: 'failed', id, reason: 'busy', outcome: 'not-applied' });
    return false;
  }

  #message(from: NodeId, message: Message<Value>): void {
    switch (message.kind) {
      case 'promise':
        return this.#changes.promised(from, message);
      case 'accepted':
        return this.#changes.accepted(from, message);
      case 'rejected':
        return this.#changes.rejected(from, message);
      case 'queried':
        return this.#reads.answered(from, message);
      case 'outdate':
        return this.#outdate(from, message);
      case 'configure':
        return this.#configure(from, message.configuration);
    }
  }

  /** Section 3.1, step 2 (b). Takes effect once per collection, even if the request is duplicated. */
  #outdate(from: NodeId, { run, keys, round }: Extract<Message<Value>, { readonly kind: 'outdate' }>): void {
    const core = this.#core;
    if (run !== this.#outdatedBy) {
      this.#outdatedBy = run;
      core.incrementAge(round);
      this.#changes.outdated(keys);
      this.#reads.outdated(keys);
    }
    core.send(from, { kind: 'outdated', run, age: core.age });
  }

  #restartPending(): void {
    this.#changes.configured();
    this.#reads.configured();
  }

  #configure(from: NodeId, configuration: RegisterConfiguration): void {
    const core = this.#core;
    if (configuration.version > core.configuration.version) {
      core.configure(configuration);
      if (!core.rules.outlivesConfiguration()) this.#restartPending();
    }
    core.send(from, { kind: 'configured', version: core.configuration.version });
  }
}
