import { WallTime } from '@quorate/patterns/base';
import type { WorkerIdRegistry } from '@quorate/patterns/ids';
import type { LeaseStore, RecordStore } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import { type PendingRelease, PendingReleases } from '../lock/pending-releases.ts';

/** A worker id that this process holds or has requested. */
interface Claim {
  readonly attempt: string;
  token: bigint;
  /** Counts the tokens. The kernel needs numbers, and a token may exceed their range. */
  ordinal: number;
  unansweredSince?: number | undefined;
}

/** Other processes poll twice within this time. */
const PAUSE_MS = 2500;
const ABANDONED_MAX = 16;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Stores worker ids. Each is a lease, plus a record of the time up to which ids were generated with it. The record
 * outlives the lease.
 */
export class WorkerIdStore implements WorkerIdRegistry {
  readonly #env: EngineEnv;
  readonly #leases: LeaseStore;
  readonly #records: RecordStore;
  readonly #name: string;
  readonly #ttlMs: number;
  readonly #claim = new Map<number, Claim>();
  readonly #givenUp: PendingRelease[] = [];
  #ordinal = 0;
  #aside: { readonly until: number; readonly error: unknown } | undefined;

  readonly #pending: PendingReleases;

  constructor(context: Context<unknown>, name: string, ttlMs: number) {
    const { env, backend: engine } = context;
    this.#pending = context.state(PendingReleases);
    this.#env = env;
    const timeoutMs = Math.min(REQUEST_TIMEOUT_MS, ttlMs / 4);
    this.#leases = withTimeouts(env, engine.leases, timeoutMs);
    this.#records = withTimeouts(env, engine.records, timeoutMs);
    this.#name = name;
    this.#ttlMs = ttlMs;
  }

  async claim(
    worker: number,
    _holder: string,
    ttlMs: number,
    reservedUntil: WallTime,
  ): Promise<{ readonly fencingToken: number; readonly notBefore: WallTime | undefined } | undefined> {
    const sentAt = this.#env.clock.monotonic();
    if (this.#aside !== undefined && sentAt < this.#aside.until) throw this.#aside.error;
    // A retry uses the same attempt, because the previous response may have been lost.
    const claim = this.#claim.get(worker) ?? { attempt: randomId(this.#env), token: 0n, ordinal: 0 };
    this.#claim.set(worker, claim);
    claim.unansweredSince ??= sentAt;
    try {
      return await this.#acquire(worker, claim, ttlMs, reservedUntil);
    } catch (error) {
      if (sentAt - (claim.unansweredSince ?? sentAt) >= ttlMs) this.#standAside(worker, claim, error);
      throw error;
    }
  }

  /**
   * Each claim extends the lease that an earlier one may have acquired. A process that never gets a timely response
   * would block the worker id indefinitely, so it pauses its claims.
   */
  #standAside(worker: number, claim: Claim, error: unknown): void {
    if (this.#claim.get(worker) !== claim) return;
    this.#aside = { until: this.#env.clock.monotonic() + Math.min(PAUSE_MS, this.#ttlMs / 4), error };
    void this.#pending.release(this.#giveUp(worker, claim));
  }

  #release(worker: number, { attempt }: Claim): PendingRelease {
    return { name: this.#key(worker), attempt, until: this.#env.clock.monotonic() + 2 * this.#ttlMs };
  }

  #giveUp(worker: number, claim: Claim): PendingRelease {
    const release = this.#release(worker, claim);
    this.#claim.delete(worker);
    // Keep the oldest attempts: those from the start of an outage are the ones still queued at the server.
    if (this.#givenUp.push(release) > ABANDONED_MAX) this.#givenUp.splice(ABANDONED_MAX / 2, 1);
    return release;
  }

  async #acquire(
    worker: number,
    claim: Claim,
    ttlMs: number,
    reservedUntil: WallTime,
  ): ReturnType<WorkerIdStore['claim']> {
    const taken = await this.#leases.acquire({ name: this.#key(worker), attempt: claim.attempt, ttlMs, waits: false });
    this.#pending.retry();
    if (taken.kind === 'busy') {
      this.#claim.delete(worker);
      // The holder may be one of our own abandoned requests that arrived late, and another may still follow.
      for (const { name, attempt } of this.#givenUp)
        if (name === this.#key(worker)) this.#leases.release(name, attempt).catch(() => {});
      return undefined;
    }
    if (taken.token !== claim.token) {
      this.#ordinal += 1;
      claim.token = taken.token;
      claim.ordinal = this.#ordinal;
    }
    const notBefore = await this.#reserve(worker, claim, reservedUntil);
    claim.unansweredSince = undefined;
    this.#givenUp.length = 0;
    return { fencingToken: claim.ordinal, notBefore };
  }

  async renew(worker: number, fencingToken: number, reservedUntil: WallTime): Promise<boolean> {
    const claim = this.#claim.get(worker);
    if (claim?.ordinal !== fencingToken) return false;
    await this.#reserve(worker, claim, reservedUntil);
    const isAlive = await this.#leases.renew(this.#key(worker), claim.token, this.#ttlMs, false, claim.attempt);
    if (!isAlive) this.#claim.delete(worker);
    return isAlive;
  }

  async release(worker: number, fencingToken: number, reservedUntil: WallTime): Promise<void> {
    const claim = this.#claim.get(worker);
    if (claim?.ordinal !== fencingToken) return;
    this.#claim.delete(worker);
    const key = this.#key(worker);
    try {
      const present = await this.#records.get(key);
      const under = { name: key, token: claim.token };
      await this.#records.put(key, encoder.encode(String(reservedUntil)), present?.revision ?? 0n, under);
    } catch (error) {
      // Keeping more time reserved than was used is harmless. After a timeout, though, do not wait for a second one.
      if (Object(error).code === 'timed-out') throw error;
    }
    await this.#leases.release(key, claim.attempt);
  }

  /** Releases whatever unanswered claims may have acquired. Waits for `after`, a claim in flight, first. */
  async withdraw(after?: Promise<void>): Promise<void> {
    const open = [...this.#claim].map(([worker, claim]) => this.#release(worker, claim));
    await after;
    await Promise.all([...this.#givenUp, ...open].map((release) => this.#pending.release(release)));
  }

  /**
   * Call this when the lease has expired locally, so that the next claim is a new attempt. A backend with fixed TTLs
   * may keep the old lease much longer.
   */
  forget(worker: number): void {
    const claim = this.#claim.get(worker);
    const release = claim && this.#giveUp(worker, claim);
    if (release !== undefined && this.#leases.isTimeFixed === true) this.#pending.add(release);
  }

  /** Extends the reserved time to `until`, never shortening it. Returns the previous reservation of any holder. */
  async #reserve(worker: number, { token }: Claim, until: WallTime): Promise<WallTime | undefined> {
    const key = this.#key(worker);
    for (;;) {
      const present = await this.#records.get(key);
      const before = present && WallTime.of(Number(decoder.decode(present.value)));
      if (before !== undefined && before >= until) return before;
      const { stored } = await this.#records.put(key, encoder.encode(String(until)), present?.revision ?? 0n, {
        name: key,
        token,
      });
      if (stored) return before;
    }
  }

  #key(worker: number): string {
    return `ids/${this.#name}/${worker}`;
  }
}
