/**
 * A cache that one instance fills for all. In each process a `StaleWhileRevalidate` answers, as everywhere; what it fetches is what the others have. Whether that is due is
 * said by a lease that nobody renews: it lasts as long as the value is fresh, by the engine's clock, and whoever gets it next fetches.
 */

import { StaleWhileRevalidate } from '@quorate/patterns/resilience';
import type { AcquireResult, LeaseStore, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { settle } from '../../runtime/async/settled.ts';
import { sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { ServerClock } from '../../runtime/server-clock.ts';
import {
  boundOption,
  checkAbove,
  checkFrom,
  checkFunction,
  checkKnown,
  checkName,
  type Names,
} from '../../runtime/validation/arguments.ts';
import { checkResult, warnOfResponse } from '../../runtime/validation/json.ts';
import { whileAwaited } from '../lock/scopes.ts';
import { ENGINE_MS, FetchLeases, type Filler } from './fetch-leases.ts';
import { Forgotten } from './forgotten.ts';
import { decode, errorOf, failureOf, leftOf } from './kept.ts';
import { copyOfKey, textOfKey } from './key.ts';
import { joinNamesakes, type Namesakes } from './namesakes.ts';
import type { CacheGetOptions, CacheLoader, CacheOptions } from './options.ts';
import { Silence } from './silence.ts';
import { Source } from './source.ts';
import { tellingErrors } from './unseen-errors.ts';
import { type Waiter, Waiting } from './waiting.ts';
import { RETRY_MS, type Times, Writer } from './writer.ts';

/** `gone`: the revision of this process's copy, when the engine has no value any more. */
type Found<V> = Waiter<Known<V>> & { gone?: bigint | undefined };

const GET: Names<CacheGetOptions> = { signal: true };

/** In place of a revision: the key was forgotten while this value was fetched. */
const OVERTAKEN = -1n;

interface Known<V> {
  readonly value: V;
  readonly ageMs: number;
  /** Of what this process has fetched itself. */
  readonly fetchedAt?: number;
  /** The error of the load for which it stands in. */
  readonly insteadOf?: unknown;
  /** 0n: the engine has no such record. */
  readonly revision: bigint;
}

interface Look {
  readonly taken: AcquireResult;
  readonly stored: StoredRecord | undefined;
  /** For the lease of another: what is left of it may count from then. */
  readonly askedAt?: number;
}

/** A slow answer must not make a value last longer. */
function asOf(now: number, { taken, askedAt }: Look): AcquireResult {
  if (taken.kind === 'taken' || askedAt === undefined) return taken;
  return { ...taken, retryAfterMs: Math.max(0, taken.retryAfterMs - (now - askedAt)) };
}

const LOOK_MIN_MS = 20;
const LOOK_MAX_MS = 250;
/** No look takes so long: the process has stood still. */
const STILL_MS = 4 * ENGINE_MS;
/** Stands for the lease, where the age says that nobody is to fetch. */
const NOT_YET: AcquireResult = { kind: 'busy', retryAfterMs: RETRY_MS };
/** When a fetch fails with an `AbortError`, `StaleWhileRevalidate` lets those who still wait begin anew. */
const GIVEN_UP = Object.assign(new Error('the caller that started this load has aborted'), { name: 'AbortError' });
/** Around an error that all who wait are to get: a `load` with a time limit of its own fails with an `AbortError` too. */
class ForAll extends Error {}
const unwrapped = (error: unknown): unknown => (error instanceof ForAll ? error.cause : error);

/** A read-through cache shared by all instances. Create it with `shared.cache()`. */
export class Cache<V> {
  /** The name of the cache. */
  readonly name: string;
  readonly #context: Context<unknown>;
  readonly #records: RecordStore;
  readonly #leases: LeaseStore;
  readonly #fetchers: FetchLeases;
  readonly #source: Source<V>;
  readonly #options: Times;
  readonly #onError: (key: string, error: unknown) => void;
  readonly #namesakes: Namesakes;
  /** To be used by `#own`. */
  readonly #copies: StaleWhileRevalidate<Known<V>>;
  readonly #forgotten: Forgotten;
  readonly #time: ServerClock;
  readonly #looks: ConcurrencyLimiter;
  readonly #waiting = new Waiting<Known<V>>();
  readonly #writer: Writer;

  /** @internal */
  constructor(context: Context<never>, name: string, load: CacheLoader<V>, options: CacheOptions) {
    this.name = checkName(name);
    if (name.includes('/')) throw invalid(`name must not contain "/": ${name}`);
    checkFunction('load', load);
    const { freshMs, staleMs = 0, staleIfErrorMs = 0, loadMs = 10_000, entriesMax = 1000 } = options ?? {};
    checkAbove('freshMs', freshMs, 0);
    checkAbove('loadMs', loadMs, 0);
    checkFrom('staleMs', staleMs, 0);
    checkFrom('staleIfErrorMs', staleIfErrorMs, 0);
    if (!Number.isInteger(entriesMax) || entriesMax < 1)
      throw invalid(`entriesMax must be an integer >= 1, not ${shown(entriesMax)}`);
    this.#context = context as unknown as Context<unknown>;
    this.#records = withTimeouts(context.env, context.backend.records, ENGINE_MS);
    this.#leases = withTimeouts(context.env, context.backend.leases, ENGINE_MS);
    this.#fetchers = new FetchLeases(context, loadMs, Math.min(freshMs, RETRY_MS));
    this.#forgotten = new Forgotten(this.#records, staleMs + staleIfErrorMs > 0);
    this.#time = context.serverClock;
    this.#looks = context.limiters.background();
    this.#source = new Source(this.#context, name, load, loadMs);
    this.#options = { freshMs, staleMs, staleIfErrorMs, loadMs };
    this.#onError = tellingErrors(name, boundOption(options, 'onError'), context.shutdown.closing);
    this.#writer = new Writer(this.#context, this.#fetchers, this.#time, this.#options, this.#onError);
    const { env } = context;
    this.#copies = new StaleWhileRevalidate(env, {
      freshMs,
      staleMs,
      staleIfErrorMs,
      entriesMax,
      // Each part of one has its own limit. A second beside it would only add to what a slow engine has to do.
      refreshMaxMs: Number.MAX_SAFE_INTEGER,
      ageMs: ({ ageMs, fetchedAt = Number.POSITIVE_INFINITY }) => Math.max(ageMs, env.clock.monotonic() - fetchedAt),
      onError: (key, error) => error !== GIVEN_UP && this.#onError(key, unwrapped(error)),
    });
    this.#namesakes = joinNamesakes(context.shutdown, name, this.#copies);
  }

  /** This one's copies, without what any namesake has forgotten. */
  get #own(): StaleWhileRevalidate<Known<V>> {
    this.#namesakes.tell(this.#copies);
    return this.#copies;
  }

  /**
   * Returns the value of `key`, loading it if necessary. Rejects with the loader's error if no stale value may be used.
   * While the backend is unreachable, each process loads values for itself.
   */
  async get(key: string, options: CacheGetOptions = {}): Promise<V> {
    checkKnown('cache.get', options, GET);
    const { signal } = options;
    const [text, given] = [textOfKey(this.name, key), copyOfKey(key)];
    signal?.throwIfAborted();
    let isWaiting = true;
    const { closing } = this.#context.shutdown;
    const isLate = closing.aborted;
    // Who gives up leaves the fetch under way for the next, and begins none in place of one that `close` has aborted.
    const fetch = (): Promise<Known<V>> =>
      signal?.aborted === true && closing.aborted
        ? Promise.reject(GIVEN_UP)
        : this.#fetchForAll(given, () => isWaiting);
    const ask = () => this.#join(text, fetch);
    // It may join a fetch that `close` has aborted.
    const askLate = () => ask().catch((error) => (error instanceof ForAll ? Promise.reject(error) : ask()));
    try {
      return (await whileAwaited(() => orAborted(isLate ? askLate() : ask(), signal ?? undefined))).value;
    } catch (error) {
      throw unwrapped(error);
    } finally {
      isWaiting = false;
    }
  }

  /** After the process has stood still, the fetch that is under way may be one whose time was up, or whose value too old, before this caller came. */
  async #join(text: string, fetch: () => Promise<Known<V>>): Promise<Known<V>> {
    const { freshMs, staleMs, loadMs } = this.#options;
    const cameAt = this.#context.env.clock.monotonic();
    try {
      const { value, freshness } = await this.#own.get(text, fetch);
      const wasTooOld = cameAt - (value.fetchedAt ?? cameAt) > freshMs + staleMs + Math.max(loadMs, ENGINE_MS);
      if (freshness !== 'fresh' || !(wasTooOld || this.#source.wasOver(value.insteadOf, cameAt))) return value;
    } catch (error) {
      if (!this.#source.wasOver(unwrapped(error), cameAt)) throw error;
    }
    return (await this.#own.get(text, fetch)).value;
  }

  /**
   * Invalidates `key`, so that the next `get` loads it again. Other processes keep their local copy until they next
   * check the backend.
   */
  async invalidate(key: string): Promise<void> {
    const text = textOfKey(this.name, key);
    const { shutdown } = this.#context;
    const record = this.#record(text);
    this.#namesakes.forget(text);
    this.#namesakes.tell(this.#copies);
    const remove = async (): Promise<void> => {
      await this.#writer.remove(record);
      await this.#forgotten.note(record, this.#writer.keptMs).catch((error) => this.#onError(key, error));
    };
    const inTurn = () =>
      this.#context.limiters.calls('cache').run(remove, { what: `invalidating ${record}`, shedAfterMs: ENGINE_MS });
    await shutdown.track(this.#namesakes.removals.join(record, inTurn));
  }

  /** @deprecated Use {@link Cache.invalidate}. */
  forget(key: string): Promise<void> {
    return this.invalidate(key);
  }

  #record(key: string): string {
    return `cache/${this.name}/${key}`;
  }

  /** All who wait get its error; but after an `AbortError` at `close` they fetch anew. `isWaiting`: who began it. */
  #fetchForAll(key: string, isWaiting: () => boolean): Promise<Known<V>> {
    const { closing } = this.#context.shutdown;
    const wasClosed = closing.aborted;
    const text = textOfKey(this.name, key);
    const found: Found<V> = {};
    const fetch = () => this.#fetch(key, () => closing.aborted === wasClosed || isWaiting(), found);
    return this.#waiting.during(text, found, fetch).catch(async (cause: unknown) => {
      const isForgotten = found.gone && (await this.#forgotten.has(this.#record(text)));
      if (isForgotten && found.gone === this.#own.peek(text)?.revision) this.#own.forget(text);
      throw closing.aborted === wasClosed ? new ForAll(key, { cause }) : cause;
    });
  }

  /** What the others have, or what this one fetches for them. */
  async #fetch(key: string, isWanted: () => boolean, found: Found<V>): Promise<Known<V>> {
    const { env } = this.#context;
    const leases = this.#leases;
    const { loadMs, staleMs, staleIfErrorMs, freshMs } = this.#options;
    const text = textOfKey(this.name, key);
    const name = this.#record(text);
    // Until then the engine has the old value.
    const removal = this.#namesakes.removals.last(name);
    if (removal !== undefined && (await settle(withTimeout(env, ENGINE_MS, name, () => removal))).status === 'rejected')
      return this.#fetchAlone(key, 0n, 0);
    const attempt = randomId(env);
    const own = this.#own.peek(text);
    const known = own?.revision;
    const startedAt = env.clock.monotonic();
    /** Behind other keys of this process. */
    const waited = { ms: 0 };
    /** Who had failed before this one asked. */
    let failedBefore: string | undefined;
    /** Whose lease this one has ended. */
    let ended: string | undefined;
    let firstRevision: bigint | undefined;
    let lastedMs = 0;
    for (let lookMs = LOOK_MIN_MS; ; lookMs = Math.min(2 * lookMs, LOOK_MAX_MS)) {
      if (found.load !== undefined) return found.load;
      // A cache must not be what a program fails for.
      const look = await this.#inTurn(name, attempt, known, waited).catch((error) => this.#onError(key, error));
      if (look === undefined && !isWanted()) throw GIVEN_UP;
      if (look === undefined) return this.#fetchAlone(key, 0n, 0);
      const [taken, stored] = [asOf(env.clock.monotonic(), look), look.stored];
      const present = stored && decode<V>(stored);
      const kept = present?.isForgotten === true ? undefined : present;
      found.gone = kept === undefined ? known : undefined;
      const hasNoAge = kept === undefined || (kept.attempt === ended && kept.at > this.#time.now());
      const ageMs = hasNoAge ? Number.POSITIVE_INFINITY : Math.max(0, this.#time.now() - kept.at);
      // What this process could not store may be newer.
      const ownAgeMs = env.clock.monotonic() - (own?.fetchedAt ?? Number.NEGATIVE_INFINITY);
      const isOutdated = known === 0n && ageMs > ownAgeMs;
      const isFailing = kept?.isFailing === true && !(isOutdated && this.#time.now() - (kept.failedAt ?? 0) > ownAgeMs);
      const isNew = kept !== undefined && stored!.revision !== known && !isOutdated;
      const needsNoWait = isNew && ageMs <= freshMs + staleMs;
      const mayStand = needsNoWait || (isFailing && ageMs < freshMs + staleIfErrorMs);
      const old = kept && { value: kept.value, ageMs, revision: stored!.revision };
      // What this one has waited for may grow old sooner than it looks again.
      const isAwaited = isNew && kept.isFailing !== true && stored!.revision !== (firstRevision ?? stored!.revision);
      if (isAwaited && !needsNoWait && ageMs <= freshMs + staleMs + ENGINE_MS) {
        if (taken.kind === 'taken') void this.#fetchers.leave({ name, attempt }, this.#context.shutdown.closing);
        return old!;
      }
      if (taken.kind === 'taken') {
        const filling = this.#fill(key, { name, token: taken.token, attempt }, stored?.revision ?? 0n, old);
        // An old value, which may stand in, may have been forgotten since it was read.
        if (old === undefined) this.#waiting.share(text, filling);
        if (!needsNoWait) return filling;
        filling.then(
          (filled) => this.#own.replace(text, filled, ({ revision }) => revision === old!.revision),
          (error: unknown) => this.#onError(key, error),
        );
        return old!;
      }
      const lastedBeforeMs = lastedMs;
      lastedMs = env.clock.monotonic() - startedAt - waited.ms;
      // Others may have joined it since, who have waited for nobody, and whom no failure of meanwhile concerns.
      if (lastedMs - lastedBeforeMs > STILL_MS) return this.#fetch(key, isWanted, found);
      // `freshMs` has been lowered since: then the age decides.
      const lastsTooLong = (kept?.freshMs ?? 0) > freshMs;
      const goesByAge = lastsTooLong || this.#fetchers.goesByAge;
      const freshForMs = kept === undefined || goesByAge ? 0 : leftOf(kept, taken);
      // The lease of an old value must keep nobody from fetching. Who was to give it back may have failed to.
      const isOld = goesByAge && taken !== NOT_YET && kept !== undefined && ageMs > freshMs && kept.isFailing !== true;
      // Nor one that is longer than any that is given: the engine's clock has been set back.
      const isOutlived = isOld || freshForMs > freshMs + this.#fetchers.ttlMs + RETRY_MS;
      if (isOutlived && ended !== kept!.attempt) {
        ended = kept!.attempt;
        await leases.release(name, ended).catch((error: unknown) => this.#onError(key, error));
        continue;
      }
      // One that is longer than `freshMs` is still that of the fetch.
      const tellsAge = freshForMs > 0 && look.taken.kind === 'busy' && look.taken.retryAfterMs <= freshMs;
      // Nobody needs so long to fetch it: where the engine does not say whose lease it is, that does.
      if (old !== undefined && (freshForMs > loadMs || (isNew && ageMs <= freshMs)))
        return tellsAge ? { ...old, ageMs: freshMs - freshForMs } : old;
      // A copy ends too soon when it was read before the lease had got its full time.
      if (mayStand || (freshForMs > 0 && ageMs <= freshMs)) return old!;
      if (present?.failure !== undefined) {
        failedBefore ??= lookMs === LOOK_MIN_MS ? present.attempt : '';
        if (present.attempt !== failedBefore) throw errorOf(present.failure);
      }
      firstRevision ??= stored?.revision ?? 0n;
      // It is forgotten, or grows old, faster than it can be fetched and seen: each would wait for all before him.
      const isMissed = present?.isForgotten === true || (stored !== undefined && stored.revision !== firstRevision);
      if (isMissed && present?.failure === undefined && env.clock.monotonic() - startedAt > loadMs)
        return this.#fetchAlone(key, OVERTAKEN, freshMs, old);
      // Its record was deleted, and its lease is longer than that of who fetches.
      const isDeleted = stored === undefined && !goesByAge && taken.retryAfterMs > this.#fetchers.ttlMs + RETRY_MS;
      if (isDeleted && env.clock.monotonic() - startedAt > loadMs)
        return this.#fetchAlone(key, 0n, freshMs - taken.retryAfterMs);
      const waitMaxMs = this.#fetchers.takeoverMs + RETRY_MS;
      if (lastedMs > waitMaxMs) {
        const message = `${name}: no instance loaded the value within ${waitMaxMs} ms`;
        // The engine may be at fault, as a PostgreSQL whose commits wait for a standby.
        this.#onError(key, new EngineError('timed-out', message, { outcome: 'not-applied' }));
        return ageMs < freshMs + staleIfErrorMs ? old! : this.#fetchAlone(key, 0n, 0);
      }
      await sleepUnlessAborted(
        env,
        Math.min(lookMs, Math.max(Math.min(taken.retryAfterMs, (freshMs + staleMs) / 2), LOOK_MIN_MS)),
        undefined,
      );
    }
  }

  /** Without the lease. The value counts as `ageMinMs` old at least. */
  async #fetchAlone(key: string, revision: bigint, ageMinMs: number, old?: Known<V>): Promise<Known<V>> {
    const { freshMs, staleIfErrorMs } = this.#options;
    const since = this.#time.now();
    try {
      const fetched = await this.#source.ask(key);
      return { ...fetched, ageMs: Math.max(fetched.ageMs, ageMinMs), revision };
    } catch (error) {
      const ageMs = (old?.ageMs ?? 0) + this.#time.now() - since;
      if (old === undefined || ageMs >= freshMs + staleIfErrorMs) throw error;
      this.#onError(key, error);
      return { ...old, ageMs, insteadOf: error };
    }
  }

  /** A look, once those before it have had theirs. Who has `waited` for as long as `load` may take is better off with that. Undefined after `close`. */
  #inTurn(name: string, attempt: string, known: bigint | undefined, waited: { ms: number }): Promise<Look | undefined> {
    const { env, backend, shutdown } = this.#context;
    const since = env.clock.monotonic();
    const look = async (): Promise<Look | undefined> => {
      const looking = this.#look(name, attempt, known);
      const leave = async (): Promise<void> => {
        if ((await looking).taken.kind === 'taken') await this.#fetchers.leave({ name, attempt }, shutdown.closing);
      };
      try {
        const [found] = await Promise.all([looking, this.#time.refresh()]);
        if (!shutdown.closing.aborted) return found;
        await leave();
        return undefined;
      } catch (error) {
        leave().catch(() => {});
        throw error;
      }
    };
    return this.#looks.run(async () => {
      if (shutdown.closing.aborted) return undefined;
      waited.ms += env.clock.monotonic() - since;
      if (waited.ms > Math.max(this.#options.loadMs, ENGINE_MS))
        throw new EngineError(
          'unavailable',
          `${name}: too many keys are requested concurrently for the backend to respond in time`,
        );
      return Silence.of(backend.leases).ask(name, async () =>
        shutdown.closing.aborted ? undefined : shutdown.track(look()),
      );
    });
  }

  /** Whether this one is to fetch, and what is there. `known`: the revision that is fresh here no more. */
  async #look(name: string, attempt: string, known: bigint | undefined): Promise<Look> {
    const isTooEarly = (stored: StoredRecord | undefined): boolean => {
      if (stored === undefined || !this.#fetchers.goesByAge) return false;
      const { at, failedAt, isFailing, isForgotten } = decode<V>(stored);
      const now = this.#time.now();
      if (failedAt !== undefined) return Math.abs(now - failedAt) < RETRY_MS;
      return !isFailing && !isForgotten && stored.revision !== known && now - at <= this.#options.freshMs;
    };
    const before = this.#fetchers.goesByAge ? await this.#records.get(name) : undefined;
    if (isTooEarly(before)) return { taken: NOT_YET, stored: before };
    const askedAt = this.#context.env.clock.monotonic();
    const taken = await this.#fetchers.acquire(name, attempt, this.#context.shutdown.closing);
    try {
      const stored = await this.#records.get(name);
      if (taken.kind === 'busy') return { taken, stored, askedAt };
      if (!isTooEarly(stored)) return { taken, stored };
      await this.#leases.release(name, attempt);
      return { taken: NOT_YET, stored };
    } catch (error) {
      if (taken.kind === 'taken') void this.#fetchers.leave({ name, attempt }, this.#context.shutdown.closing);
      throw error;
    }
  }

  /** Fetches, and lets the others know. */
  async #fill(key: string, filler: Filler, revision: bigint, old: Known<V> | undefined): Promise<Known<V>> {
    const { freshMs, staleIfErrorMs } = this.#options;
    const by = { attempt: filler.attempt, token: String(filler.token) };
    const now = this.#time.now();
    const { env, shutdown } = this.#context;
    let isClosed = false;
    // Another instance fetches it then, rather than wait for this one or be told of its end.
    const giveUp = (): void => {
      if (isClosed) return;
      isClosed = true;
      void shutdown.track(this.#leases.release(filler.name, filler.attempt).finally(() => outOfTheWay()));
    };
    const outOfTheWay = shutdown.whileQueued(giveUp);
    if (shutdown.closing.aborted) giveUp();
    try {
      const { value, fetchedAt, ageMs: lateMs } = await this.#fetchers.during(filler, this.#source.ask(key, giveUp));
      if (isClosed) return { value, ageMs: 0, revision: 0n };
      warnOfResponse(this.#namesakes, value);
      // That there is nothing is an answer, too.
      if (value !== undefined) checkResult(this.#namesakes, `the value loaded for ${key}`, value);
      const kept = { value, at: this.#time.now() - lateMs, freshMs, ...by };
      const answer = await this.#writer.keep(key, filler, kept, revision);
      const ageMs = Math.max(answer === undefined ? freshMs : 0, env.clock.monotonic() - fetchedAt);
      return { value, ageMs, fetchedAt, revision: answer ?? OVERTAKEN };
    } catch (error) {
      if (isClosed) throw error;
      const failedAt = this.#time.now();
      // It has grown older while the source was asked.
      const ageMs = (old?.ageMs ?? 0) + failedAt - now;
      if (old === undefined || ageMs >= freshMs + staleIfErrorMs) {
        const failure = failureOf(error);
        const kept =
          old === undefined
            ? { value: null, at: 0, isForgotten: true }
            : { value: old.value, at: now - old.ageMs, isFailing: true };
        await this.#writer
          .tellFailure(filler, { ...kept, ...by, failure, failedAt }, revision)
          .catch(() => void this.#fetchers.leave(filler, shutdown.closing));
        throw error;
      }
      this.#onError(key, error);
      const kept = { value: old.value, at: now - old.ageMs, ...by, isFailing: true, failedAt };
      const answer = await this.#writer.keep(key, filler, kept, revision);
      return {
        ...old,
        ageMs: ageMs + Math.max(0, this.#time.now() - failedAt),
        insteadOf: error,
        revision: answer ?? OVERTAKEN,
      };
    } finally {
      if (!isClosed) outOfTheWay();
    }
  }
}
