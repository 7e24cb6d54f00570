/** When to renew a lease. What a lease means, and how it is stored, is up to its feature. */
import { Instant } from '@quorate/patterns/base';
import { sleepUnlessAborted, type TimeEnv } from './time.ts';

/** The time between two renewals. A third of the TTL leaves time for two renewals to fail. */
export function renewalIntervalMs(ttlMs: number): number {
  return ttlMs / 3;
}

/**
 * Calls `task` after each `intervalMs`, measured from the end of the previous call, until it returns false or `signal`
 * aborts. Resolves when no call is in flight any more. Rejects if `task` does.
 */
export async function repeat(
  env: TimeEnv,
  intervalMs: number | (() => number),
  task: () => unknown,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await sleepUnlessAborted(env, typeof intervalMs === 'number' ? intervalMs : intervalMs(), signal);
    if (signal.aborted || (await task()) === false) return;
  }
}

/** Options of a {@link Renewal}. */
export interface RenewalOptions {
  /**
   * Sends one renewal. Resolves with the new TTL in milliseconds, with 0 if the lease no longer exists, and with
   * undefined if the request has failed. It must not reject.
   *
   * @param remainingMs How long the lease is still valid.
   */
  renew(remainingMs: number): Promise<number | undefined>;
  /** Called at most once, and never after disposal. `expired`: no renewal succeeded in time. */
  onLost(reason: 'expired' | 'revoked'): void;
  /** How early the holder treats the lease as lost, to allow for clock drift and for stopping work. */
  marginMs(ttlMs: number): number;
  /** The pause after a failed renewal. */
  readonly retryDelayMs: number;
}

/**
 * Keeps one lease alive, with one renewal in flight at a time. The TTL is measured from before each request was sent,
 * so the holder sees the lease expire before the server does.
 */
export class Renewal implements Disposable {
  readonly #env: TimeEnv;
  readonly #options: RenewalOptions;
  #state: 'waiting' | 'renewing' | 'ended' = 'waiting';
  #validUntil = Instant.of(0);
  #renewAt = Instant.of(0);
  #timer: Disposable | undefined;

  /** @param sentAt When the request that granted the lease was sent. */
  constructor(env: TimeEnv, sentAt: Instant, ttlMs: number, options: RenewalOptions) {
    this.#env = env;
    this.#options = options;
    this.#extend(sentAt, ttlMs);
  }

  /** How long the lease is certainly valid without another renewal. 0 once it has ended. */
  get remainingMs(): number {
    return this.#hasEnded ? 0 : Math.max(0, this.#validUntil - this.#env.clock.monotonic());
  }

  /** Stops renewing. */
  [Symbol.dispose](): void {
    this.#state = 'ended';
    this.#timer?.[Symbol.dispose]();
  }

  get #hasEnded(): boolean {
    return this.#state === 'ended';
  }

  #extend(sentAt: Instant, ttlMs: number): void {
    this.#validUntil = Instant.add(sentAt, ttlMs - this.#options.marginMs(ttlMs));
    this.#renewAt = Instant.add(sentAt, renewalIntervalMs(ttlMs));
    this.#arm();
  }

  #arm(): void {
    this.#timer?.[Symbol.dispose]();
    const at = this.#state === 'renewing' || this.#renewAt > this.#validUntil ? this.#validUntil : this.#renewAt;
    this.#timer = this.#env.timers.at(at, () => this.#tick());
  }

  #tick(): void {
    const now = this.#env.clock.monotonic();
    if (now >= this.#validUntil) return this.#lose('expired');
    if (this.#state === 'waiting' && now >= this.#renewAt) void this.#renew(now);
    if (!this.#hasEnded) this.#arm();
  }

  async #renew(sentAt: Instant): Promise<void> {
    this.#state = 'renewing';
    const ttlMs = await this.#options.renew(this.#validUntil - sentAt);
    if (this.#hasEnded) return;
    this.#state = 'waiting';
    if (ttlMs === undefined) {
      this.#renewAt = Instant.add(this.#env.clock.monotonic(), this.#options.retryDelayMs);
      this.#arm();
    } else if (ttlMs > 0) this.#extend(sentAt, ttlMs);
    else this.#lose('revoked');
  }

  #lose(reason: 'expired' | 'revoked'): void {
    this[Symbol.dispose]();
    this.#options.onLost(reason);
  }
}
