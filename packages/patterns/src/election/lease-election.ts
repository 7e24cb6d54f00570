/**
 * Election by lease: whoever holds the lease of an atomic store leads, until it lets it run out.
 *
 * Gray and Cheriton, "Leases", SOSP 1989; Burrows, Chubby, OSDI 2006. Safe: the store gives each grant a token that grows. The holder counts from
 * *before* its request was sent, on its own monotonic clock, and stops `marginMs` early; so it has stopped before the store lets another in, as
 * long as the two clocks run at rates that differ by less than marginMs / ttlMs. A pause of the process can outlast all that: check `held(now)`
 * before each act, and let the resource check the token.
 *
 * A store may be slower than `retryMs`: each answer is judged by when its own question was sent, also when others were asked since.
 *
 *     idle --stand--> asking --granted--> leading --renewals unanswered until the end--> asking
 *                       | ^ refused, failed       | resign
 *                       +-+ (retryMs), free       v  idle
 *
 * Pure. O(1).
 */

import { assert, Instant } from '../base/index.ts';
import { expectAtLeast, expectTime } from '../base/numbers.ts';
import { type Election, FencingToken, type SafeLeadership } from './leadership.ts';

export interface LeaseElectionOptions {
  readonly self: string;
  readonly ttlMs: number;
  /** How long before the end of the lease its holder stops. A tenth of the ttl or more. */
  readonly marginMs: number;
  /** How often it is renewed. At most a third of the ttl, so that two renewals may be lost. */
  readonly renewMs: number;
  /** How long to wait after a refusal, or for an answer. */
  readonly retryMs: number;
}

export type LeaseElectionInput =
  | { readonly kind: 'stand' }
  | { readonly kind: 'resign' }
  /** Answers carry the `id` of the request. `token`: higher than that of every grant before to anybody; unchanged by a renewal. */
  | {
      readonly kind: 'granted';
      readonly id: number;
      readonly token: number;
      /** How much of the lease has passed by now, where the store may count it from before the request. */
      readonly ageMs?: number;
    }
  | {
      readonly kind: 'refused';
      readonly id: number;
      readonly holder?: { readonly leader: string; readonly token: number };
      /** How long to wait before asking again, when the store knows better than `retryMs`. */
      readonly retryAfterMs?: number;
    }
  /**
   * Nobody knows whether it was done: the connection was lost, say. Takes nothing away, and is asked again after `retryAfterMs`, by default `retryMs`. A store
   * that gave the lease and lost only the answer should know its holder again, or that one waits for the end of its own lease.
   */
  | { readonly kind: 'failed'; readonly id: number; readonly retryAfterMs?: number }
  /** A hint: the lease may be free, so that it is worth asking now. */
  | { readonly kind: 'free' }
  | { readonly kind: 'tick' };

export type LeaseElectionEffect =
  /** Take the lease if nobody has it. */
  | { readonly kind: 'acquire'; readonly id: number; readonly ttlMs: number }
  /** Prolong it, if it is still the one with this token. */
  | { readonly kind: 'renew'; readonly id: number; readonly ttlMs: number; readonly token: FencingToken }
  | { readonly kind: 'release'; readonly token: FencingToken }
  | { readonly kind: 'leader'; readonly leadership: SafeLeadership }
  /** Stop acting. `held` has said so from that instant on already. */
  | { readonly kind: 'lost'; readonly leadership: SafeLeadership };

interface Question {
  readonly sentAt: Instant;
  /** Of the lease to prolong; undefined when a new one was asked for. */
  readonly token: FencingToken | undefined;
}

/** Questions that may still be answered in time. Beyond it the oldest is given up. */
const MAX_OPEN = 1000;

export class LeaseElection implements Election<SafeLeadership, LeaseElectionInput, LeaseElectionEffect> {
  readonly #options: LeaseElectionOptions;
  #standing = false;
  #known: SafeLeadership | undefined;
  #mine: SafeLeadership | undefined;
  #validUntil: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #askAt: Instant = Instant.of(0);
  readonly #open = new Map<number, Question>();
  #id = 0;
  /** The last question has neither been answered nor failed. */
  #isAsking = false;
  /** `free` came while a question was under way, whose answer may be older. */
  #isHinted = false;
  /** The last question whose answer said who leads: what was asked before it is older news. */
  #toldBy = 0;

  constructor(options: LeaseElectionOptions) {
    assert(options.marginMs > 0 && options.marginMs < options.ttlMs, 'marginMs must be above 0 and below ttlMs');
    assert(options.renewMs > 0 && options.renewMs * 3 <= options.ttlMs, 'renewMs must be at most a third of ttlMs');
    assert(options.retryMs > 0 && Number.isFinite(options.retryMs), 'retryMs must be above 0 and finite');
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
    if (this.#mine !== undefined) return Instant.of(Math.min(this.#askAt, this.#validUntil));
    return this.#standing ? this.#askAt : undefined;
  }

  step(input: LeaseElectionInput, now: Instant, out: LeaseElectionEffect[]): void {
    expectTime(now);
    this.#expire(now, out);
    switch (input.kind) {
      case 'stand':
        if (this.#standing) return;
        this.#standing = true;
        return this.#ask(now, out);
      case 'resign':
        return this.#resign(out);
      case 'granted':
        return this.#granted(input, now, out);
      case 'refused':
        return this.#refused(input, now, out);
      case 'failed':
        return this.#fail(input, now);
      case 'free':
        if (!this.#standing || this.#mine !== undefined) return;
        if (!this.#isAsking) return this.#ask(now, out);
        this.#isHinted = true;
        return;
      case 'tick':
        if (this.#standing && now >= this.#askAt) this.#ask(now, out);
    }
  }

  #ask(now: Instant, out: LeaseElectionEffect[]): void {
    const { ttlMs, marginMs, renewMs, retryMs } = this.#options;
    for (const [id, { sentAt }] of this.#open) {
      if (this.#open.size < MAX_OPEN && now < sentAt + ttlMs - marginMs) break;
      this.#open.delete(id);
    }
    this.#id += 1;
    this.#open.set(this.#id, { sentAt: now, token: this.#mine?.token });
    this.#askAt = Instant.add(now, this.#mine === undefined ? retryMs : renewMs);
    this.#isAsking = true;
    this.#isHinted = false;
    if (this.#mine === undefined) out.push({ kind: 'acquire', id: this.#id, ttlMs });
    else out.push({ kind: 'renew', id: this.#id, ttlMs, token: this.#mine.token });
  }

  #granted(input: LeaseElectionInput & { kind: 'granted' }, now: Instant, out: LeaseElectionEffect[]): void {
    const { id, ageMs = 0 } = input;
    expectAtLeast('ageMs', ageMs, 0);
    const token = FencingToken.of(input.token);
    const question = this.#open.get(id);
    this.#open.delete(id);
    // A grant we no longer wait for must not stay behind and lock everybody out.
    if (!this.#standing) return void out.push({ kind: 'release', token });
    // A renewal of a leadership that is over does not bring it back.
    if (question === undefined || (question.token !== undefined && question.token !== this.#mine?.token)) return;
    const { self, ttlMs, marginMs, renewMs } = this.#options;
    const validUntil = Instant.add(Instant.of(Math.min(question.sentAt, now - ageMs)), ttlMs - marginMs);
    if (now >= validUntil) return;
    if (this.#mine?.token === token) {
      this.#validUntil = Instant.of(Math.max(this.#validUntil, validUntil));
      return;
    }
    if (this.#mine !== undefined && token < this.#mine.token) return;
    this.#lose(out);
    this.#validUntil = validUntil;
    this.#askAt = Instant.add(question.sentAt, renewMs);
    this.#mine = { safety: 'safe', leader: self, token };
    this.#known = this.#mine;
    out.push({ kind: 'leader', leadership: this.#mine });
  }

  #fail({ id, retryAfterMs }: LeaseElectionInput & { kind: 'failed' }, now: Instant): void {
    // An answer that comes all the same still counts.
    const question = this.#open.get(id);
    if (id === this.#id && question?.token === this.#mine?.token) this.#askAgain(now, retryAfterMs);
  }

  #askAgain(now: Instant, afterMs: number = this.#options.retryMs): void {
    expectAtLeast('retryAfterMs', afterMs, 0);
    this.#askAt = this.#isHinted ? now : Instant.add(now, afterMs);
    this.#isAsking = false;
    this.#isHinted = false;
  }

  #refused(input: LeaseElectionInput & { kind: 'refused' }, now: Instant, out: LeaseElectionEffect[]): void {
    const { id, holder, retryAfterMs } = input;
    const token = holder === undefined ? undefined : FencingToken.of(holder.token);
    const question = this.#open.get(id);
    // What was asked for before we led is refused because we lead; and a leadership that is over is not lost again.
    if (question === undefined || question.token !== this.#mine?.token) return void this.#open.delete(id);
    this.#open.delete(id);
    this.#lose(out);
    if (id === this.#id) this.#askAgain(now, retryAfterMs);
    if (holder === undefined || token === undefined || id < this.#toldBy) return;
    this.#toldBy = id;
    if (token === this.#known?.token) return;
    // Under our name, but not ours: of a run before this one, or of a grant whose answer was lost. Nobody leads by it.
    this.#known = holder.leader === this.#options.self ? undefined : { safety: 'safe', leader: holder.leader, token };
    if (this.#known !== undefined) out.push({ kind: 'leader', leadership: this.#known });
  }

  #resign(out: LeaseElectionEffect[]): void {
    this.#standing = false;
    if (this.#mine === undefined) return;
    const { token } = this.#mine;
    this.#lose(out);
    out.push({ kind: 'release', token });
  }

  #expire(now: Instant, out: LeaseElectionEffect[]): void {
    if (this.#mine === undefined || now < this.#validUntil) return;
    this.#lose(out);
    this.#askAt = now;
  }

  #lose(out: LeaseElectionEffect[]): void {
    if (this.#mine === undefined) return;
    out.push({ kind: 'lost', leadership: this.#mine });
    this.#mine = undefined;
    this.#known = undefined;
    this.#validUntil = Instant.of(Number.NEGATIVE_INFINITY);
  }
}
