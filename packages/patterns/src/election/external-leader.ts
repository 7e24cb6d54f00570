/**
 * Adapts an election held in an external service (etcd, ZooKeeper, Consul, a Kubernetes lease) to the `Election`
 * interface.
 *
 * The driver runs the service's own recipe, and this kernel decides when it is safe to act as the leader. It enforces
 * the rules that users of those recipes often get wrong:
 *
 * - A restarted process may find its previous candidacy under its own name. Identify the current one with `entered`, or
 *   give each run a unique name.
 * - The fencing token must come from the service, and be the value that it orders by (etcd: create revision; ZooKeeper:
 *   czxid; Kubernetes: lease transitions).
 * - The leader stops acting while its session is in doubt, because a lost connection may hide an expired session.
 * - An expired session never returns. The next one must campaign again, and ignore responses to earlier requests.
 *
 * Leadership is safe. The class does no I/O. O(1).
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { type Election, FencingToken, type SafeLeadership } from './leadership.ts';

export interface ExternalLeaderOptions {
  readonly self: string;
  /** The session timeout in the service. */
  readonly sessionMs: number;
  /** How long before the session could expire this member stops acting as the leader. */
  readonly marginMs: number;
}

export type ExternalLeaderInput =
  | { readonly kind: 'stand' | 'resign' }
  /**
   * The service registered this member's candidacy under `token`. Until the next campaign, any other candidacy with the
   * same name belongs to an earlier run.
   */
  | { readonly kind: 'entered'; readonly token: number }
  /** The service acknowledged a keep-alive that was sent at `sentAt`. */
  | { readonly kind: 'kept-alive'; readonly sentAt: Instant }
  /** The service reports that the session has expired. */
  | { readonly kind: 'session-expired' }
  /**
   * The leader and its token according to the service, or undefined if there is none. `sentAt` is when the request was
   * sent. Without it, a leadership of this member that has ended is not accepted again for `sessionMs`, after which no
   * stale response can arrive.
   */
  | {
      readonly kind: 'observed';
      readonly leader: { readonly member: string; readonly token: number } | undefined;
      readonly sentAt?: Instant;
    }
  | { readonly kind: 'tick' };

export type ExternalLeaderEffect =
  /** Enter, or leave, the service's election. */
  | { readonly kind: 'campaign' | 'withdraw' }
  | { readonly kind: 'leader'; readonly leadership: SafeLeadership }
  | { readonly kind: 'lost'; readonly leadership: SafeLeadership };

/**
 * Tracks a leadership held in an external service, and decides when it is safe to act on it.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/engines/src/features/lock/election.ts.
 */
export class ExternalLeader implements Election<SafeLeadership, ExternalLeaderInput, ExternalLeaderEffect> {
  readonly #options: ExternalLeaderOptions;
  #isCandidate = false;
  #known: SafeLeadership | undefined;
  /** This member's leadership, between its `leader` and `lost` effects. */
  #acting: SafeLeadership | undefined;
  #validUntil: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #entered: number | undefined;
  /** A lower bound on the start of the current session. */
  #sessionFrom = Number.NEGATIVE_INFINITY;
  /** When the request for the latest observation was sent. */
  #observedAt = Number.NEGATIVE_INFINITY;
  /** The highest token of this member's ended candidacies, and when the last one ended. */
  #ended = { token: Number.NEGATIVE_INFINITY, at: Number.NEGATIVE_INFINITY };

  constructor(options: ExternalLeaderOptions) {
    assert(
      options.marginMs > 0 && options.marginMs < options.sessionMs,
      `marginMs must be above 0 and below sessionMs (${options.sessionMs}), not ${options.marginMs}`,
    );
    assert(Number.isFinite(options.sessionMs), 'sessionMs must be finite');
    this.#options = options;
  }

  get known(): SafeLeadership | undefined {
    return this.#known;
  }

  held(now: Instant): SafeLeadership | undefined {
    return now < this.#validUntil ? this.#acting : undefined;
  }

  get deadline(): Instant | undefined {
    return this.#acting === undefined ? undefined : this.#validUntil;
  }

  step(input: ExternalLeaderInput, now: Instant, out: ExternalLeaderEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'stand':
        if (!this.#isCandidate) out.push({ kind: 'campaign' });
        this.#isCandidate = true;
        break;
      case 'resign':
        if (this.#isCandidate) out.push({ kind: 'withdraw' });
        this.#isCandidate = false;
        this.#end(now);
        break;
      case 'entered':
        this.#entered = FencingToken.of(input.token);
        break;
      case 'kept-alive':
        this.#keep(input.sentAt, now);
        break;
      case 'session-expired':
        this.#validUntil = Instant.of(Number.NEGATIVE_INFINITY);
        this.#sessionFrom = now;
        this.#end(now);
        if (this.#isCandidate) out.push({ kind: 'campaign' });
        break;
      case 'observed':
        this.#observe(input, now);
        break;
      case 'tick':
        break;
    }
    this.#settle(now, out);
  }

  #keep(sentAt: Instant, now: Instant): void {
    assert(Number.isFinite(sentAt), 'sentAt must be a finite number of milliseconds');
    // Ignore a keep-alive from the previous session.
    if (sentAt < this.#sessionFrom) return;
    // Cap `sentAt` at `now`, so that a timestamp from a clock that is ahead cannot extend the session.
    const until = Math.min(sentAt, now) + this.#options.sessionMs - this.#options.marginMs;
    this.#validUntil = Instant.of(Math.max(this.#validUntil, until));
  }

  /**
   * Ends this member's candidacy. A leadership that resulted from it is ignored from now on, even if not yet observed.
   */
  #end(at: Instant): void {
    const known = this.#known?.leader === this.#options.self ? this.#known : undefined;
    const { token } = this.#ended;
    this.#ended = { token: Math.max(token, this.#entered ?? token, known?.token ?? token), at };
    this.#entered = undefined;
    if (known !== undefined) this.#known = undefined;
  }

  #observe({ leader, sentAt }: ExternalLeaderInput & { kind: 'observed' }, now: Instant): void {
    if (sentAt !== undefined) {
      assert(Number.isFinite(sentAt), 'sentAt must be a finite number of milliseconds');
      if (sentAt < this.#observedAt) return;
      this.#observedAt = Math.min(sentAt, now);
    }
    if (leader?.member === this.#options.self) {
      // Ignore a response about an ended candidacy. If `sentAt` is missing or ties, decide by the token.
      if (sentAt !== undefined && sentAt < this.#ended.at) return;
      if (leader.token <= this.#ended.token && (sentAt ?? now - this.#options.sessionMs) <= this.#ended.at) return;
    }
    // Responses may be reordered. Without `sentAt`, recognise a stale one by its lower token.
    if (sentAt === undefined && leader !== undefined && this.#known !== undefined && leader.token < this.#known.token)
      return;
    this.#known =
      leader === undefined
        ? undefined
        : { safety: 'safe', leader: leader.member, token: FencingToken.of(leader.token) };
  }

  #settle(now: Instant, out: ExternalLeaderEffect[]): void {
    const isOurs =
      this.#known?.leader === this.#options.self && this.#known.token === (this.#entered ?? this.#known.token);
    const mine = isOurs && this.#isCandidate && now < this.#validUntil;
    const next = mine ? this.#known : undefined;
    if (next?.token === this.#acting?.token) return;
    if (this.#acting !== undefined) out.push({ kind: 'lost', leadership: this.#acting });
    this.#acting = next;
    if (next !== undefined) out.push({ kind: 'leader', leadership: next });
  }
}
