/**
 * Ring election. Candidates' names travel around the ring, and the member whose own name returns, the highest, becomes
 * the leader.
 *
 * Chang and Roberts, "An Improved Algorithm for Decentralized Extrema-Finding in Circular Configurations of Processes",
 * CACM 22(5), 1979. It takes N(N + 1)/2 messages in the worst case and N·(1 + 1/2 + … + 1/N) on average, plus N to
 * announce the result.
 *
 * Unlike in the paper, an unreachable member is skipped and its candidacy dropped, and a stalled election is restarted.
 * The leader also repeats the election periodically, as does a member that has seen none for a long time, so that the
 * rings of a healed partition merge. Until then each has its own leader, so leadership is advisory.
 *
 * The class does no I/O. O(1) per message.
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import type { AdvisoryLeadership, Election } from './leadership.ts';

export interface RingElectionOptions {
  readonly self: string;
  /** The members in ring order. All members must pass the same list. */
  readonly ring: readonly string[];
  /** The timeout after which an election is restarted. Must exceed two trips around the ring. */
  readonly electionMs: number;
  /**
   * The interval at which the leader repeats the election. A follower starts one after three intervals without seeing
   * any. Default: 10 times `electionMs`.
   */
  readonly repeatMs?: number;
}

export type RingMessage =
  { readonly kind: 'election'; readonly candidate: string } | { readonly kind: 'elected'; readonly leader: string };

export type RingElectionInput =
  | { readonly kind: 'elect' }
  | { readonly kind: 'message'; readonly from: string; readonly message: RingMessage }
  /** `message` could not be delivered to `member`. */
  | { readonly kind: 'unreachable'; readonly member: string; readonly message: RingMessage }
  | { readonly kind: 'tick' };

export type RingElectionEffect =
  | { readonly kind: 'send'; readonly to: string; readonly message: RingMessage }
  | { readonly kind: 'leader'; readonly leadership: AdvisoryLeadership };

/**
 * Advisory leader election on a ring (Chang and Roberts).
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class RingElection implements Election<AdvisoryLeadership, RingElectionInput, RingElectionEffect> {
  readonly #options: RingElectionOptions;
  readonly #repeatMs: number;
  /** When the current election times out. */
  #endsAt: Instant | undefined;
  /** The candidates forwarded in this election, and when. */
  readonly #passed = new Map<string, Instant>();
  #repeatAt: Instant = Instant.of(0);
  #known: AdvisoryLeadership | undefined;

  constructor(options: RingElectionOptions) {
    assert(options.ring.includes(options.self), `the ring must contain this member (${options.self})`);
    assert(
      options.electionMs > 0 && Number.isFinite(options.electionMs),
      `electionMs must be above 0 and finite, not ${options.electionMs}`,
    );
    this.#repeatMs = options.repeatMs ?? 10 * options.electionMs;
    assert(this.#repeatMs > 0, `repeatMs must be above 0, not ${this.#repeatMs}`);
    this.#options = options;
  }

  get known(): AdvisoryLeadership | undefined {
    return this.#known;
  }

  held(_now: Instant): AdvisoryLeadership | undefined {
    return this.#known?.leader === this.#options.self ? this.#known : undefined;
  }

  get deadline(): Instant | undefined {
    if (this.#endsAt !== undefined) return this.#endsAt;
    return this.#known === undefined || this.#options.ring.length < 2 ? undefined : this.#repeatAt;
  }

  step(input: RingElectionInput, now: Instant, out: RingElectionEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'elect':
        if (this.#endsAt === undefined) this.#stand(now, out);
        return;
      case 'message':
        if (input.message.kind === 'election') return this.#candidate(input.message.candidate, now, out);
        return this.#elected(input.message.leader, now, out);
      case 'unreachable':
        return this.#unreachable(input.member, input.message, now, out);
      case 'tick':
        // The leader stays in place while it checks for a higher member.
        if (this.deadline !== undefined && now >= this.deadline) this.#pass(this.#options.self, now, out);
    }
  }

  #stand(now: Instant, out: RingElectionEffect[]): void {
    this.#known = undefined;
    this.#pass(this.#options.self, now, out);
  }

  #candidate(candidate: string, now: Instant, out: RingElectionEffect[]): void {
    const { self, ring } = this.#options;
    if (candidate === self) {
      // This member's own name has travelled around the whole ring.
      if (this.#endsAt !== undefined) this.#win(now, out);
      return;
    }
    // The name of a non-member would circulate forever.
    if (!ring.includes(candidate)) return;
    if (candidate > self) return this.#pass(candidate, now, out);
    // This member is higher, so it sends its own name instead, once per election.
    if (this.#endsAt === undefined) this.#stand(now, out);
    else if (!this.#passed.has(self)) this.#pass(self, now, out);
  }

  #pass(candidate: string, now: Instant, out: RingElectionEffect[]): void {
    const { self, electionMs } = this.#options;
    const passedAt = this.#passed.get(candidate);
    // Drop a duplicate, or copies would multiply at each hop. A real retry comes later than this.
    if (passedAt !== undefined && now - passedAt < electionMs / 2) return;
    // Seeing another member's name again must not extend the timeout, or a stalled election would never restart.
    if (this.#endsAt === undefined || passedAt === undefined || candidate === self)
      this.#endsAt = Instant.add(now, electionMs);
    this.#passed.set(candidate, now);
    this.#sendAfter(self, { kind: 'election', candidate }, now, out);
  }

  #win(now: Instant, out: RingElectionEffect[]): void {
    const { self } = this.#options;
    this.#settle(self, Instant.add(now, this.#repeatMs), out);
    const to = this.#next(self);
    if (to !== self) out.push({ kind: 'send', to, message: { kind: 'elected', leader: self } });
  }

  #elected(leader: string, now: Instant, out: RingElectionEffect[]): void {
    const { self, ring } = this.#options;
    if (leader === self || !ring.includes(leader)) return;
    // A lower member was elected while this one was skipped, so start a new election.
    if (leader < self) {
      if (this.#endsAt === undefined) this.#stand(now, out);
      return;
    }
    // The announcement has been here before: it was duplicated, or its leader died before removing it.
    if (this.#endsAt === undefined && this.#known?.leader === leader) return;
    this.#settle(leader, Instant.add(now, 3 * this.#repeatMs), out);
    this.#sendAfter(self, { kind: 'elected', leader }, now, out);
  }

  #settle(leader: string, repeatAt: Instant, out: RingElectionEffect[]): void {
    this.#endsAt = undefined;
    this.#passed.clear();
    this.#repeatAt = repeatAt;
    if (this.#known?.leader === leader) return;
    this.#known = { safety: 'advisory', leader };
    out.push({ kind: 'leader', leadership: this.#known });
  }

  #unreachable(member: string, message: RingMessage, now: Instant, out: RingElectionEffect[]): void {
    const named = message.kind === 'election' ? message.candidate : message.leader;
    // The message belongs to an election that has ended.
    if (message.kind === 'election' && this.#endsAt === undefined) return;
    if (named !== member) return this.#sendAfter(member, message, now, out);
    // The unreachable member is the candidate or leader itself, so this election has no winner. Start another.
    if (this.#known?.leader === member) this.#known = undefined;
    this.#pass(this.#options.self, now, out);
  }

  /** Sends to the successor of `member`. If that is this member, all others are unreachable. */
  #sendAfter(member: string, message: RingMessage, now: Instant, out: RingElectionEffect[]): void {
    const { self } = this.#options;
    const to = this.#next(member);
    if (to !== self) out.push({ kind: 'send', to, message });
    else if (message.kind === 'election') this.#candidate(message.candidate, now, out);
  }

  #next(member: string): string {
    const { ring } = this.#options;
    return ring[(ring.indexOf(member) + 1) % ring.length]!;
  }
}
