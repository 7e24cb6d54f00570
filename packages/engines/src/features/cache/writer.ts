/** What a cache writes to its engine: values, failures, and that a key is forgotten. */

import type { LeaseStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { extendExpiry } from '../../ports/extend-expiry.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { ServerClock } from '../../runtime/server-clock.ts';
import { ENGINE_MS, type FetchLeases, type Filler } from './fetch-leases.ts';
import { decode, encode, type Kept } from './kept.ts';
import type { CacheOptions } from './options.ts';

export type Times = Required<Omit<CacheOptions, 'entriesMax' | 'onError'>>;
type OnError = (key: string, error: unknown) => void;

/** A source that has failed is asked no sooner, however many want it. */
export const RETRY_MS = 1000;
/** A test that fakes time may meet a refresh, and would wait for ever. */
const TRIES_AT_ONCE = 4;
const AGAIN_MS = 20;

export class Writer {
  /** For so long a value may be of use. */
  readonly keptMs: number;
  readonly #context: Context<unknown>;
  readonly #records: RecordStore;
  readonly #leases: LeaseStore;
  readonly #fetchers: FetchLeases;
  readonly #time: ServerClock;
  readonly #times: Times;
  readonly #onError: OnError;
  readonly #keeps: ConcurrencyLimiter;

  constructor(context: Context<unknown>, fetchers: FetchLeases, time: ServerClock, times: Times, onError: OnError) {
    this.#keeps = context.limiters.background();
    this.keptMs = times.freshMs + Math.max(times.staleMs, times.staleIfErrorMs, RETRY_MS);
    this.#context = context;
    this.#records = withTimeouts(context.env, context.backend.records, ENGINE_MS);
    this.#leases = withTimeouts(context.env, context.backend.leases, ENGINE_MS);
    this.#fetchers = fetchers;
    this.#time = time;
    this.#times = times;
    this.#onError = onError;
  }

  /** Also what is being fetched. */
  async remove(name: string): Promise<void> {
    let stored = await this.#records.get(name);
    for (let tries = 1; !(await this.#remove(name, stored)); tries++) {
      const before = stored && decode(stored).attempt;
      if (tries >= TRIES_AT_ONCE) await sleepUnlessAborted(this.#context.env, AGAIN_MS, undefined);
      stored = await this.#records.get(name);
      const kept = stored && decode(stored);
      // Another instance has forgotten it since this call.
      if (kept?.isForgotten === true && kept.failure === undefined && kept.attempt !== before) return;
    }
  }

  /** False when it has changed meanwhile. */
  async #remove(name: string, stored: StoredRecord | undefined): Promise<boolean> {
    const [records, leases] = [this.#records, this.#leases];
    const { loadMs } = this.#times;
    const { closing } = this.#context.shutdown;
    const attempt = randomId(this.#context.env);
    if (stored !== undefined) await leases.release(name, decode(stored).attempt);
    try {
      const isFetched = (await this.#fetchers.acquire(name, attempt, closing, this.#fetchers.briefMs)).kind === 'busy';
      const mark: Kept<null> = { value: null, at: 0, attempt, isForgotten: true };
      if (isFetched) await extendExpiry(records, name, stored?.revision ?? 0n, this.keptMs);
      const answer = await records.put(name, isFetched ? encode(mark) : undefined, stored?.revision ?? 0n);
      // Should who fetches die, nobody else would remove it. It may be the next value by now.
      if (isFetched && answer.stored) await records.expire?.(name, Math.max(2 * loadMs, this.keptMs));
      return answer.stored;
    } finally {
      await leases.release(name, attempt).catch((error: unknown) => {
        void this.#fetchers.leave({ name, attempt }, closing);
        throw error;
      });
    }
  }

  /** To those who wait for what could not be fetched. */
  async tellFailure(filler: Filler, kept: Kept<unknown>, ifRevision: bigint): Promise<void> {
    const { name } = filler;
    await extendExpiry(this.#records, name, ifRevision, this.keptMs);
    // It has changed if the key was forgotten meanwhile: then that is what others have to know.
    const { revision } = await this.#records.put(name, encode(kept), ifRevision, filler);
    // Or its time was up during the load.
    if (revision === 0n) await this.#records.put(name, encode({ ...kept, value: null, isForgotten: true }), 0n, filler);
    const { freshMs, staleMs, loadMs } = this.#times;
    const standsForMs = kept.isFailing === true ? Math.ceil(kept.at + freshMs + staleMs - this.#time.now()) : 0;
    // While nobody else can fetch: else it might meet the next value.
    await this.#records.expire?.(name, Math.max(2 * loadMs, standsForMs));
    await this.#fetchers.end(filler, RETRY_MS);
  }

  /** Gives the revision, or 0n when the engine does not take it: then the others fetch for themselves. Undefined: the key was forgotten meanwhile. */
  async keep(key: string, filler: Filler, kept: Kept<unknown>, ifRevision: bigint): Promise<bigint | undefined> {
    const { env, shutdown } = this.#context;
    const freshUntil = env.clock.monotonic() + this.#times.freshMs - Math.max(0, this.#time.now() - kept.at);
    const bytes = encode(kept);
    const keep = async (): Promise<bigint | undefined> => {
      const revision = await this.#store(filler, bytes, kept.isFailing === true, ifRevision);
      if (revision === undefined) return undefined;
      // A lease that outlasts its value would keep all waiting.
      await this.#fetchers.end(filler, kept.isFailing === true ? RETRY_MS : freshUntil - env.clock.monotonic());
      // It is fresh for all, also where it gets no end.
      await this.#records.expire?.(filler.name, this.keptMs).catch((error) => this.#onError(key, error));
      return revision;
    };
    try {
      return await shutdown.track(this.#keeps.run(keep));
    } catch (error) {
      this.#onError(key, error);
      void this.#fetchers.leave(filler, shutdown.closing);
      return 0n;
    }
  }

  async #store(filler: Filler, bytes: Uint8Array, isFailing: boolean, ifRevision: bigint): Promise<bigint | undefined> {
    const [records, leases] = [this.#records, this.#leases];
    const { name, attempt } = filler;
    await extendExpiry(records, name, ifRevision, this.keptMs);
    let answer = await records.put(name, bytes, ifRevision, filler);
    while (!answer.stored) {
      const stored = await records.get(name);
      // An old value is not put back where there is none any more.
      if (stored === undefined ? isFailing : decode(stored).isForgotten === true) {
        if (stored !== undefined) await records.put(name, undefined, stored.revision, filler);
        await leases.release(name, attempt);
        return undefined;
      }
      // Its time was up, or it was written late, by who had the lease before.
      answer = await records.put(name, bytes, stored?.revision ?? 0n, filler);
    }
    return answer.revision;
  }
}
