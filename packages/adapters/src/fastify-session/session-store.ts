/**
 * From 11.2 on, `@fastify/session` keeps the id of a session that is regenerated, and tells its generations apart by `compareAndSet`. Processes that each write by themselves cannot
 * compare and set in one step. So each generation is a session of its own here: a late save of an earlier one goes to one that was destroyed, and undoes nothing.
 */
import type { ExpiringValues } from '../expiring-values.ts';
import { type SessionOptions, Sessions, tell, type WithCookie } from '../sessions.ts';

type Callback = (error?: unknown) => void;

/** Before the name of each generation but the first, which stands under the id. */
const GENERATION = 'generation:';
/** Before an id: the key of the generation that counts. */
const LATEST = 'destroyed:for:';
/** Before an id: no generation counts any more, nor one that is being made meanwhile. */
const ALL_ENDED = 'destroyed:all:';

const generationOf = (session: object, id: string): string =>
  (session as { __fastifySessionMetadata?: { generation?: string } }).__fastifySessionMetadata?.generation ?? id;

const told = (call: (callback: Callback) => void): Promise<void> =>
  new Promise((resolve, reject) => call((error) => (error ? reject(error) : resolve())));

interface Found {
  readonly id: string;
  readonly key: string;
  readonly kept: WithCookie | undefined;
}

export class SessionStore extends Sessions {
  readonly #values: ExpiringValues;

  constructor(values: ExpiringValues, options?: SessionOptions) {
    super(values, options);
    this.#values = values;
  }

  override set(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    tell(
      this.#findInOrder(id).then((found) => this.#save('set', found, session)),
      (error) => callback?.(error),
    );
  }

  override touch(id: string, session: WithCookie, callback?: (error?: unknown) => void): void {
    tell(
      this.#findInOrder(id).then((found) => this.#save('touch', found, session)),
      (error) => callback?.(error),
    );
  }

  /** Saves it, or fails with the code `ENOENT` when it is known to have been destroyed or regenerated. */
  compareAndSet(id: string, generation: string, session: WithCookie, callback: (error?: unknown) => void): void {
    tell(this.#replace(id, generation, session), (error) => callback(error));
  }

  protected override async read(id: string): Promise<unknown> {
    return (await this.#find(id)).kept;
  }

  protected override async end(id: string): Promise<void> {
    const { key, kept = {} } = await this.#find(id);
    // First, for that makes room where there is none.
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
      throw Object.assign(new Error('the session has ended, or was regenerated'), { code: 'ENOENT' });
    const generation = generationOf(session, id);
    if (generation === expected) return this.#save('set', found, session);
    await told((done) => super.set(GENERATION + generation, session, done));
    await this.#values.set(LATEST + id, GENERATION + generation, { ttlMs: this.longestOf(session) });
    await super.end(found.key);
  }

  async #save(how: 'set' | 'touch', { id, key, kept = {} }: Found, session: WithCookie): Promise<void> {
    // A slow request may have the shorter cookie of before.
    const ttlMs = Math.max(this.longestOf(kept), this.longestOf(session));
    if (key !== id) await this.#values.touch(LATEST + id, { ttlMs });
    await told((done) => super[how](key, session, done));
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
