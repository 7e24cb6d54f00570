/**
 * Garbage collection of deleted registers. A deletion writes a tombstone, which still takes up space. Removing it from
 * one acceptor at a time could resurrect an old value, and a delayed message could recreate the register. Rystsov,
 * "CASPaxos", 2018, section 3.1, step 2:
 *
 *     sweep -> outdate -> require-ages -> erase -> ended
 *
 * - (a) sweep: the tombstone is written to all acceptors.
 * - (b) outdate: every proposer invalidates its cached ballots, moves past the tombstones' ballots, and increments its
 *   age (an epoch number).
 * - (c) require-ages: every acceptor starts rejecting messages with an earlier age.
 * - (d) erase: every acceptor erases the registers that still hold the tombstone.
 *
 * Each step completes on all nodes before the next starts. An interrupted collection is harmless and can be run again.
 *
 * Unlike the paper, this collects several registers at once, because (b) costs every proposer its prepared ballots.
 * Also, (d) skips a register with a newer promise (`RegisterRules.mayErase`).
 *
 * During a collection, no proposer may be added and no acceptor may be added or removed. The class does no I/O.
 * O(proposers + acceptors + registers).
 */

import { assert, Instant } from '../../../base/index.ts';
import { expectTime } from '../../../base/numbers.ts';
import { compareBallots, type NodeId, showBallot } from '../ballot.ts';
import type { CollectorRequest, CollectorResponse, Tombstone } from './messages.ts';

export type CollectionStep = 'sweep' | 'outdate' | 'require-ages' | 'erase';

export interface GarbageCollectionOptions {
  /** Every proposer in the system. Omitting one is unsafe. */
  readonly proposers: readonly NodeId[];
  readonly acceptors: readonly NodeId[];
  /** How long to wait for a response before resending a request. Default 500. */
  readonly resendMs?: number;
  /** The steps to run. For tests that omit one. */
  readonly steps?: readonly CollectionStep[];
}

export type GarbageCollectionInput =
  /** Must be the first input, and be sent only once. */
  | { readonly kind: 'start' }
  /** The result of `sweep`. `ballot` is undefined if the register has a value or was not written to all acceptors. */
  | { readonly kind: 'swept'; readonly key: string; readonly ballot: Tombstone['ballot'] | undefined }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: CollectorResponse }
  | { readonly kind: 'tick' };

export type GarbageCollectionEffect =
  /** Run an `identity` with reach `everywhere` on a proposer, then report `swept`. */
  | { readonly kind: 'sweep'; readonly key: string }
  /** Send immediately. The collector has no durable state. */
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: CollectorRequest; readonly after: 0 }
  /** The collection has ended. `kept` lists registers that are, or may be, in use again; they can be retried later. */
  | { readonly kind: 'collected'; readonly erased: readonly string[]; readonly kept: readonly string[] };

/** The immutable state of a garbage collection. */
export interface CollectionState {
  /** Undefined before the start and after the end. */
  readonly step: CollectionStep | undefined;
  readonly tombstones: readonly Tombstone[];
  /** The registers whose `sweep` has not completed. */
  readonly sweeping: readonly string[];
  readonly kept: readonly string[];
  readonly ages: readonly (readonly [proposer: NodeId, age: number])[];
  readonly answeredBy: readonly NodeId[];
  readonly deadline: Instant | undefined;
}

/** Returns the initial state for collecting these tombstones. Each is the key and `changed` ballot of a deletion. */
export function collectionOf(tombstones: readonly Tombstone[]): CollectionState {
  assert(tombstones.length > 0, 'a garbage collection needs at least one tombstone');
  return { step: undefined, tombstones, sweeping: [], kept: [], ages: [], answeredBy: [], deadline: undefined };
}

/**
 * Erases the tombstones of deleted CASPaxos registers from all acceptors.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class GarbageCollection {
  readonly #options: GarbageCollectionOptions;
  readonly #steps: readonly CollectionStep[];
  #state: CollectionState;

  constructor(options: GarbageCollectionOptions, state: CollectionState) {
    this.#options = options;
    this.#steps = options.steps ?? ['sweep', 'outdate', 'require-ages', 'erase'];
    this.#state = state;
  }

  get state(): CollectionState {
    return this.#state;
  }

  get deadline(): Instant | undefined {
    return this.#state.deadline;
  }

  step(input: GarbageCollectionInput, now: Instant, out: GarbageCollectionEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'start':
        return this.#begin(this.#steps[0], now, out);
      case 'swept':
        return this.#swept(input.key, input.ballot, now, out);
      case 'message':
        return this.#answered(input.from, input.message, now, out);
      case 'tick':
        if (this.deadline !== undefined && now >= this.deadline) this.#ask(now, out);
    }
  }

  #begin(step: CollectionStep | undefined, now: Instant, out: GarbageCollectionEffect[]): void {
    const { tombstones, kept } = this.#state;
    if (step === undefined || tombstones.length === 0) {
      this.#become({ step: undefined, deadline: undefined });
      const erased = tombstones.map(({ key }) => key).filter((key) => !kept.includes(key));
      out.push({ kind: 'collected', erased, kept });
      return;
    }
    const sweeping = step === 'sweep' ? tombstones.map(({ key }) => key) : [];
    this.#become({ step, sweeping, answeredBy: [], deadline: undefined });
    for (const key of sweeping) out.push({ kind: 'sweep', key });
    this.#ask(now, out);
  }

  #advance(now: Instant, out: GarbageCollectionEffect[]): void {
    this.#begin(this.#steps[this.#steps.indexOf(this.#state.step!) + 1], now, out);
  }

  #swept(key: string, ballot: Tombstone['ballot'] | undefined, now: Instant, out: GarbageCollectionEffect[]): void {
    const { sweeping, tombstones, kept } = this.#state;
    if (!sweeping.includes(key)) return;
    const others = tombstones.filter((tombstone) => tombstone.key !== key);
    this.#become({
      sweeping: sweeping.filter((each) => each !== key),
      tombstones: ballot === undefined ? others : [...others, { key, ballot }],
      kept: ballot === undefined ? [...kept, key] : kept,
    });
    if (this.#state.sweeping.length === 0) this.#advance(now, out);
  }

  #answered(from: NodeId, message: CollectorResponse, now: Instant, out: GarbageCollectionEffect[]): void {
    const { answeredBy, ages, kept } = this.#state;
    if (message.run !== this.#run || !this.#asked.includes(from) || answeredBy.includes(from)) return;
    if (message.kind !== this.#answer) return;
    this.#become({ answeredBy: [...answeredBy, from] });
    if (message.kind === 'outdated') this.#become({ ages: [...ages, [from, message.age]] });
    if (message.kind === 'erased') this.#become({ kept: [...new Set([...kept, ...message.kept])] });
    if (this.#asked.every((node) => this.#state.answeredBy.includes(node))) this.#advance(now, out);
  }

  /**
   * Sends the current step's request to the nodes that have not responded. The driver performs the sweep step itself.
   */
  #ask(now: Instant, out: GarbageCollectionEffect[]): void {
    const message = this.#request();
    if (message === undefined) return;
    this.#become({ deadline: Instant.add(now, this.#options.resendMs ?? 500) });
    for (const to of this.#asked)
      if (!this.#state.answeredBy.includes(to)) out.push({ kind: 'send', to, message, after: 0 });
  }

  #request(): CollectorRequest | undefined {
    const { step, tombstones, ages } = this.#state;
    const run = this.#run;
    switch (step) {
      case 'outdate': {
        const round = Math.max(...tombstones.map(({ ballot }) => ballot.round));
        return { kind: 'outdate', run, keys: tombstones.map(({ key }) => key), round };
      }
      case 'require-ages':
        return { kind: 'require-ages', run, ages };
      case 'erase':
        return { kind: 'erase', run, tombstones };
      case 'sweep':
      case undefined:
        return undefined;
    }
  }

  get #answer(): CollectorResponse['kind'] | undefined {
    const { step } = this.#state;
    if (step === 'outdate') return 'outdated';
    if (step === 'require-ages') return 'ages-required';
    return step === 'erase' ? 'erased' : undefined;
  }

  get #asked(): readonly NodeId[] {
    return this.#state.step === 'outdate' ? this.#options.proposers : this.#options.acceptors;
  }

  /** The unique id of this collection: the highest ballot among its tombstones. */
  get #run(): string {
    const ballots = this.#state.tombstones.map(({ ballot }) => ballot);
    return showBallot(ballots.reduce((a, b) => (compareBallots(a, b) > 0 ? a : b)));
  }

  #become(change: Partial<CollectionState>): void {
    this.#state = { ...this.#state, ...change };
  }
}
