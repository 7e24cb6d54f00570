/**
 * Leases a worker id for an id generator: claims it, renews it, releases it, and stops using it before the lease can
 * expire. See Gray and Cheriton, 1989. Baidu's UidGenerator and Meituan's Leaf also allocate worker ids from a shared
 * store.
 *
 *             start         taken: try the next id                tick at renewAt
 *      idle --------> claiming(worker) --claimed--> holding(worker) -----------> holding, renewing
 *                        |        ^                    |    ^                        |
 *                        | all are taken               |    +-------- renewed -------+
 *                        v        | tick after retryMs |  lost, or expired
 *                      waiting ---+                    +-----> lost (and claims again)
 *
 * Two rules ensure that no (timestamp, worker id) pair is used twice:
 *
 * 1. An id is used only until `ttlMs − marginMs` after the claim or renewal was *sent*. A response can identify its
 *    request by `sentAt`. Without it, a renewal response is attributed to the oldest pending renewal, and a grant that
 *    might belong to an earlier unanswered claim is renewed before use.
 * 2. Each claim and renewal reserves a range of wall-clock time in the registry. The next holder starts after that
 *    range (`notBefore`), even if its clock is behind.
 *
 * Pure: no clock, no randomness. The caller passes `now` and `wall`, and executes the effects against a
 * `WorkerIdRegistry`.
 */
import { assert, Instant, WallTime } from '../base/index.ts';
import { expectFinite, expectTime } from '../base/numbers.ts';

/**
 * A linearizable store with leases that allocates worker ids. On the consistent store it uses two keys per id, written
 * in one transaction: the holder, created under a lease if absent, and `reservedUntil`, which outlives the lease.
 */
export interface WorkerIdRegistry {
  /**
   * Claims the worker id for `ttlMs`, or resolves with undefined if it is taken. `notBefore` is the previous holder's
   * reservation, if any.
   */
  claim(
    worker: number,
    holder: string,
    ttlMs: number,
    reservedUntil: WallTime,
  ): Promise<{ readonly fencingToken: number; readonly notBefore: WallTime | undefined } | undefined>;
  /**
   * Renews the lease and extends the reservation, never shortening it. Resolves with false if the token no longer holds
   * the id.
   */
  renew(worker: number, fencingToken: number, reservedUntil: WallTime): Promise<boolean>;
  /** Releases the worker id. `reservedUntil` is the latest timestamp actually used. */
  release(worker: number, fencingToken: number, reservedUntil: WallTime): Promise<void>;
}

export interface WorkerIdLeaseOptions {
  /** Number of worker ids, normally 2^workerBits. */
  readonly workers: number;
  /** The id to try first. Choose it randomly to reduce contention. */
  readonly first: number;
  /** How long the registry holds an id without renewal. */
  readonly ttlMs: number;
  /** How long before expiry the id stops being used, to allow for clock drift and pauses. Default ttlMs / 10. */
  readonly marginMs?: number;
  /** Delay before retrying after an error, or when all ids are taken. Default ttlMs / 3. */
  readonly retryMs?: number;
  /**
   * How far ahead of the wall clock timestamps are reserved. Must cover `ttlMs` plus any time the generator borrows.
   * Default 2 · ttlMs.
   */
  readonly reserveMs?: number;
}

export type WorkerIdLeaseInput =
  | { readonly kind: 'start' | 'tick'; readonly wall: WallTime }
  /** `sentAt` is the `now` at which the claim was sent. Default: the claim in flight. */
  | {
      readonly kind: 'claimed';
      readonly worker: number;
      readonly fencingToken: number;
      readonly notBefore: WallTime | undefined;
      readonly sentAt?: Instant;
    }
  /** The claim failed because another process holds the id. */
  | { readonly kind: 'taken'; readonly worker: number; readonly wall: WallTime }
  /** `sentAt` is the `now` at which the renewal was sent. Default: the oldest pending renewal. */
  | { readonly kind: 'renewed'; readonly fencingToken: number; readonly sentAt?: Instant }
  /** The registry no longer recognises the token. */
  | { readonly kind: 'lost'; readonly fencingToken: number }
  /** The request failed or timed out, and its outcome is unknown. */
  | { readonly kind: 'error' }
  /** `used` is the latest timestamp used in an id. */
  | { readonly kind: 'stop'; readonly used: WallTime };

export type WorkerIdLeaseEffect =
  | { readonly kind: 'claim'; readonly worker: number; readonly ttlMs: number; readonly reservedUntil: WallTime }
  | { readonly kind: 'renew'; readonly worker: number; readonly fencingToken: number; readonly reservedUntil: WallTime }
  | {
      readonly kind: 'release';
      readonly worker: number;
      readonly fencingToken: number;
      readonly reservedUntil: WallTime;
    }
  /** Stop generating ids with this worker id. */
  | { readonly kind: 'lose'; readonly worker: number }
  /** All worker ids are taken. The claim is retried later. */
  | { readonly kind: 'exhausted' };

/** A leased worker id and the timestamps it may use. */
export interface WorkerIdGrant {
  readonly worker: number;
  readonly fencingToken: number;
  /** For `SnowflakeOptions.notBefore`. */
  readonly notBefore: WallTime | undefined;
  /** For `SnowflakeOptions.notAfter`, and after each renewal for `Snowflake.reserve`. */
  readonly notAfter: WallTime;
}

interface Request {
  readonly sentAt: Instant;
  readonly reservedUntil: WallTime;
}

type Phase =
  | { readonly kind: 'idle' }
  | ({ readonly kind: 'claiming'; readonly worker: number; readonly tried: number } & Request)
  | { readonly kind: 'waiting'; readonly until: Instant; readonly worker: number }
  /** The id was granted at an unknown time. A renewal establishes the expiry. */
  | ({ readonly kind: 'confirming'; readonly grant: WorkerIdGrant } & Request)
  | {
      readonly kind: 'holding';
      readonly grant: WorkerIdGrant;
      readonly until: Instant;
      readonly renewAt: Instant;
      /** Pending renewals, oldest first. Bounded by the number of retries within one lease. */
      readonly asked: Request[];
    };

/** Claims and renews an exclusive worker id for a Snowflake generator. */
export class WorkerIdLease {
  readonly #workers: number;
  readonly #first: number;
  readonly #ttlMs: number;
  readonly #marginMs: number;
  readonly #retryMs: number;
  readonly #reserveMs: number;
  /** Worker ids with an unanswered claim, to which a late response might belong. */
  readonly #unanswered = new Set<number>();
  /**
   * The latest token granted for each worker id. A response with the same token is a duplicate, whose lease may have
   * expired.
   */
  readonly #granted = new Map<number, number>();
  #phase: Phase = { kind: 'idle' };

  constructor(options: WorkerIdLeaseOptions) {
    const { workers, first, ttlMs } = options;
    this.#workers = workers;
    this.#first = first;
    this.#ttlMs = ttlMs;
    this.#marginMs = options.marginMs ?? ttlMs / 10;
    this.#retryMs = options.retryMs ?? ttlMs / 3;
    this.#reserveMs = options.reserveMs ?? 2 * ttlMs;
    if (!Number.isInteger(workers) || workers < 1)
      throw new RangeError(`workers must be a positive integer, not ${workers}`);
    if (!Number.isInteger(first) || first < 0 || first >= workers)
      throw new RangeError(`first must be from 0 to ${workers - 1}, not ${first}`);
    if (!(ttlMs > 0)) throw new RangeError(`ttlMs must be positive, not ${ttlMs}`);
    if (!(this.#marginMs >= 0 && this.#marginMs < ttlMs / 2))
      throw new RangeError(`marginMs must be from 0 to below half of ttlMs, not ${this.#marginMs}`);
    if (!(this.#retryMs > 0)) throw new RangeError(`retryMs must be positive, not ${this.#retryMs}`);
    if (!(this.#reserveMs >= ttlMs)) throw new RangeError(`reserveMs must be at least ttlMs, not ${this.#reserveMs}`);
  }

  /**
   * Returns the grant if it is valid at `now`. Call it before each batch of ids, because the lease can expire during a
   * pause before any tick runs.
   */
  grant(now: Instant): WorkerIdGrant | undefined {
    return this.#phase.kind === 'holding' && now < this.#phase.until ? this.#phase.grant : undefined;
  }

  /** When to send the next `tick`, or undefined when idle. */
  get deadline(): Instant | undefined {
    const phase = this.#phase;
    if (phase.kind === 'claiming' || phase.kind === 'confirming') return Instant.add(phase.sentAt, this.#ttlMs);
    if (phase.kind === 'waiting') return phase.until;
    if (phase.kind === 'idle') return undefined;
    return Instant.of(Math.min(phase.renewAt, phase.until));
  }

  /** Advances the machine. Effects are appended to `out`, in the order they must run. */
  step(input: WorkerIdLeaseInput, now: Instant, out: WorkerIdLeaseEffect[]): void {
    expectTime(now);
    if ('wall' in input) expectTime(input.wall, 'wall');
    switch (input.kind) {
      case 'start':
        assert(
          this.#phase.kind === 'idle',
          'the worker id lease has already been started; stop it before starting it again',
        );
        return this.#claim(this.#first, 0, now, input.wall, out);
      case 'tick':
        return this.#tick(now, input.wall, out);
      case 'claimed':
        return this.#claimed(input, now, out);
      case 'taken':
        return this.#taken(input.worker, now, input.wall, out);
      case 'renewed':
        return this.#renewed(input.fencingToken, input.sentAt);
      case 'lost':
        return this.#lost(input.fencingToken, now, out);
      case 'error':
        return this.#failed(now);
      case 'stop':
        return this.#stop(input.used, out);
    }
  }

  #claim(worker: number, tried: number, now: Instant, wall: WallTime, out: WorkerIdLeaseEffect[]): void {
    const reservedUntil = WallTime.of(wall + this.#reserveMs);
    this.#phase = { kind: 'claiming', worker, tried, sentAt: now, reservedUntil };
    out.push({ kind: 'claim', worker, ttlMs: this.#ttlMs, reservedUntil });
  }

  #claimed(
    { worker, fencingToken, notBefore, sentAt }: WorkerIdLeaseInput & { kind: 'claimed' },
    now: Instant,
    out: WorkerIdLeaseEffect[],
  ): void {
    expectFinite('fencingToken', fencingToken);
    if (fencingToken <= (this.#granted.get(worker) ?? Number.NEGATIVE_INFINITY)) return;
    this.#granted.set(worker, fencingToken);
    const phase = this.#phase;
    const isAwaited = phase.kind === 'claiming' && phase.worker === worker && (sentAt ?? phase.sentAt) === phase.sentAt;
    if (isAwaited && sentAt === undefined && this.#unanswered.has(worker)) {
      const grant: WorkerIdGrant = { worker, fencingToken, notBefore, notAfter: phase.reservedUntil };
      this.#phase = { kind: 'confirming', grant, sentAt: now, reservedUntil: phase.reservedUntil };
      return void out.push({ kind: 'renew', worker, fencingToken, reservedUntil: phase.reservedUntil });
    }
    if (!isAwaited || now >= this.#usableUntil(phase.sentAt)) {
      // The grant is too late or unexpected. Release the unused id so that others can claim it.
      if (!('grant' in phase) || phase.grant.fencingToken !== fencingToken)
        out.push({ kind: 'release', worker, fencingToken, reservedUntil: notBefore ?? WallTime.of(0) });
      if (isAwaited) this.#wait(now, worker);
      return;
    }
    const grant: WorkerIdGrant = { worker, fencingToken, notBefore, notAfter: phase.reservedUntil };
    this.#hold(grant, phase.sentAt);
  }

  #taken(worker: number, now: Instant, wall: WallTime, out: WorkerIdLeaseEffect[]): void {
    const phase = this.#phase;
    if (phase.kind !== 'claiming' || phase.worker !== worker) return;
    const next = (worker + 1) % this.#workers;
    if (phase.tried + 1 < this.#workers) return this.#claim(next, phase.tried + 1, now, wall, out);
    out.push({ kind: 'exhausted' });
    this.#wait(now, next);
  }

  #renewed(fencingToken: number, sentAt: Instant | undefined): void {
    const phase = this.#phase;
    if (!('grant' in phase) || phase.grant.fencingToken !== fencingToken) return;
    if (phase.kind === 'confirming') return this.#hold(phase.grant, phase.sentAt);
    const { grant, asked, until } = phase;
    const at = sentAt === undefined ? 0 : asked.findIndex((request) => request.sentAt === sentAt);
    const request = asked[at];
    if (request === undefined) return;
    // Responses to earlier renewals can no longer extend the lease.
    asked.splice(0, at + 1);
    this.#hold({ ...grant, notAfter: request.reservedUntil }, request.sentAt, asked, until);
  }

  /** Enters `holding`. `until` is the previous expiry, which is never shortened. */
  #hold(grant: WorkerIdGrant, sentAt: Instant, asked: Request[] = [], until: Instant = sentAt): void {
    const renewAt = Instant.add(sentAt, this.#ttlMs / 3);
    const usableUntil = Instant.of(Math.max(until, this.#usableUntil(sentAt)));
    this.#phase = { kind: 'holding', grant, until: usableUntil, renewAt, asked };
  }

  #lost(fencingToken: number, now: Instant, out: WorkerIdLeaseEffect[]): void {
    const phase = this.#phase;
    if (!('grant' in phase) || phase.grant.fencingToken !== fencingToken) return;
    if (phase.kind === 'holding') this.#lose(now, out);
    else this.#wait(now, phase.grant.worker);
  }

  #usableUntil(sentAt: Instant): Instant {
    return Instant.add(sentAt, this.#ttlMs - this.#marginMs);
  }

  #failed(now: Instant): void {
    const phase = this.#phase;
    if (phase.kind === 'claiming') {
      this.#unanswered.add(phase.worker);
      this.#wait(now, phase.worker);
    }
    if (phase.kind === 'confirming') this.#wait(now, phase.grant.worker);
    if (phase.kind === 'holding') {
      const retryAt = now + Math.min(this.#retryMs, this.#ttlMs / 10);
      // A late error must not postpone a renewal that is already due.
      this.#phase = { ...phase, renewAt: Instant.of(Math.min(phase.renewAt, retryAt)) };
    }
  }

  #lose(now: Instant, out: WorkerIdLeaseEffect[]): void {
    if (this.#phase.kind !== 'holding') return;
    const { worker } = this.#phase.grant;
    out.push({ kind: 'lose', worker });
    // Try the next id, because the registry may still hold the lease on this one.
    this.#phase = { kind: 'waiting', until: now, worker: (worker + 1) % this.#workers };
  }

  #wait(now: Instant, worker: number): void {
    this.#phase = { kind: 'waiting', until: Instant.add(now, this.#retryMs), worker };
  }

  #tick(now: Instant, wall: WallTime, out: WorkerIdLeaseEffect[]): void {
    if (this.#phase.kind === 'holding' && now >= this.#phase.until) this.#lose(now, out);
    const phase = this.#phase;
    if (phase.kind === 'waiting' && now >= phase.until) return this.#claim(phase.worker, 0, now, wall, out);
    // No response within the TTL: the claim either failed or its lease is no longer usable.
    if (phase.kind === 'claiming' && now >= phase.sentAt + this.#ttlMs) {
      this.#unanswered.add(phase.worker);
      return this.#claim(phase.worker, phase.tried, now, wall, out);
    }
    if (phase.kind === 'confirming' && now >= phase.sentAt + this.#ttlMs)
      return this.#claim(phase.grant.worker, 0, now, wall, out);
    if (phase.kind === 'holding' && now >= phase.renewAt) {
      const { grant, asked } = phase;
      // Never shrink the reservation, even if the wall clock went backwards: ids may already use those timestamps.
      const latest = asked.at(-1)?.reservedUntil ?? grant.notAfter;
      const reservedUntil = WallTime.of(Math.max(latest, wall + this.#reserveMs));
      asked.push({ sentAt: now, reservedUntil });
      this.#phase = { ...phase, renewAt: Instant.add(now, this.#ttlMs / 3) };
      out.push({ kind: 'renew', worker: grant.worker, fencingToken: grant.fencingToken, reservedUntil });
    }
  }

  #stop(used: WallTime, out: WorkerIdLeaseEffect[]): void {
    expectTime(used, 'used');
    if (this.#phase.kind === 'claiming') this.#unanswered.add(this.#phase.worker);
    if ('grant' in this.#phase) {
      const { worker, fencingToken, notBefore } = this.#phase.grant;
      // Keep the previous holder's reservation, even if no ids were generated.
      const reservedUntil = WallTime.of(Math.max(used, notBefore ?? used));
      out.push({ kind: 'release', worker, fencingToken, reservedUntil });
    }
    this.#phase = { kind: 'idle' };
  }
}
