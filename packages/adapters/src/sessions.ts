/** The callback-based session store behind the Express and Fastify adapters. The cookie determines the expiry. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deleteMany, getMany } from '@quorate/patterns/channels';
import type { Json } from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import type { ExpiringValues } from './expiring-values.ts';
import { checkOptions } from './options.ts';

export interface SessionOptions {
  /** Lifetime in milliseconds, since last use, of a session whose cookie has no expiry date. Default: one day. */
  readonly ttlMs?: number | undefined;
}

export interface WithCookie {
  readonly cookie?:
    | {
        readonly expires?: Date | string | number | boolean | null | undefined;
        readonly originalMaxAge?: number | null | undefined;
      }
    | undefined;
  /** Present on Fastify sessions, which are saved after every request and never touched. */
  isModified?(): boolean;
}

const DAY_MS = 86_400_000;
/** Assumed upper bound on the duration of a request. */
const REQUEST_MS = 3_600_000;
/** Tolerance for comparing `maxAge` values, which can lose a millisecond when they are renewed. */
const MAX_AGE_TOLERANCE = 0.99;

/**
 * Key of the tombstone of a destroyed session, kept for as long as a copy of the session could exist. A request still
 * in flight in any process may save the session again, and that must not undo a logout. Session ids are never reused.
 */
const tombstoneKey = (id: string): string => `destroyed:${id}`;

/**
 * Key of a session's renewed cookie. It is stored separately so that a read-only request, which only extends the
 * expiry, does not overwrite data that another request wrote concurrently. Its `of` field is the digest of the data
 * that the request read; see `isOutdated`.
 */
const cookieKey = (id: string): string => `cookie:${id}`;

const isSession = (key: string): boolean => !key.startsWith(tombstoneKey('')) && !key.startsWith(cookieKey(''));

type Written = { readonly cookie?: Readonly<Record<string, Json>> };

/**
 * Detects a logout record of `express-openid-connect`. Such a record is not a session and must not get a tombstone,
 * because the library destroys its id at every login and later reuses it.
 */
const isLogoutRecord = ({ cookie, ...data }: Written): boolean =>
  typeof cookie?.['expires'] === 'number' && Object.keys(data).length === 0;

/** Converts a session, which has methods and dates, to plain JSON. */
const asWritten = (session: WithCookie): Written => JSON.parse(JSON.stringify(session));

/** Hashes a session's data, excluding the cookie. */
function digestOf({ cookie: _, ...data }: { readonly cookie?: unknown }): number {
  return hashKey(JSON.stringify(Object.entries(data).sort(([a], [b]) => (a < b ? -1 : 1))));
}

type StoredCookie = Readonly<Record<string, Json>>;

const storedCookieOf = (value: Written): StoredCookie => ({ ...value.cookie, of: digestOf(value) });

/** True if another request changed both the session's data and its `maxAge` after this cookie was read. */
const isOutdated = ({ of, originalMaxAge }: StoredCookie, kept: Written): boolean =>
  of !== undefined && of !== digestOf(kept) && originalMaxAge !== kept.cookie?.['originalMaxAge'];

/** Detects that Redis is out of memory. In that state it can still delete keys and extend their expiry. */
const isFull = (error: unknown): boolean => /\bOOM command not allowed/.test(String(error));

function unlessFull(error: unknown): void {
  if (!isFull(error)) throw error;
}

/**
 * Validates `ttlMs`. It only warns, because the option is unused if all of the application's cookies have an expiry.
 */
function validTtl(ttlMs: number): number {
  if (ttlMs > 0) return Math.min(ttlMs, 365_000 * DAY_MS);
  throw new RangeError(`SessionStore: ttlMs must be greater than 0, not ${ttlMs}`);
}

export class Sessions {
  readonly #values: ExpiringValues;
  readonly #ttlMs: number;
  /** By session id, the read that the most recent write is waiting for. See `inOrder`. */
  readonly #preparing = new Map<string, Promise<unknown>>();
  /**
   * The digest of each session object when it was last saved. `isModified` alone is not enough, because it treats a
   * change made during a save as already saved.
   */
  readonly #saved = new WeakMap<WithCookie, number>();

  constructor(values: ExpiringValues, options: SessionOptions = {}) {
    checkOptions('SessionStore', options, { ttlMs: true });
    if (typeof values?.touch !== 'function')
      throw new TypeError("SessionStore: sessions would never expire: open the store with { type: 'expiring' }");
    this.#values = values;
    this.#ttlMs = validTtl(options.ttlMs ?? DAY_MS);
  }

  get<T>(id: string, callback: (error: unknown, session?: T) => void): void {
    callbackify(this.read(id) as Promise<T | undefined>, callback);
  }

  set(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    const ttlMs = this.#remainingMs(session);
    const write = async (): Promise<unknown> => {
      if (ttlMs <= 0) return this.#expire(id);
      const value = asWritten(session);
      const digest = digestOf(value);
      const isUnchanged = typeof session.isModified === 'function' && session.isModified() === false;
      const isSame = isUnchanged && (this.#saved.get(session) ?? digest) === digest;
      if (!(isSame && (await this.#extend(id, value, ttlMs)))) await this.#put(id, value, ttlMs);
      return this.#saved.set(session, digest);
    };
    callbackify(write(), (error) => callback?.(error));
  }

  touch(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    const ttlMs = this.#remainingMs(session);
    const write = async (): Promise<unknown> => {
      const value = asWritten(session);
      const maxAge = session.cookie?.originalMaxAge ?? 0;
      const isLate = maxAge > 0 && ttlMs < maxAge * MAX_AGE_TOLERANCE;
      if (isLate && (await this.#isOvertaken(id, session))) return undefined;
      return ttlMs > 0 ? this.#extend(id, value, ttlMs) : this.#expire(id);
    };
    callbackify(write(), (error) => callback?.(error));
  }

  destroy(id: string, callback?: (error?: unknown) => void): void {
    callbackify(this.end(id), (error) => callback?.(error));
  }

  /** Returns all sessions, each with its `id`. This reads the whole store. */
  all<T>(callback: (error: unknown, sessions?: (T & { readonly id: string })[]) => void): void {
    callbackify(this.#all() as Promise<(T & { readonly id: string })[]>, callback);
  }

  /** Counts the sessions. This reads the whole store. */
  length(callback: (error: unknown, length?: number) => void): void {
    callbackify(
      this.#all().then(({ length }) => length),
      callback,
    );
  }

  /** Destroys all sessions. */
  clear(callback?: (error?: unknown) => void): void {
    callbackify(
      this.ids().then((ids) => deleteMany(ids, (id) => this.end(id), nextTurn)),
      (error) => callback?.(error),
    );
  }

  /** Returns the longest time, in milliseconds, for which a copy of the session could still exist. */
  protected longestOf({ cookie }: WithCookie): number {
    return Math.max(this.#ttlMs, this.#remainingMs({ cookie }), cookie?.originalMaxAge ?? 0) + REQUEST_MS;
  }

  protected async ids(): Promise<string[]> {
    return (await this.#values.keys()).filter(isSession);
  }

  async #all(): Promise<object[]> {
    const ids = await this.ids();
    const sessions = await getMany(ids, (id) => this.read(id), nextTurn);
    return sessions.flatMap((session, at) => (session === undefined ? [] : [{ ...session, id: ids[at] }]));
  }

  protected async end(id: string): Promise<void> {
    const kept = (await this.#values.get(id)) ?? {};
    if (isLogoutRecord(kept as Written)) return void (await this.#values.delete(id));
    const ttlMs = this.longestOf(kept as WithCookie);
    try {
      await this.#values.set(tombstoneKey(id), true, { ttlMs });
    } catch (error) {
      if (!isFull(error)) throw error;
      // Deleting may free enough memory for the tombstone. If it does not, the caller gets the error, because an
      // in-flight request could still restore the session.
      await this.#values.delete(id);
      await this.#values.delete(cookieKey(id));
      return this.#values.set(tombstoneKey(id), true, { ttlMs });
    }
    // A failure here is harmless: the tombstone already hides the session, and its data will expire.
    await this.#values.delete(id).catch(() => {});
  }

  /**
   * Resolves with the result of `read`, but only after earlier calls for the same id. Reads can complete in any order,
   * and the writes that follow them must start in call order, which the store then preserves.
   */
  protected inOrder<T>(id: string, read: Promise<T>): Promise<T> {
    const ready = Promise.allSettled([this.#preparing.get(id), read]).then(() => read);
    const forget = (): unknown => this.#preparing.get(id) === ready && this.#preparing.delete(id);
    this.#preparing.set(id, ready);
    ready.then(forget, forget);
    return ready;
  }

  async #put(id: string, value: Written, ttlMs: number): Promise<void> {
    if ((await this.inOrder(id, this.#values.get(tombstoneKey(id)))) && !isLogoutRecord(value)) return;
    await Promise.all([this.#values.set(id, value, { ttlMs }), this.#storeCookie(id, value, ttlMs)]);
  }

  /**
   * True if another request has since renewed the cookie to a later expiry. Express renews the cookie when it sends the
   * headers but tells the store only when the response ends, which for a stream can be much later.
   */
  async #isOvertaken(id: string, late: WithCookie): Promise<boolean> {
    const noted = { cookie: await this.#values.get(cookieKey(id)) } as WithCookie;
    const isShortened =
      late.cookie!.originalMaxAge! < (noted.cookie?.originalMaxAge ?? Number.POSITIVE_INFINITY) * MAX_AGE_TOLERANCE;
    return !isShortened && this.#remainingMs(noted) > this.#remainingMs(late);
  }

  async #expire(id: string): Promise<boolean> {
    await this.inOrder(id, Promise.resolve());
    return this.#values.delete(id);
  }

  /**
   * Extends a session's expiry and stores the renewed cookie, from which the next save takes its expiry. Returns false
   * if the session does not exist.
   */
  async #extend(id: string, value: Written, ttlMs: number): Promise<boolean> {
    const note = storedCookieOf(value);
    const newer = async (): Promise<Written | undefined> => {
      const kept = (await this.#values.get(id)) as Written | undefined;
      return kept !== undefined && isOutdated(note, kept) ? kept : undefined;
    };
    if ((await this.inOrder(id, newer())) !== undefined) return true;
    if (!(await this.#values.touch(id, { ttlMs }))) return false;
    const [since] = await Promise.all([newer(), this.#storeCookie(id, value, ttlMs).catch(unlessFull)]);
    // Another request saved the session in the meantime. Restore the expiry that it set.
    if (since !== undefined) await this.#values.touch(id, { ttlMs: Math.max(1, this.#remainingMs(since)) });
    return true;
  }

  #storeCookie(id: string, value: Written, ttlMs: number): Promise<void> {
    return this.#values.set(cookieKey(id), storedCookieOf(value), { ttlMs });
  }

  protected async read(id: string): Promise<unknown> {
    const keys = [id, tombstoneKey(id), cookieKey(id)];
    const [session, end, noted] = await Promise.all(keys.map((key) => this.#values.get(key)));
    if (session === undefined || isLogoutRecord(session as Written)) return session;
    // The session was saved while being destroyed. Delete it now, because it could outlive the tombstone.
    if (end !== undefined) return void this.#values.delete(id).catch(() => {});
    if (!noted) return session;
    const { of: _, ...cookie } = noted as StoredCookie;
    return isOutdated(noted as StoredCookie, session as Written) ? session : { ...(session as Written), cookie };
  }

  #remainingMs({ cookie }: WithCookie): number {
    const expires = cookie?.expires;
    const isDate = expires instanceof Date || typeof expires === 'string' || typeof expires === 'number';
    return isDate ? new Date(expires).getTime() - Date.now() : this.#ttlMs;
  }
}

/** Passes the result of `work` to `callback`. An exception from the callback is not reported as a store failure. */
export function callbackify<T>(work: Promise<T | undefined>, callback: (error: unknown, result?: T) => void): void {
  work.then(
    (result) => queueMicrotask(() => callback(null, result)),
    (error) => queueMicrotask(() => callback(error)),
  );
}
