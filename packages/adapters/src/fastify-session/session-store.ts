/**
 * A session store for `@fastify/session`.
 *
 * Since version 11.2, `@fastify/session` keeps the id of a regenerated session and distinguishes its generations with
 * `compareAndSet`. Processes that write independently cannot compare and set atomically, so this store keeps each
 * generation as a separate session. A late save of an earlier generation then goes to a destroyed session and has no
 * effect.
 */
import type { ExpiringValues } from '../expiring-values.ts';
import { callbackify, type SessionOptions, Sessions, type WithCookie } from '../sessions.ts';

type Callback = (error?: unknown) => void;

/** Key prefix of every generation except the first, which is stored under the session id. */
const GENERATION = 'generation:';
/** Key prefix, followed by a session id. The value is the key of the current generation. */
const LATEST = 'destroyed:for:';
/** Key prefix, followed by a session id. Marks all generations as destroyed, including one created concurrently. */
const ALL_ENDED = 'destroyed:all:';

const generationOf = (session: object, id: string): string =>
  (session as { __fastifySessionMetadata?: { generation?: string } }).__fastifySessionMetadata?.generation ?? id;

const promisified = (call: (callback: Callback) => void): Promise<void> =>
  new Promise((resolve, reject) => call((error) => (error ? reject(error) : resolve())));

interface Found {
  readonly id: string;
  readonly key: string;
  readonly kept: WithCookie | undefined;
}

/** A `@fastify/session` store that all processes of the application share. */
export class SessionStore extends Sessions {
  readonly #values: ExpiringValues;

  constructor(values: ExpiringValues, options?: SessionOptions) {
    super(values, options);
    this.#values = values;
  }

  override set(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    callbackify(
      this.#findInOrder(id).then((found) => this.#save('set', found, session)),
      (error) => callback?.(error),
    );
  }

  override touch(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    callbackify(
      this.#findInOrder(id).then((found) => this.#save('touch', found, session)),
      (error) => callback?.(error),
    );
  }

  /** Saves the session. Fails with code `ENOENT` if it is known to have been destroyed or regenerated. */
  compareAndSet(id: string, generation: string, session: WithCookie, callback: (error?: unknown) => void): void {
    callbackify(this.#replace(id, generation, session), (error) => callback(error));
  }

  protected override async read(id: string): Promise<unknown> {
    return (await this.#find(id)).kept;
  }

  protected override async end(id: string): Promise<void> {
    const { key, kept = {} } = await this.#find(id);
    // Delete before writing the tombstone, because deleting frees memory if the store is full.
    for (const each of new Set([key, id])) await super.end(each);
    await this.#values.set(ALL_ENDED + id, true, { ttlMs: this.longestOf(kept) });
  }

  protected override async ids(): Promise<string[]> {
    const first = (await super.ids()).filter((key) => !key.startsWith(GENERATION));
    const regenerated = (await this.#values.keys(LATEST)).map((key) => key.slice(LATEST.length));
    return [...new Set([...first, ...regenerated])];
  }

  async #replace(id: string, expected: string, session: WithCookie): Promise<void> {
    const found = await this.#findInOrder(id);
    if (found.kept === undefined || generationOf(found.kept, id) !== expected)
      throw Object.assign(new Error('the session has expired, or was destroyed or regenerated'), { code: 'ENOENT' });
    const generation = generationOf(session, id);
    if (generation === expected) return this.#save('set', found, session);
    await promisified((done) => super.set(GENERATION + generation, session, done));
    await this.#values.set(LATEST + id, GENERATION + generation, { ttlMs: this.longestOf(session) });
    await super.end(found.key);
  }

  async #save(how: 'set' | 'touch', { id, key, kept = {} }: Found, session: WithCookie): Promise<void> {
    // A slow request may still carry an older cookie with a shorter lifetime.
    const ttlMs = Math.max(this.longestOf(kept), this.longestOf(session));
    if (key !== id) await this.#values.touch(LATEST + id, { ttlMs });
    await promisified((done) => super[how](key, session, done));
  }

  #findInOrder(id: string): Promise<Found> {
    return this.inOrder(LATEST + id, this.#find(id));
  }

  async #find(id: string): Promise<Found> {
    const [latest, ended] = await Promise.all([LATEST, ALL_ENDED].map((prefix) => this.#values.get(prefix + id)));
    const key = (latest as string | undefined) ?? id;
    return { id, key, kept: ended === undefined ? ((await super.read(key)) as WithCookie | undefined) : undefined };
  }
}
