/**
 * Adds or removes one acceptor while the registers stay in use. Rystsov, "CASPaxos: Replicated State Machines without
 * Logs", 2018, section 2.3. Quorums are majorities before and after the change. In between, the accept quorum is larger
 * than the prepare quorum.
 *
 *     add, odd -> even:      accept on the new set, rescan, prepare on the new set
 *     add, even -> odd:      both phases on the new set
 *     remove, even -> odd:   prepare on the new set, accept on the new set
 *     remove, odd -> even:   both phases on the new set, rescan
 *
 * Every proposer adopts each configuration before the next step starts. A rescan runs the identity change on every
 * register, which copies its value to a quorum of the new set. When a change ends, every register is stored on a phase
 * 2 quorum of the new configuration, so the next change may start. To replace an acceptor, remove it and add another.
 *
 * A new acceptor has a new id and no state. An acceptor that lost its disk must not return under its old id. During a
 * change, no proposer may be added and no garbage collection may run.
 */

import { assert, Instant } from '../../../base/index.ts';
import { expectTime } from '../../../base/numbers.ts';
import { majoritySize } from '../../../quorum/index.ts';
import type { NodeId } from '../ballot.ts';
import type { PhaseMembers, RegisterConfiguration } from './configuration.ts';
import type { ConfigureRequest, ConfigureResponse } from './messages.ts';

export type MembershipStep =
  { readonly kind: 'configure'; readonly configuration: RegisterConfiguration } | { readonly kind: 'rescan' };

/**
 * Returns the steps that add an acceptor to `current`, which must be a majority configuration.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/requests/changes.ts.
 */
export function growthSteps(current: RegisterConfiguration, acceptor: NodeId): MembershipStep[] {
  const before = membersOf(current);
  assert(!before.includes(acceptor), `acceptor ${acceptor} is already a member`);
  const [few, all] = [phase(before), phase([...before, acceptor])];
  const configure = configurer(current);
  // Growing an even set does not change the majority size. The new acceptor looks like one that was always down.
  if (before.length % 2 === 0) return [configure(all, all)];
  return [configure(few, all), { kind: 'rescan' }, configure(all, all)];
}

/** Returns the steps that remove an acceptor from `current`, which must be a majority configuration. */
export function shrinkSteps(current: RegisterConfiguration, acceptor: NodeId): MembershipStep[] {
  const before = membersOf(current);
  assert(before.includes(acceptor), `acceptor ${acceptor} is not a member`);
  assert(before.length > 1, 'the last acceptor cannot be removed');
  const [all, few] = [phase(before), phase(before.filter((each) => each !== acceptor))];
  const configure = configurer(current);
  if (before.length % 2 === 0) return [configure(few, all), configure(few, few)];
  // A value accepted by a majority that included the removed acceptor is on only half of the rest, so rescan.
  return [configure(few, few), { kind: 'rescan' }];
}

function membersOf({ prepare, accept }: RegisterConfiguration): readonly NodeId[] {
  const { acceptors, quorum } = prepare;
  const settled = accept.quorum === quorum && acceptors.join() === accept.acceptors.join();
  assert(
    settled && quorum === majoritySize(acceptors.length),
    'a membership change must start from a majority configuration',
  );
  return acceptors;
}

function phase(acceptors: readonly NodeId[]): PhaseMembers {
  return { acceptors, quorum: majoritySize(acceptors.length) };
}

function configurer({
  version,
}: RegisterConfiguration): (prepare: PhaseMembers, accept: PhaseMembers) => MembershipStep {
  let last = version;
  return (prepare, accept) => {
    last += 1;
    return { kind: 'configure', configuration: { version: last, prepare, accept } };
  };
}

export interface MembershipChangeOptions {
  /** Every proposer in the system. Omitting one is unsafe. */
  readonly proposers: readonly NodeId[];
  /** How long to wait for a response before resending a request. Default 500. */
  readonly resendMs?: number;
}

export type MembershipChangeInput =
  /** Must be the first input, and be sent only once. */
  | { readonly kind: 'start' }
  /** The result of `rescan`: a proposer with the current configuration has rewritten every register. */
  | { readonly kind: 'rescanned' }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: ConfigureResponse }
  | { readonly kind: 'tick' };

export type MembershipChangeEffect =
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: ConfigureRequest; readonly after: 0 }
  | { readonly kind: 'rescan' }
  | { readonly kind: 'finished' };

/** The immutable state of a membership change, from which it can be resumed. `left[0]` is the current step. */
export interface MembershipChangeState {
  readonly left: readonly MembershipStep[];
  readonly answeredBy: readonly NodeId[];
  readonly deadline: Instant | undefined;
}

/** Executes the steps of a membership change in order. Does no I/O. O(proposers). */
export class MembershipChange {
  readonly #options: MembershipChangeOptions;
  #state: MembershipChangeState;

  constructor(options: MembershipChangeOptions, steps: readonly MembershipStep[] | MembershipChangeState) {
    this.#options = options;
    this.#state = 'left' in steps ? steps : { left: steps, answeredBy: [], deadline: undefined };
  }

  get state(): MembershipChangeState {
    return this.#state;
  }

  get deadline(): Instant | undefined {
    return this.#state.deadline;
  }

  step(input: MembershipChangeInput, now: Instant, out: MembershipChangeEffect[]): void {
    expectTime(now);
    const current = this.#state.left[0];
    switch (input.kind) {
      case 'start':
        return this.#begin(now, out);
      case 'rescanned':
        if (current?.kind === 'rescan') this.#advance(now, out);
        return;
      case 'message':
        return this.#configured(input.from, input.message, now, out);
      case 'tick':
        if (this.deadline !== undefined && now >= this.deadline) this.#ask(now, out);
    }
  }

  #begin(now: Instant, out: MembershipChangeEffect[]): void {
    const step = this.#state.left[0];
    this.#state = { ...this.#state, answeredBy: [], deadline: undefined };
    if (step === undefined) out.push({ kind: 'finished' });
    else if (step.kind === 'rescan') out.push({ kind: 'rescan' });
    else this.#ask(now, out);
  }

  #advance(now: Instant, out: MembershipChangeEffect[]): void {
    this.#state = { ...this.#state, left: this.#state.left.slice(1) };
    this.#begin(now, out);
  }

  #configured(from: NodeId, { version }: ConfigureResponse, now: Instant, out: MembershipChangeEffect[]): void {
    const { left, answeredBy } = this.#state;
    const [step] = left;
    if (step?.kind !== 'configure' || version < step.configuration.version) return;
    if (answeredBy.includes(from) || !this.#options.proposers.includes(from)) return;
    this.#state = { ...this.#state, answeredBy: [...answeredBy, from] };
    if (this.#state.answeredBy.length === this.#options.proposers.length) this.#advance(now, out);
  }

  #ask(now: Instant, out: MembershipChangeEffect[]): void {
    const { left, answeredBy } = this.#state;
    // Only a `configure` step sets a deadline, so the current step is one.
    const [{ configuration }] = left as [Extract<MembershipStep, { readonly kind: 'configure' }>];
    this.#state = { ...this.#state, deadline: Instant.add(now, this.#options.resendMs ?? 500) };
    for (const to of this.#options.proposers)
      if (!answeredBy.includes(to))
        out.push({ kind: 'send', to, message: { kind: 'configure', configuration }, after: 0 });
  }
}
