/**
 * Leader election by lease: the holder of a lease in a linearizable store is the leader until the lease expires.
 *
 * Gray and Cheriton, "Leases", SOSP 1989; Burrows, Chubby, OSDI 2006. Leadership is safe, because the store issues an
 * increasing token with each grant. The holder measures the lease on its own monotonic clock from *before* it sent the
 * request, and stops `marginMs` early. It has therefore stopped before the store grants the lease again, provided that
 * their clock rates differ by less than marginMs / ttlMs. A process pause can still outlast the lease, so check
 * `held(now)` before each action, and have the resource check the token.
 *
 * The store may be slower than `retryMs`. Each response is measured from its own request, even if later ones were sent.
 *
 *     idle --stand--> acquiring --granted--> leading --lease expires without a renewal--> acquiring
 *                       | ^ refused, failed       | resign
 *                       +-+ (retryMs), free       v  idle
 *
 * The class does no I/O. O(1).
 */

import { assert, Instant } from '../base/index.ts';
import { expectAtLeast, expectTime } from '../base/numbers.ts';
import { type Election, FencingToken, type SafeLeadership } from './leadership.ts';

export interface LeaseElectionOptions {
  readonly self: string;
  readonly ttlMs: number;
  /** How long before the lease expires its holder stops acting. Use at least a tenth of `ttlMs`. */
  readonly marginMs: number;
  /** The renewal interval. At most a third of `ttlMs`, so that two renewals can be lost. */
  readonly renewMs: number;
  /** How long to wait for a response, or after a refusal, before trying to acquire the lease again. */
  readonly retryMs: number;
}

export type LeaseElectionInput =
  | { readonly kind: 'stand' }
  | { readonly kind: 'resign' }
  /** The store granted request `id`. `token` must exceed that of every earlier grant; a renewal does not change it. */
  | {
      readonly kind: 'granted';
      readonly id: number;
      readonly token: number;
      /** How much of the lease has already elapsed, for stores that may start it before the request was sent. */
      readonly ageMs?: number;
    }
  | {
      readonly kind: 'refused';
      readonly id: number;
      readonly holder?: { readonly leader: string; readonly token: number };
      /** How long to wait before retrying, if the store provides a hint. Default: `retryMs`. */
      readonly retryAfterMs?: number;
    }
  /**
   * The request's outcome is unknown, for example after a lost connection. A held lease stays valid, and the request is
   * retried after `retryAfterMs` (default `retryMs`). If only the response was lost, the store should recognise its
   * holder on the retry. Otherwise the holder has to wait for its own lease to expire.
   */
  | { readonly kind: 'failed'; readonly id: number; readonly retryAfterMs?: number }
  /** A hint that the lease may be free, which triggers an immediate attempt to acquire it. */
  | { readonly kind: 'free' }
  | { readonly kind: 'tick' };

export type LeaseElectionEffect =
  /** Acquire the lease if it is free. */
  | { readonly kind: 'acquire'; readonly id: number; readonly ttlMs: number }
  /** Renew the lease if it still has this token. */
  | { readonly kind: 'renew'; readonly id: number; readonly ttlMs: number; readonly token: FencingToken }
  | { readonly kind: 'release'; readonly token: FencingToken }
  | { readonly kind: 'leader'; readonly leadership: SafeLeadership }
  /** Stop acting as the leader. `held` returns undefined from the moment of expiry, even before this effect. */
  | { readonly kind: 'lost'; readonly leadership: SafeLeadership };

interface PendingRequest {
  readonly sentAt: Instant;
  /** The token of the lease being renewed, or undefined for an `acquire`. */
  readonly token: FencingToken | undefined;
}

/** The maximum number of pending requests. Beyond it, the oldest is abandoned. */
const MAX_OPEN = 1000;

/** Safe leader election by a lease with a fencing token, held in a linearizable store. */
export class LeaseElection implements Election<SafeLeadership, LeaseElectionInput, LeaseElectionEffect> {
  readonly #options: LeaseElectionOptions;
  #isCandidate = false;
  #known: SafeLeadership | undefined;
  #mine: SafeLeadership | undefined;
  #validUntil: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #requestAt: Instant = Instant.of(0);
  readonly #open = new Map<number, PendingRequest>();
  #id = 0;
  /** Whether the latest request is still waiting for a refusal or failure. */
  #isRequesting = false;
  /** Whether `free` arrived while a request was in flight. The response may predate the hint, so retry immediately. */
  #isHinted = false;
  /** The id of the latest request whose response named the leader. Responses to earlier requests are stale. */
  #leaderSeenBy = 0;

  constructor(options: LeaseElectionOptions) {
    assert(
      options.marginMs > 0 && options.marginMs < options.ttlMs,
      `marginMs must be above 0 and below ttlMs (${options.ttlMs}), not ${options.marginMs}`,
    );
    assert(
      options.renewMs > 0 && options.renewMs * 3 <= options.ttlMs,
      `renewMs must be at most a third of ttlMs (${options.ttlMs}) and above 0, not ${options.renewMs}`,
    );
    assert(
      options.retryMs > 0 && Number.isFinite(options.retryMs),
      `retryMs must be above 0 and finite, not ${options.retryMs}`,
    );
    assert(Number.isFinite(options.ttlMs), 'ttlMs must be finite');
    this.#options = options;
  }

  get known(): SafeLeadership | undefined {
    return this.#known;
  }

  held(now: Instant): SafeLeadership | undefined {
    return now < this.#validUntil ? this.#mine : undefined;
  }

  get deadline(): Instant | undefined {
    if (this.#mine !== undefined) return Instant.of(Math.min(this.#requestAt, this.#validUntil));
    return this.#isCandidate ? this.#requestAt : undefined;
  }

  step(input: LeaseElectionInput, now: Instant, out: LeaseElectionEffect[]): void {
    expectTime(now);
    this.#expire(now, out);
    switch (input.kind) {
      case 'stand':
        if (this.#isCandidate) return;
        this.#isCandidate = true;
        return this.#sendRequest(now, out);
      case 'resign':
        return this.#resign(out);
      case 'granted':
        return this.#granted(input, now, out);
      case 'refused':
        return this.#refused(input, now, out);
      case 'failed':
        return this.#fail(input, now);
      case 'free':
        if (!this.#isCandidate || this.#mine !== undefined) return;
        if (!this.#isRequesting) return this.#sendRequest(now, out);
        this.#isHinted = true;
        return;
      case 'tick':
        if (this.#isCandidate && now >= this.#requestAt) this.#sendRequest(now, out);
    }
  }

  #sendRequest(now: Instant, out: LeaseElectionEffect[]): void {
    const { ttlMs, marginMs, renewMs, retryMs } = this.#options;
    for (const [id, { sentAt }] of this.#open) {
      if (this.#open.size < MAX_OPEN && now < sentAt + ttlMs - marginMs) break;
      this.#open.delete(id);
    }
    this.#id += 1;
    this.#open.set(this.#id, { sentAt: now, token: this.#mine?.token });
    this.#requestAt = Instant.add(now, this.#mine === undefined ? retryMs : renewMs);
    this.#isRequesting = true;
    this.#isHinted = false;
    if (this.#mine === undefined) out.push({ kind: 'acquire', id: this.#id, ttlMs });
    else out.push({ kind: 'renew', id: this.#id, ttlMs, token: this.#mine.token });
  }

  #granted(input: LeaseElectionInput & { kind: 'granted' }, now: Instant, out: LeaseElectionEffect[]): void {
    const { id, ageMs = 0 } = input;
    expectAtLeast('ageMs', ageMs, 0);
    const token = FencingToken.of(input.token);
    const request = this.#open.get(id);
    this.#open.delete(id);
    // Release a grant that arrives after resigning, or it would block the other candidates until it expires.
    if (!this.#isCandidate) return void out.push({ kind: 'release', token });
    // A late renewal must not revive a leadership that has ended.
    if (request === undefined || (request.token !== undefined && request.token !== this.#mine?.token)) return;
    const { self, ttlMs, marginMs, renewMs } = this.#options;
    const validUntil = Instant.add(Instant.of(Math.min(request.sentAt, now - ageMs)), ttlMs - marginMs);
    if (now >= validUntil) return;
    if (this.#mine?.token === token) {
      this.#validUntil = Instant.of(Math.max(this.#validUntil, validUntil));
      return;
    }
    if (this.#mine !== undefined && token < this.#mine.token) return;
    this.#lose(out);
    this.#validUntil = validUntil;
    this.#requestAt = Instant.add(request.sentAt, renewMs);
    this.#mine = { safety: 'safe', leader: self, token };
    this.#known = this.#mine;
    out.push({ kind: 'leader', leadership: this.#mine });
  }

  #fail({ id, retryAfterMs }: LeaseElectionInput & { kind: 'failed' }, now: Instant): void {
    // Keep the request pending, so that a late response still counts.
    const request = this.#open.get(id);
    if (id === this.#id && request?.token === this.#mine?.token) this.#scheduleRetry(now, retryAfterMs);
  }

  #scheduleRetry(now: Instant, afterMs: number = this.#options.retryMs): void {
    expectAtLeast('retryAfterMs', afterMs, 0);
    this.#requestAt = this.#isHinted ? now : Instant.add(now, afterMs);
    this.#isRequesting = false;
    this.#isHinted = false;
  }

  #refused(input: LeaseElectionInput & { kind: 'refused' }, now: Instant, out: LeaseElectionEffect[]): void {
    const { id, holder, retryAfterMs } = input;
    const token = holder === undefined ? undefined : FencingToken.of(holder.token);
    const request = this.#open.get(id);
    // Ignore a refusal of a request from before the current leadership started, or from one that has ended.
    if (request === undefined || request.token !== this.#mine?.token) return void this.#open.delete(id);
    this.#open.delete(id);
    this.#lose(out);
    if (id === this.#id) this.#scheduleRetry(now, retryAfterMs);
    if (holder === undefined || token === undefined || id < this.#leaderSeenBy) return;
    this.#leaderSeenBy = id;
    if (token === this.#known?.token) return;
    // A lease under this member's name that it does not hold is from an earlier run, or from a grant whose response was
    // lost. No process is acting as the leader under it.
    this.#known = holder.leader === this.#options.self ? undefined : { safety: 'safe', leader: holder.leader, token };
    if (this.#known !== undefined) out.push({ kind: 'leader', leadership: this.#known });
  }

  #resign(out: LeaseElectionEffect[]): void {
    this.#isCandidate = false;
    if (this.#mine === undefined) return;
    const { token } = this.#mine;
    this.#lose(out);
    out.push({ kind: 'release', token });
  }

  #expire(now: Instant, out: LeaseElectionEffect[]): void {
    if (this.#mine === undefined || now < this.#validUntil) return;
    this.#lose(out);
    this.#requestAt = now;
  }

  #lose(out: LeaseElectionEffect[]): void {
    if (this.#mine === undefined) return;
    out.push({ kind: 'lost', leadership: this.#mine });
    this.#mine = undefined;
    this.#known = undefined;
    this.#validUntil = Instant.of(Number.NEGATIVE_INFINITY);
  }
}
