/**
 * Tracks lease expiry on the leader (Gray and Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed
 * File Cache Consistency", 1989; Joshi, "Patterns of Distributed Systems", Lease). The replicated state decides which
 * leases exist. Their remaining time is known only here, on this node's monotonic clock, and is lost if the node fails.
 *
 *                 promote {term, leases}
 *      demoted -------------------------> primary {term}
 *         ^                                  |
 *         +----------------------------------+
 *                       demote
 *
 *      a lease, on the primary:  alive --(TTL elapsed)--> expiring --(revoked)--> (gone)
 *                                  ^ |                     | ^
 *                             renew+-+               retry +-+
 *
 * Three rules ensure that a change of leader never expires a lease early, even while two nodes act as the primary:
 *
 * 1. A new primary restarts every lease's full TTL, plus `extendMs`. That covers renewals which the old primary granted
 *    before it noticed that it was deposed. `extendMs` must therefore be at least as long as that can take: the
 *    election timeout, with check-quorum.
 * 2. The primary does not revoke leases itself. It emits `expire` with its term, and the replicated state applies that
 *    only while its lease epoch is still that term. The epoch is raised through the log before the new primary is
 *    promoted. A late `expire` from the old primary therefore either follows that entry and is ignored, or precedes it,
 *    in which case the new primary never had the lease.
 * 3. The result of `renew` must not go straight to the client. The driver first confirms that this node was still the
 *    leader after the request arrived, with a read barrier that many renewals can share.
 *
 * The class has no clock or timers. Its timing wheel makes expiry up to 1 ms late. Granting, renewing and revoking are
 * O(1), and expiry is amortised O(1).
 */
import { assert, Instant } from '../base/index.ts';
import { expectAtLeast, expectFinite, expectTime } from '../base/numbers.ts';
import { TimingWheel, WheelTimer } from './timing-wheel.ts';

export interface LeaseTableOptions {
  /** Rate-limits mass expiry, so that revocations do not crowd out other work. Default 750. */
  readonly expiriesPerSecondMax?: number;
  /** Limits the `expire` effects of one `tick`. If more leases are due, so is the next tick. Default: no limit. */
  readonly expiriesPerTickMax?: number;
  /** How long to wait for `revoked` before emitting `expire` again. Default 1,000. */
  readonly retryMs?: number;
}

export type LeaseTableInput =
  /** Makes this node the primary. `leases` must list all existing leases. */
  | {
      readonly kind: 'promote';
      readonly term: number;
      readonly leases: Iterable<{ readonly id: number; readonly ttlMs: number }>;
      readonly extendMs: number;
    }
  | { readonly kind: 'demote' }
  /** The replicated state has a new lease. */
  | { readonly kind: 'granted'; readonly id: number; readonly ttlMs: number }
  /** The lease was removed from the replicated state. */
  | { readonly kind: 'revoked'; readonly id: number }
  | { readonly kind: 'renew'; readonly id: number }
  | { readonly kind: 'tick' };

export type LeaseTableEffect =
  /** Revoke the lease through the log, on condition that the lease epoch is still `term`. */
  | { readonly kind: 'expire'; readonly id: number; readonly term: number }
  | { readonly kind: 'renewed'; readonly id: number; readonly ttlMs: number }
  /**
   * After `unknown` or `expired`, the client must treat the lease as lost. After `demoted`, it should ask the leader.
   */
  | { readonly kind: 'refused'; readonly id: number; readonly why: 'unknown' | 'expired' | 'demoted' };

class LeaseTimer extends WheelTimer {
  readonly id: number;
  readonly ttlMs: number;
  /** When the lease expires. The timer's `dueAt` may be earlier, because renewals do not reschedule it. */
  expiresAt: number;
  expiring = false;

  constructor(id: number, ttlMs: number, expiresAt: number) {
    super();
    this.id = id;
    this.ttlMs = ttlMs;
    this.expiresAt = expiresAt;
  }
}

/** The burst size of the expiry rate limit, as the number of milliseconds' worth of the rate. */
const BURST_MS = 100;
/** How long to wait before the next batch when the expiry rate limit is reached. */
const THROTTLE_MS = 50;

/** Tracks the remaining time of leases on the leader, and reports those that expire. */
export class LeaseTable {
  readonly #ratePerMs: number;
  readonly #perTickMax: number;
  readonly #retryMs: number;
  readonly #leases = new Map<number, LeaseTimer>();
  /** The term and timers of the primary. Undefined while demoted. */
  #primary: { readonly term: number; readonly wheel: TimingWheel<LeaseTimer> } | undefined;
  #credit: number;
  #creditAt = 0;
  #throttledUntil = Number.NEGATIVE_INFINITY;

  constructor(options: LeaseTableOptions = {}) {
    const rate = options.expiriesPerSecondMax ?? 750;
    assert(rate > 0, `expiriesPerSecondMax must be > 0, not ${rate}`);
    this.#ratePerMs = rate / 1000;
    this.#perTickMax = options.expiriesPerTickMax ?? Number.POSITIVE_INFINITY;
    assert(this.#perTickMax >= 1, `expiriesPerTickMax must be >= 1, not ${this.#perTickMax}`);
    this.#retryMs = options.retryMs ?? 1000;
    assert(this.#retryMs > 0, `retryMs must be > 0, not ${this.#retryMs}`);
    this.#credit = this.#creditMax;
  }

  /** The term in which this node is the primary, or undefined. */
  get term(): number | undefined {
    return this.#primary?.term;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** The number of running timers, one per lease. */
  get pending(): number {
    return this.#primary?.wheel.size ?? 0;
  }

  /** When the next `tick` is due, or undefined if no timer is running. */
  get deadline(): Instant | undefined {
    const earliest = this.#primary?.wheel.deadline;
    return earliest === undefined ? undefined : Instant.of(Math.max(earliest, this.#throttledUntil));
  }

  /** Returns a lease's remaining time (at least 0), or undefined if this node does not know the lease. */
  remainingMs(id: number, now: Instant): number | undefined {
    const lease = this.#leases.get(id);
    return lease === undefined ? undefined : Math.max(0, lease.expiresAt - now);
  }

  step(input: LeaseTableInput, now: Instant, out: LeaseTableEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'promote':
        expectFinite('term', input.term);
        expectAtLeast('extendMs', input.extendMs, 0);
        this.#demote();
        this.#primary = { term: input.term, wheel: new TimingWheel(now) };
        for (const { id, ttlMs } of input.leases) this.#add(id, ttlMs, now + ttlMs + input.extendMs);
        break;
      case 'demote':
        this.#demote();
        break;
      case 'granted':
        this.#add(input.id, input.ttlMs, now + input.ttlMs);
        break;
      case 'revoked':
        this.#remove(input.id);
        break;
      case 'renew':
        out.push(this.#renew(input.id, now));
        break;
      case 'tick':
        this.#expireDue(now, out);
        break;
    }
  }

  #demote(): void {
    this.#primary = undefined;
    this.#leases.clear();
  }

  #add(id: number, ttlMs: number, expiresAt: number): void {
    if (this.#primary === undefined) return;
    assert(ttlMs >= 0 && !Number.isNaN(expiresAt), `the ttlMs of lease ${id} must be >= 0, not ${ttlMs}`);
    this.#remove(id);
    const lease = new LeaseTimer(id, ttlMs, expiresAt);
    this.#leases.set(id, lease);
    this.#primary.wheel.start(lease, Instant.of(expiresAt));
  }

  #remove(id: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    this.#primary?.wheel.stop(lease);
  }

  #renew(id: number, now: Instant): LeaseTableEffect {
    if (this.#primary === undefined) return { kind: 'refused', id, why: 'demoted' };
    const lease = this.#leases.get(id);
    if (lease === undefined) return { kind: 'refused', id, why: 'unknown' };
    // Its revocation may be in the log already.
    if (lease.expiring) return { kind: 'refused', id, why: 'expired' };
    // Never shorten the lease: a promotion may have extended it beyond its TTL.
    lease.expiresAt = Math.max(lease.expiresAt, now + lease.ttlMs);
    return { kind: 'renewed', id, ttlMs: lease.ttlMs };
  }

  #expireDue(now: Instant, out: LeaseTableEffect[]): void {
    if (this.#primary === undefined) return;
    const { term, wheel } = this.#primary;
    const earned = (now - this.#creditAt) * this.#ratePerMs;
    // The comparison also skips NaN, which an infinite rate yields when no time has passed.
    if (earned > 0) this.#credit = Math.min(this.#creditMax, this.#credit + earned);
    this.#creditAt = now;
    this.#throttledUntil = Number.NEGATIVE_INFINITY;
    for (let left = this.#perTickMax; this.#credit >= 1;) {
      const next = left >= 1 ? wheel.takeDue(now) : undefined;
      if (next === undefined) return;
      if (next.expiresAt <= now) {
        this.#credit -= 1;
        left -= 1;
        next.expiring = true;
        next.expiresAt = now;
        out.push({ kind: 'expire', id: next.id, term });
      }
      wheel.start(next, Instant.of(next.expiring ? now + this.#retryMs : next.expiresAt));
    }
    const { deadline } = wheel;
    if (deadline !== undefined && deadline <= now) this.#throttledUntil = now + THROTTLE_MS;
  }

  get #creditMax(): number {
    return Math.max(1, this.#ratePerMs * BURST_MS);
  }
}
