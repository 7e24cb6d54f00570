import type { Env } from '@quorate/env';
import { sleepUnlessAborted, type TimeEnv } from '@quorate/env/async';
import type { ByteReader } from '@quorate/patterns/base';
import type { Command } from '../commands/table.ts';
import { CoreError } from '../protocol/errors.ts';
import { writeLeaseId } from '../protocol/lease-id.ts';
import { Operation } from '../protocol/operations.ts';
import type { LeaseGrantResponse, LeaseRevokeResponse } from '../protocol/requests.ts';
import type { CallOptions } from '../protocol/statuses.ts';
import { leaseId, wholeNumber } from './arguments.ts';
import { unlessAborted } from './calls/abort.ts';
import type { Requester } from './calls/requester.ts';
import { toBytes } from './keys.ts';
import { Lease, type LeaseChannel } from './lease.ts';

/**
 * How long a cancelled caller waits for its lease or key to be released. The release then continues in the background.
 */
const RELEASE_WAIT_MS = 500;
const DAY_SECONDS = 86_400;
/** When this many keys are tracked, those of lost leases are pruned. Pruning repeats whenever the count doubles. */
const CLAIMED_MIN = 64;

type LeaseEnv = Pick<Env, 'clock' | 'timers' | 'random'>;

const leasesByClient = new WeakMap<object, ClientLeases>();

/** Returns the lease manager of a client, for use by recipes. */
export function leasesOf(client: object): ClientLeases {
  return leasesByClient.get(client)!;
}

/**
 * Grants, renews and revokes the leases of one client.
 *
 * Recipes (locks, elections, semaphores and barriers) can create leases of their own. Those are revoked when the recipe
 * fails or is aborted, and when the client closes. Keys that recipes put under the application's leases are deleted at
 * the same points.
 */
export class ClientLeases implements LeaseChannel {
  readonly #env: LeaseEnv;
  readonly #requester: Requester;
  readonly #leases: Set<Lease> = new Set();
  /** Ids of the recipes' leases, requested or granted. */
  readonly #recipeLeases: Set<number> = new Set();
  /** Keys that recipes have put under the application's leases. */
  readonly #claimed: Map<string, Lease> = new Map();
  #claimedMax = CLAIMED_MIN;
  #closed = false;

  constructor(client: object, env: LeaseEnv, requester: Requester) {
    this.#env = env;
    this.#requester = requester;
    leasesByClient.set(client, this);
    requester.onHistoryLost = () => this.#abandonAll(new CoreError('lease-lost', 'the cluster has lost its data'));
  }

  async grant(ttlSeconds: number, options?: CallOptions & { readonly id?: number }): Promise<Lease> {
    const askedAt = this.#env.clock.monotonic();
    const id = leaseId('id', options?.id ?? 0);
    const request = { kind: 'lease-grant', id, ttlSeconds: wholeNumber('ttlSeconds', ttlSeconds) } as const;
    const granted = await this.#requester.write<LeaseGrantResponse>(request, options);
    const lease = new Lease(this.#env, { ...granted, askedAt }, this);
    this.#leases.add(lease);
    if (this.#closed) this.#abandonAll(clientClosed());
    return lease;
  }

  /**
   * Grants a lease for a recipe. The client picks the id, so that it can revoke the lease even if the response is lost.
   */
  async grantForRecipe(ttlSeconds: number, options: CallOptions | undefined): Promise<Lease> {
    const { signal, timeoutMs } = options ?? {};
    if (this.#closed) await this.#end(signal);
    const id = 1 + this.#env.random.stream('client-lease').below(Number.MAX_SAFE_INTEGER);
    this.#recipeLeases.add(id);
    try {
      return await this.grant(ttlSeconds, { signal, ...(timeoutMs === undefined ? {} : { timeoutMs }), id });
    } catch (error) {
      if (error instanceof CoreError && error.outcome === 'not-applied') this.#recipeLeases.delete(id);
      else await this.release({ id, ttlSeconds });
      throw error;
    }
  }

  /**
   * Revokes a recipe's lease, even one that may have expired or never been granted. Renewal stops first, so that the
   * lease expires if the cluster is unreachable.
   */
  async release(lease: Lease | { readonly id: number; readonly ttlSeconds: number }): Promise<void> {
    const { id, ttlSeconds } = lease;
    if (lease instanceof Lease) lease.abandon('it was released');
    this.#recipeLeases.add(id);
    await this.#writeBestEffort({ kind: 'lease-revoke', id }, ttlSeconds);
    this.#recipeLeases.delete(id);
  }

  /** Tracks a key that a recipe is about to put under one of the application's leases. */
  claim(key: string, lease: Lease): void {
    this.#claimed.set(key, lease);
    if (this.#claimed.size < this.#claimedMax) return;
    for (const [other, { signal }] of this.#claimed) if (signal.aborted) this.#claimed.delete(other);
    this.#claimedMax = Math.max(CLAIMED_MIN, this.#claimed.size * 2);
  }

  /** Stops tracking a key that has been deleted. */
  disclaim(key: string): void {
    this.#claimed.delete(key);
  }

  /** Deletes a tracked key, even one that may never have been written. */
  async releaseKey(key: string, { ttlSeconds }: Lease): Promise<void> {
    await this.#writeBestEffort({ kind: 'delete-range', key: toBytes(key) }, ttlSeconds);
    this.disclaim(key);
  }

  /** Retries a write for up to the lease's TTL. Resolves when it finishes, or after a short wait while it continues. */
  async #writeBestEffort(command: Command, ttlSeconds: number): Promise<void> {
    const timeoutMs = Math.min(ttlSeconds, DAY_SECONDS) * 1000;
    const done = new AbortController();
    const writing = this.#requester.write(command, { timeoutMs }).catch(() => {});
    await Promise.race([writing.then(() => done.abort()), this.pause(RELEASE_WAIT_MS, done.signal)]);
  }

  /** The clock and timers of the client. */
  get time(): TimeEnv {
    return this.#env;
  }

  /** Resolves after `ms`, or when the signal aborts. */
  pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return sleepUnlessAborted(this.#env, ms, signal);
  }

  keepAlive(id: number, timeoutMs: number): Promise<number> {
    const decode = (reader: ByteReader): number => reader.uint();
    // Exempt from `inFlightMax`, so that a busy client keeps its leases. Each lease has at most one renewal in flight.
    const options = { timeoutMs, essential: true };
    return this.#requester.ask('keep a lease alive', Operation.keepAlive, decode, options, (w) => writeLeaseId(w, id));
  }

  async revoke(id: number): Promise<void> {
    // Lets `close()` revoke it again if the client closes before the response arrives.
    this.#recipeLeases.add(id);
    try {
      await this.#requester.write<LeaseRevokeResponse>({ kind: 'lease-revoke', id });
    } catch (error) {
      if (!(error instanceof CoreError && error.code === 'lease-not-found')) throw error;
    } finally {
      this.#recipeLeases.delete(id);
    }
  }

  ended(lease: Lease): void {
    this.#leases.delete(lease);
    this.#recipeLeases.delete(lease.id);
  }

  /**
   * Releases what recipes hold or wait for, ahead of closing the client. Other calls continue, and waiting callers are
   * rejected only when the client closes. Resolves when done, or after a timeout.
   */
  async leave(): Promise<void> {
    if (!(await this.#requester.release(this.close()))) return;
    this.#recipeLeases.clear();
    this.#claimed.clear();
  }

  /**
   * Resolves when a waiter may be told that its lease was lost. If the client is closing, that is once it has closed.
   */
  async beforeReportingLoss(lease: Lease, signal: AbortSignal | undefined): Promise<void> {
    const { cause } = lease.signal.reason as CoreError;
    if (cause instanceof CoreError && cause.code === 'stopped') await this.#end(signal);
  }

  /** Resolves when the client has closed. Rejects if the signal aborts first. */
  #end(signal: AbortSignal | undefined): Promise<void> {
    return unlessAborted('waiting', signal, () => this.#requester.closed);
  }

  /** Stops renewing all leases. Returns the writes that release what recipes held or waited for. */
  close(): readonly Command[] {
    this.#closed = true;
    const revocations = Array.from(this.#recipeLeases, (id): Command => ({ kind: 'lease-revoke', id }));
    const deletions = Array.from(this.#claimed.keys(), (key): Command => ({ kind: 'delete-range', key: toBytes(key) }));
    this.#abandonAll(clientClosed());
    return [...revocations, ...deletions];
  }

  #abandonAll(reason: CoreError): void {
    for (const lease of [...this.#leases]) lease.abandon(reason);
  }
}

function clientClosed(): CoreError {
  return new CoreError('stopped', 'the client was closed');
}
