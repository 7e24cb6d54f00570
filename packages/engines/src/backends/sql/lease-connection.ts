/** Connects one backend's leases to the pool's {@link ReservedConnection}. */
import type { AcquireRequest, AcquireResult } from '../../ports/backend.ts';
import { promiseOf } from '../../runtime/async/promise-of.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { poolLimitsOf } from './pool.ts';
import { type Lane, type PoolAdapter, ReservedConnection, type Route } from './reserved-connection.ts';

/** The longest that the connection is kept for an acquire request without a response. */
const ACQUIRING_MAX_MS = 30_000;
/** How long it is kept for a release, or for a waiter's next poll. */
const BRIEF_MS = 2000;

export class LeaseConnection<Client extends object> {
  readonly #client: Client;
  readonly #warnings: Warnings;
  readonly #reserved: ReservedConnection<Client> | undefined;

  /** @param adapt Returns undefined if `client` is a single connection, or a pool of an unknown kind. */
  constructor(env: EngineEnv, client: Client, warnings: Warnings, adapt: () => PoolAdapter<Client> | undefined) {
    this.#client = client;
    this.#warnings = warnings;
    this.#reserved = stateOf(client, ReservedConnection, () => {
      const adapter = adapt();
      return adapter && new ReservedConnection(env, client, adapter);
    });
  }

  /** Whether the pool gives a connection to its leases. */
  get canReserve(): boolean {
    return this.#reserved?.isTooSmall === false;
  }

  /** Keeps the connection for `forMs`, for something other than a lease that needs renewals. */
  hold(id: string, forMs: number): void {
    this.#reserved?.hold(this, id, forMs);
  }

  drop(id: string): void {
    this.#reserved?.drop(id);
  }

  route(lane: Lane): Route<Client> {
    return (send) => this.#reserved?.run(lane, send) ?? send(this.#client);
  }

  /** @param keepsWaiting Whether a refused waiter needs the connection too, because it listens on it. */
  acquire(
    { attempt, ttlMs, renews }: AcquireRequest,
    send: () => Promise<AcquireResult>,
    keepsWaiting: boolean = false,
  ): Promise<AcquireResult> {
    const reserved = this.#reserved;
    if (renews !== true || reserved === undefined) return promiseOf(send);
    reserved.hold(this, attempt, Math.min(ttlMs, ACQUIRING_MAX_MS));
    return promiseOf(send).then(
      (result) => {
        if (result.kind === 'taken' && reserved.isTooSmall) this.#warnTooSmall();
        else if (result.kind === 'taken') reserved.hold(this, attempt, ttlMs);
        else if (keepsWaiting) reserved.hold(this, attempt, BRIEF_MS);
        else reserved.drop(attempt);
        return result;
      },
      (error: unknown) => this.#dropAfter(error, attempt),
    );
  }

  /** @param attempt Undefined if the caller will not keep renewing the lease. */
  async renew(attempt: string | undefined, ttlMs: number, send: () => Promise<boolean>): Promise<boolean> {
    const isAlive = await send();
    const reserved = this.#reserved;
    if (reserved?.isTooSmall === true && attempt !== undefined) this.#warnTooSmall();
    // The lease may have been released meanwhile.
    if (attempt === undefined || reserved?.isHeld(attempt) !== true) return isAlive;
    if (isAlive) reserved.hold(this, attempt, ttlMs);
    else reserved.drop(attempt);
    return isAlive;
  }

  release(attempt: string, send: () => Promise<boolean>): Promise<boolean> {
    if (this.#reserved?.isHeld(attempt) !== true) return promiseOf(send);
    this.#reserved.hold(this, attempt, BRIEF_MS);
    return promiseOf(send).then(
      (wasKnown) => {
        this.drop(attempt);
        return wasKnown;
      },
      (error: unknown) => this.#dropAfter(error, attempt),
    );
  }

  #dropAfter(error: unknown, attempt: string): never {
    this.drop(attempt);
    throw error;
  }

  /** Gives up the connection for leases that were lost, and so will never be released. */
  disconnect(): void {
    this.#reserved?.dropAll(this);
  }

  #warnTooSmall(): void {
    const pool = poolLimitsOf(this.#client);
    const message = `the pool is too small to reserve a connection for lease renewals, so a long query or transaction can cause a lock to be lost: use a pool with three connections or more`;
    this.#warnings.once('QUORATE_POOL', message, { key: 'only connection', scope: pool });
  }
}
