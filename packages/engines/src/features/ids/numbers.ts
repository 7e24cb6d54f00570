import { WallTime } from '@quorate/patterns/base';
import type { WorkerIdRegistry } from '@quorate/patterns/ids';
import type { LeaseStore, RecordStore } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import { type PendingRelease, PendingReleases } from '../lock/pending-releases.ts';

/** A number that this process has, or has asked for. */
interface Own {
  readonly attempt: string;
  token: bigint;
  /** The kernel counts its leases by numbers, and tokens may be larger than those can be. */
  ordinal: number;
  inVainSince?: number | undefined;
}

/** Others ask twice in that time. */
const ASIDE_MS = 2500;
const GIVEN_UP_MAX = 16;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The numbers of processes, each a lease, and beside it up to which time ids were made with it: that outlives the lease. */
export class Numbers implements WorkerIdRegistry {
  readonly #env: EngineEnv;
  readonly #leases: LeaseStore;
  readonly #records: RecordStore;
  readonly #name: string;
  readonly #ttlMs: number;
  readonly #own = new Map<number, Own>();
  readonly #givenUp: PendingRelease[] = [];
  #ordinal = 0;
  #aside: { readonly until: number; readonly error: unknown } | undefined;

  readonly #pending: PendingReleases;

  constructor(context: Context<unknown>, name: string, ttlMs: number) {
    const { env, backend: engine } = context;
    this.#pending = context.state(PendingReleases);
    this.#env = env;
    const answerMs = Math.min(REQUEST_TIMEOUT_MS, ttlMs / 4);
    this.#leases = withTimeouts(env, engine.leases, answerMs);
    this.#records = withTimeouts(env, engine.records, answerMs);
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
    // Asked again, it is the same attempt: the answer before may have been lost.
    const own = this.#own.get(worker) ?? { attempt: randomId(this.#env), token: 0n, ordinal: 0 };
    this.#own.set(worker, own);
    own.inVainSince ??= sentAt;
    try {
      return await this.#acquire(worker, own, ttlMs, reservedUntil);
    } catch (error) {
      if (sentAt - (own.inVainSince ?? sentAt) >= ttlMs) this.#standAside(worker, own, error);
      throw error;
    }
  }

  /** Each claim prolongs what the one before may have won: who hears no answer in time would keep it from others for ever. */
  #standAside(worker: number, own: Own, error: unknown): void {
    if (this.#own.get(worker) !== own) return;
    this.#aside = { until: this.#env.clock.monotonic() + Math.min(ASIDE_MS, this.#ttlMs / 4), error };
    void this.#pending.release(this.#giveUp(worker, own));
  }

  #owed(worker: number, { attempt }: Own): PendingRelease {
    return { name: this.#key(worker), attempt, until: this.#env.clock.monotonic() + 2 * this.#ttlMs };
  }

  #giveUp(worker: number, own: Own): PendingRelease {
    const owed = this.#owed(worker, own);
    this.#own.delete(worker);
    // The first ones of an outage are those that wait at the engine.
    if (this.#givenUp.push(owed) > GIVEN_UP_MAX) this.#givenUp.splice(GIVEN_UP_MAX / 2, 1);
    return owed;
  }

  async #acquire(worker: number, own: Own, ttlMs: number, reservedUntil: WallTime): ReturnType<Numbers['claim']> {
    const taken = await this.#leases.acquire({ name: this.#key(worker), attempt: own.attempt, ttlMs, waits: false });
    this.#pending.retry();
    if (taken.kind === 'busy') {
      this.#own.delete(worker);
      // A question of its own may have arrived late, and another may follow.
      for (const { name, attempt } of this.#givenUp)
        if (name === this.#key(worker)) this.#leases.release(name, attempt).catch(() => {});
      return undefined;
    }
    if (taken.token !== own.token) {
      this.#ordinal += 1;
      own.token = taken.token;
      own.ordinal = this.#ordinal;
    }
    const notBefore = await this.#reserve(worker, own, reservedUntil);
    own.inVainSince = undefined;
    this.#givenUp.length = 0;
    return { fencingToken: own.ordinal, notBefore };
  }

  async renew(worker: number, fencingToken: number, reservedUntil: WallTime): Promise<boolean> {
    const own = this.#own.get(worker);
    if (own?.ordinal !== fencingToken) return false;
    await this.#reserve(worker, own, reservedUntil);
    const isAlive = await this.#leases.renew(this.#key(worker), own.token, this.#ttlMs, false, own.attempt);
    if (!isAlive) this.#own.delete(worker);
    return isAlive;
  }

  async release(worker: number, fencingToken: number, reservedUntil: WallTime): Promise<void> {
    const own = this.#own.get(worker);
    if (own?.ordinal !== fencingToken) return;
    this.#own.delete(worker);
    const key = this.#key(worker);
    try {
      const present = await this.#records.get(key);
      const under = { name: key, token: own.token };
      await this.#records.put(key, encoder.encode(String(reservedUntil)), present?.revision ?? 0n, under);
    } catch (error) {
      // More time stays set aside than was used, which does no harm. But a silent engine is not waited for twice.
      if (Object(error).code === 'timed-out') throw error;
    }
    await this.#leases.release(key, own.attempt);
  }

  /** At the end: gives back what questions without an answer may have won, if need be only `after` one of them. */
  async withdraw(after?: Promise<void>): Promise<void> {
    const open = [...this.#own].map(([worker, own]) => this.#owed(worker, own));
    await after;
    await Promise.all([...this.#givenUp, ...open].map((owed) => this.#pending.release(owed)));
  }

  /** To be told when the time is up: the next claim is another attempt. An engine that keeps leases by its own time may have this one for long still. */
  forget(worker: number): void {
    const own = this.#own.get(worker);
    const owed = own && this.#giveUp(worker, own);
    if (owed !== undefined && this.#leases.isTimeFixed === true) this.#pending.add(owed);
  }

  /** Never less than was reserved before, by whoever: that is what it gives. */
  async #reserve(worker: number, { token }: Own, until: WallTime): Promise<WallTime | undefined> {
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
