/** Sessions as web servers ask for them: with callbacks, and with a cookie that says when they end. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deleteMany, getMany } from '@quorate/patterns/channels';
import type { Json } from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import { type ExpiringValues, warnUnlessExpiring } from './expiring-values.ts';

export interface SessionOptions {
  /** For sessions whose cookie has no end, because it lasts as long as the browser. Default: a day after they were last used. */
  readonly ttlMs?: number | undefined;
}

export interface WithCookie {
  readonly cookie?:
    | {
        readonly expires?: Date | string | number | boolean | null | undefined;
        readonly originalMaxAge?: number | null | undefined;
      }
    | undefined;
  /** Of Fastify's sessions, which are saved after each request, and never touched. */
  isModified?(): boolean;
}

const DAY_MS = 86_400_000;
/** No request lasts longer. */
const REQUEST_MS = 3_600_000;
/** Of a `maxAge`, which loses a millisecond now and then when it is renewed. */
const NEARLY = 0.99;

/**
 * Where it stands that a session was destroyed, for as long as another copy of it might live. A request that was under way meanwhile, here or in another process, may
 * save the session once more, and must not bring back who has logged out. Ids are never used again.
 */
const endOf = (id: string): string => `destroyed:${id}`;

/** The cookie of a session that was only read: it has another end, and must not take the place of what another request has written meanwhile. Nor does it count when that one has given the session another `maxAge`: `of` says with which data it was read. */
const cookieOf = (id: string): string => `cookie:${id}`;

const isSession = (key: string): boolean => !key.startsWith(endOf('')) && !key.startsWith(cookieOf(''));

type Written = { readonly cookie?: Readonly<Record<string, Json>> };

/** No session: `express-openid-connect` notes so that a user was logged out, under an id that it destroys at each login. */
const isNotice = ({ cookie, ...data }: Written): boolean =>
  typeof cookie?.['expires'] === 'number' && Object.keys(data).length === 0;

/** Sessions have methods, and dates. */
const asWritten = (session: WithCookie): Written => JSON.parse(JSON.stringify(session));

/** Of all but its cookie. */
function digestOf({ cookie: _, ...data }: { readonly cookie?: unknown }): number {
  return hashKey(JSON.stringify(Object.entries(data).sort(([a], [b]) => (a < b ? -1 : 1))));
}

type Note = Readonly<Record<string, Json>>;

const noteOf = (value: Written): Note => ({ ...value.cookie, of: digestOf(value) });

/** Since that cookie was read, another request has given the session other data, and another `maxAge`. */
const isOutdated = ({ of, originalMaxAge }: Note, kept: Written): boolean =>
  of !== undefined && of !== digestOf(kept) && originalMaxAge !== kept.cookie?.['originalMaxAge'];

/** A Redis without memory still deletes keys, and puts off their ends. */
const isFull = (error: unknown): boolean => /\bOOM command not allowed/.test(String(error));

function unlessFull(error: unknown): void {
  if (!isFull(error)) throw error;
}

/** No refusal: an application whose cookies all have an end runs without it. */
function usable(ttlMs: number): number {
  if (ttlMs > 0) return Math.min(ttlMs, 365_000 * DAY_MS);
  process.emitWarning(`ttlMs of a SessionStore must be above 0, not ${ttlMs}: a day is taken`, {
    code: 'QUORATE_SESSION_TTL',
  });
  return DAY_MS;
}

export class Sessions {
  readonly #values: ExpiringValues;
  readonly #ttlMs: number;
  /** By id: what the last write waits for before it begins. */
  readonly #preparing = new Map<string, Promise<unknown>>();
  /** The digest with which each was saved last: to `isModified`, what has changed during a save is saved too. */
  readonly #saved = new WeakMap<WithCookie, number>();

  constructor(values: ExpiringValues, { ttlMs = DAY_MS }: SessionOptions = {}) {
    warnUnlessExpiring(values);
    this.#values = values;
    this.#ttlMs = usable(ttlMs);
  }

  get<T>(id: string, callback: (error: unknown, session?: T) => void): void {
    tell(this.read(id) as Promise<T | undefined>, callback);
  }

  set(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    const ttlMs = this.#leftOf(session);
    const write = async (): Promise<unknown> => {
      if (ttlMs <= 0) return this.#expire(id);
      const value = asWritten(session);
      const digest = digestOf(value);
      const isUnchanged = typeof session.isModified === 'function' && session.isModified() === false;
      const isSame = isUnchanged && (this.#saved.get(session) ?? digest) === digest;
      if (!(isSame && (await this.#putOff(id, value, ttlMs)))) await this.#put(id, value, ttlMs);
      return this.#saved.set(session, digest);
    };
    tell(write(), (error) => callback?.(error));
  }

  touch(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    const ttlMs = this.#leftOf(session);
    const write = async (): Promise<unknown> => {
      const value = asWritten(session);
      const maxAge = session.cookie?.originalMaxAge ?? 0;
      const isLate = maxAge > 0 && ttlMs < maxAge * NEARLY;
      if (isLate && (await this.#isOvertaken(id, session))) return undefined;
      return ttlMs > 0 ? this.#putOff(id, value, ttlMs) : this.#expire(id);
    };
    tell(write(), (error) => callback?.(error));
  }

  destroy(id: string, callback?: (error?: unknown) => void): void {
    tell(this.end(id), (error) => callback?.(error));
  }

  /** Each with its `id`. Reads the whole store. */
  all<T>(callback: (error: unknown, sessions?: (T & { readonly id: string })[]) => void): void {
    tell(this.#all() as Promise<(T & { readonly id: string })[]>, callback);
  }

  /** Reads the whole store. */
  length(callback: (error: unknown, length?: number) => void): void {
    tell(
      this.#all().then(({ length }) => length),
      callback,
    );
  }

  /** Destroys each. */
  clear(callback?: (error?: unknown) => void): void {
    tell(
      this.ids().then((ids) => deleteMany(ids, (id) => this.end(id), nextTurn)),
      (error) => callback?.(error),
    );
  }

  /** For how long a copy of it may live. */
  protected longestOf({ cookie }: WithCookie): number {
    return Math.max(this.#ttlMs, this.#leftOf({ cookie }), cookie?.originalMaxAge ?? 0) + REQUEST_MS;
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
    if (isNotice(kept as Written)) return void (await this.#values.delete(id));
    const ttlMs = this.longestOf(kept as WithCookie);
    try {
      await this.#values.set(endOf(id), true, { ttlMs });
    } catch (error) {
      if (!isFull(error)) throw error;
      // This may make room. If not, the caller hears that a request under way could still bring it back.
      await this.#values.delete(id);
      await this.#values.delete(cookieOf(id));
      return this.#values.set(endOf(id), true, { ttlMs });
    }
    // It is over already, and what is left of it ends by itself.
    await this.#values.delete(id).catch(() => {});
  }

  /** Gives what `read` gives, after those before it: reads may end in any order, and the store keeps that in which writes begin. */
  protected inOrder<T>(id: string, read: Promise<T>): Promise<T> {
    const ready = Promise.allSettled([this.#preparing.get(id), read]).then(() => read);
    const forget = (): unknown => this.#preparing.get(id) === ready && this.#preparing.delete(id);
    this.#preparing.set(id, ready);
    ready.then(forget, forget);
    return ready;
  }

  async #put(id: string, value: Written, ttlMs: number): Promise<void> {
    if ((await this.inOrder(id, this.#values.get(endOf(id)))) && !isNotice(value)) return;
    await Promise.all([this.#values.set(id, value, { ttlMs }), this.#noteCookie(id, value, ttlMs)]);
  }

  /** Express renews a cookie when the head of an answer leaves, and tells its store at the end, which for a stream is much later: other requests have renewed it since. */
  async #isOvertaken(id: string, late: WithCookie): Promise<boolean> {
    const noted = { cookie: await this.#values.get(cookieOf(id)) } as WithCookie;
    const isShortened =
      late.cookie!.originalMaxAge! < (noted.cookie?.originalMaxAge ?? Number.POSITIVE_INFINITY) * NEARLY;
    return !isShortened && this.#leftOf(noted) > this.#leftOf(late);
  }

  async #expire(id: string): Promise<boolean> {
    await this.inOrder(id, Promise.resolve());
    return this.#values.delete(id);
  }

  /** With its cookie: whoever saves it next goes by the end that this says. False when there is no such session. */
  async #putOff(id: string, value: Written, ttlMs: number): Promise<boolean> {
    const note = noteOf(value);
    const newer = async (): Promise<Written | undefined> => {
      const kept = (await this.#values.get(id)) as Written | undefined;
      return kept !== undefined && isOutdated(note, kept) ? kept : undefined;
    };
    if ((await this.inOrder(id, newer())) !== undefined) return true;
    if (!(await this.#values.touch(id, { ttlMs }))) return false;
    const [since] = await Promise.all([newer(), this.#noteCookie(id, value, ttlMs).catch(unlessFull)]);
    // It was saved in between, and gets its own end back.
    if (since !== undefined) await this.#values.touch(id, { ttlMs: Math.max(1, this.#leftOf(since)) });
    return true;
  }

  #noteCookie(id: string, value: Written, ttlMs: number): Promise<void> {
    return this.#values.set(cookieOf(id), noteOf(value), { ttlMs });
  }

  protected async read(id: string): Promise<unknown> {
    const keys = [id, endOf(id), cookieOf(id)];
    const [session, end, noted] = await Promise.all(keys.map((key) => this.#values.get(key)));
    if (session === undefined || isNotice(session as Written)) return session;
    // It was saved while it was destroyed, perhaps for longer than that is known.
    if (end !== undefined) return void this.#values.delete(id).catch(() => {});
    if (!noted) return session;
    const { of: _, ...cookie } = noted as Note;
    return isOutdated(noted as Note, session as Written) ? session : { ...(session as Written), cookie };
  }

  #leftOf({ cookie }: WithCookie): number {
    const expires = cookie?.expires;
    const isDate = expires instanceof Date || typeof expires === 'string' || typeof expires === 'number';
    return isDate ? new Date(expires).getTime() - Date.now() : this.#ttlMs;
  }
}

/** What `callback` throws is its own, and must not come back as a failure of the store. */
export function tell<T>(work: Promise<T | undefined>, callback: (error: unknown, result?: T) => void): void {
  work.then(
    (result) => queueMicrotask(() => callback(null, result)),
    (error) => queueMicrotask(() => callback(error)),
  );
}
