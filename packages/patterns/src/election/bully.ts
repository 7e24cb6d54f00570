/**
 * The bully algorithm: the live member with the highest name is the leader.
 *
 * Garcia-Molina, "Elections in a Distributed Computing System", IEEE Transactions on Computers 1982, section III. O(N²)
 * messages in the worst case. It assumes timely delivery. In a network partition each side elects a leader, so
 * leadership is advisory.
 *
 * Unlike in the paper, the leader repeats the election periodically, and so does a member that has not heard from its
 * leader for a long time. All members therefore agree again after a partition or a lost message.
 *
 *     following --suspect, long silence--> electing --no answer--> leading --periodically--> electing
 *         ^                                   | answer                |
 *         | coordinator                       v                       | coordinator from a higher member
 *         +-------------------------------- waiting --timeout--> electing
 *
 * The class does no I/O. Names are compared as strings.
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import type { AdvisoryLeadership, Election } from './leadership.ts';

export interface BullyOptions {
  readonly self: string;
  readonly members: readonly string[];
  /** How long to wait for an `answer` message. Must exceed one round trip. */
  readonly answerMs: number;
  /** How long to wait for `coordinator` after an answer. Must exceed `answerMs` plus one message delay. */
  readonly coordinatorMs: number;
  /**
   * The interval at which the leader repeats the election. A follower starts one after three intervals without hearing
   * from the leader. Default: 20 times `coordinatorMs`.
   */
  readonly repeatMs?: number;
}

export type BullyMessage = { readonly kind: 'election' | 'answer' | 'coordinator' };

export type BullyInput =
  /** Start an election: this member has started, or the leader is suspected. */
  | { readonly kind: 'elect' }
  | { readonly kind: 'message'; readonly from: string; readonly message: BullyMessage }
  | { readonly kind: 'tick' };

export type BullyEffect =
  | { readonly kind: 'send'; readonly to: string; readonly message: BullyMessage }
  | { readonly kind: 'leader'; readonly leadership: AdvisoryLeadership };

/**
 * Advisory leader election in which the live member with the highest name wins.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class Bully implements Election<AdvisoryLeadership, BullyInput, BullyEffect> {
  readonly #options: BullyOptions;
  readonly #higher: readonly string[];
  readonly #repeatMs: number;
  #phase: 'settled' | 'electing' | 'waiting' = 'settled';
  #dueAt: Instant = Instant.of(0);
  /** Whether the wait for answers was already extended because this process had been paused. */
  #waitExtended = false;
  #known: AdvisoryLeadership | undefined;

  constructor(options: BullyOptions) {
    assert(options.answerMs > 0, `answerMs must be above 0, not ${options.answerMs}`);
    assert(
      options.coordinatorMs > options.answerMs,
      `coordinatorMs must be above answerMs (${options.answerMs}), not ${options.coordinatorMs}`,
    );
    assert(Number.isFinite(options.coordinatorMs), 'coordinatorMs must be finite');
    this.#repeatMs = options.repeatMs ?? 20 * options.coordinatorMs;
    assert(this.#repeatMs > 0, `repeatMs must be above 0, not ${this.#repeatMs}`);
    this.#options = options;
    this.#higher = options.members.filter((member) => member > options.self);
  }

  get known(): AdvisoryLeadership | undefined {
    return this.#known;
  }

  held(_now: Instant): AdvisoryLeadership | undefined {
    return this.#known?.leader === this.#options.self ? this.#known : undefined;
  }

  get deadline(): Instant | undefined {
    if (this.#phase !== 'settled') return this.#dueAt;
    const { self, members } = this.#options;
    const hasOthers = members.length > 1 || (members.length === 1 && members[0] !== self);
    return this.#known === undefined || !hasOthers ? undefined : this.#dueAt;
  }

  step(input: BullyInput, now: Instant, out: BullyEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'elect':
        if (this.#phase === 'settled') this.#startElection(now, out);
        return;
      case 'message':
        return this.#message(input.from, input.message, now, out);
      case 'tick':
        if (this.deadline !== undefined && now >= this.#dueAt) this.#due(now, out);
    }
  }

  #due(now: Instant, out: BullyEffect[]): void {
    const { answerMs } = this.#options;
    if (this.#phase === 'settled') return this.#challengeHigher(now, out);
    if (this.#phase === 'waiting') return this.#startElection(now, out);
    // A very late tick means that this process was paused, and answers may be unread. Wait again, but only once, or a
    // process that is always late would never lead.
    if (this.#waitExtended || now - this.#dueAt <= answerMs) return this.#lead(now, out);
    this.#waitExtended = true;
    this.#dueAt = Instant.add(now, answerMs);
  }

  #message(from: string, { kind }: BullyMessage, now: Instant, out: BullyEffect[]): void {
    switch (kind) {
      case 'election':
        if (from > this.#options.self) return;
        if (this.#phase === 'settled' && this.#known?.leader === this.#options.self) {
          out.push({ kind: 'send', to: from, message: { kind: 'coordinator' } });
          return;
        }
        out.push({ kind: 'send', to: from, message: { kind: 'answer' } });
        if (this.#phase === 'settled') this.#startElection(now, out);
        return;
      case 'answer':
        if (from <= this.#options.self) return;
        // A higher member answered after this one became the leader, so hold another election.
        if (this.#phase === 'settled' && this.#known?.leader === this.#options.self)
          return this.#challengeHigher(now, out);
        if (this.#phase !== 'electing') return;
        this.#phase = 'waiting';
        this.#dueAt = Instant.add(now, this.#options.coordinatorMs);
        return;
      case 'coordinator':
        if (from < this.#options.self) {
          if (this.#known?.leader === this.#options.self)
            out.push({ kind: 'send', to: from, message: { kind: 'coordinator' } });
          else if (this.#phase === 'settled') this.#startElection(now, out);
          return;
        }
        this.#settle(from, Instant.add(now, 3 * this.#repeatMs), out);
    }
  }

  #startElection(now: Instant, out: BullyEffect[]): void {
    this.#known = undefined;
    this.#challengeHigher(now, out);
  }

  /** Starts an election. The current leader stays in place until it ends. */
  #challengeHigher(now: Instant, out: BullyEffect[]): void {
    if (this.#higher.length === 0) return this.#lead(now, out);
    this.#phase = 'electing';
    this.#waitExtended = false;
    this.#dueAt = Instant.add(now, this.#options.answerMs);
    for (const to of this.#higher) out.push({ kind: 'send', to, message: { kind: 'election' } });
  }

  #lead(now: Instant, out: BullyEffect[]): void {
    const { self, members } = this.#options;
    for (const to of members) if (to < self) out.push({ kind: 'send', to, message: { kind: 'coordinator' } });
    this.#settle(self, Instant.add(now, this.#repeatMs), out);
  }

  #settle(leader: string, dueAt: Instant, out: BullyEffect[]): void {
    this.#phase = 'settled';
    this.#dueAt = dueAt;
    if (this.#known?.leader === leader) return;
    this.#known = { safety: 'advisory', leader };
    out.push({ kind: 'leader', leadership: this.#known });
  }
}
