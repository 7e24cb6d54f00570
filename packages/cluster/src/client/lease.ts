import type { Env } from '@quorate/env';
import { Renewal } from '@quorate/env/async';
import { ANY, type Instant, rejects, throws, withoutStack } from '@quorate/patterns/base';
import { CoreError } from '../protocol/errors.ts';
import { checkCalls } from './signatures.ts';

/**
 * The holder treats the lease as lost this fraction of the TTL early, to allow for clock drift and for stopping work.
 */
const MARGIN = 1 / 10;
const MARGIN_MIN_MS = 200;
const RETRY_MS = 200;

export interface LeaseGrant {
  /** The lease's id in the cluster. */
  readonly id: number;
  readonly ttlSeconds: number;
  /** When the grant request was sent. */
  readonly askedAt: Instant;
}

/** The operations that a lease needs from its client. */
export interface LeaseChannel {
  /** Resolves with the new TTL in seconds, or 0 if the lease does not exist. */
  keepAlive(id: number, timeoutMs: number): Promise<number>;
  revoke(id: number): Promise<void>;
  ended(lease: Lease): void;
}

/**
 * A lease that is renewed automatically until it is revoked or lost, or its client closes. Keys attached to it are
 * deleted when it ends.
 *
 * The holder measures the TTL on its monotonic clock from before each renewal was sent, and the leader from when it
 * arrived. The holder therefore always sees the lease expire first (Gray and Cheriton, "Leases", SOSP 1989). After a
 * process pause `signal` may abort late, whereas {@link assertAlive} checks the clock directly.
 *
 * @example
 * await using lease = await client.lease(10);
 * await client.put('workers/1', 'up', { lease });
 * await work({ signal: lease.signal });
 */
export class Lease implements AsyncDisposable {
  static {
    checkCalls(Lease, {
      assertAlive: throws(),
      revoke: rejects(),
      abandon: throws(ANY),
    });
  }

  /** The lease's id in the cluster. */
  readonly id: number;
  #ttlSeconds: number;
  readonly #channel: LeaseChannel;
  readonly #controller: AbortController = new AbortController();
  readonly #renewal: Renewal;
  /** Whether the holder has requested a revocation that is not confirmed yet. */
  #revocable = false;

  /** @internal */
  constructor(env: Pick<Env, 'clock' | 'timers'>, grant: LeaseGrant, channel: LeaseChannel) {
    this.#channel = channel;
    this.id = grant.id;
    this.#ttlSeconds = grant.ttlSeconds;
    this.#renewal = new Renewal(env, grant.askedAt, grant.ttlSeconds * 1000, {
      renew: (remainingMs) => this.#renew(remainingMs),
      onLost: (reason) =>
        reason === 'expired' ? this.#expire() : this.#lose(`lease ${this.id} has expired or was revoked`),
      marginMs: (ttlMs) => Math.min(ttlMs / 2, Math.max(MARGIN_MIN_MS, ttlMs * MARGIN)),
      retryDelayMs: RETRY_MS,
    });
  }

  /** The granted TTL in seconds, which can be longer than the requested one. */
  get ttlSeconds(): number {
    return this.#ttlSeconds;
  }

  /** Aborts when the lease is revoked, is lost, or may be lost. The reason is a `CoreError` with code `lease-lost`. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Milliseconds for which the lease is guaranteed without another renewal. 0 once it is lost. */
  get remainingMs(): number {
    return this.#renewal.remainingMs;
  }

  /** Whether the lease is certainly still valid. */
  get alive(): boolean {
    return this.remainingMs > 0;
  }

  /** Throws `lease-lost` unless the lease is certainly still valid. */
  assertAlive(): void {
    if (!this.alive) this.#expire();
    if (this.signal.aborted) throw this.signal.reason;
  }

  async #renew(remainingMs: number): Promise<number | undefined> {
    try {
      const ttlSeconds = await this.#channel.keepAlive(this.id, Math.max(1, remainingMs));
      if (ttlSeconds > 0 && !this.signal.aborted) this.#ttlSeconds = ttlSeconds;
      return ttlSeconds * 1000;
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
      return undefined;
    }
  }

  #expire(): void {
    this.#lose(`lease ${this.id} could not be renewed in time`);
  }

  #lose(message: string, cause?: CoreError): void {
    if (this.signal.aborted) return;
    this.#renewal[Symbol.dispose]();
    this.#channel.ended(this);
    this.#controller.abort(withoutStack(() => new CoreError('lease-lost', message, { cause })));
  }

  /**
   * Revokes the lease and deletes its keys. Does nothing if the lease is already lost. Can be retried after a failure.
   */
  async revoke(): Promise<void> {
    if (this.signal.aborted && !this.#revocable) return;
    this.#revocable = true;
    this.#lose(`lease ${this.id} was revoked by its holder`);
    await this.#channel.revoke(this.id);
    this.#revocable = false;
  }

  /** Stops renewing the lease, so that it expires after its TTL. `signal` aborts immediately. */
  abandon(reason: string | CoreError): void {
    const [text, cause] = typeof reason === 'string' ? [reason] : [reason.message, reason];
    this.#lose(`lease ${this.id} is no longer renewed: ${text}`, cause);
  }

  /** Calls {@link revoke}, but does not reject if the cluster is unreachable. The lease then expires after its TTL. */
  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.revoke();
    } catch (error) {
      if (!(error instanceof CoreError)) throw error;
    }
  }
}
