/**
 * From 11.2 on, `@fastify/session` keeps the id of a session that is regenerated, and tells its generations apart by `compareAndSet`. Processes that each write by themselves cannot
 * compare and set in one step. So each generation is a session of its own here: a late save of an earlier one goes to one that was destroyed, and undoes nothing.
 */
import type { ExpiringValues } from '../expiring-values.ts';
import { type SessionOptions, Sessions, successorOf, tell, type WithCookie } from '../sessions.ts';

type Callback<T = never> = (error?: unknown, result?: T) => void;

const generationOf = (session: object, id: string): string =>
  (session as { __fastifySessionMetadata?: { generation?: string } }).__fastifySessionMetadata?.generation ?? id;

const told = <T>(call: (callback: Callback<T>) => void): Promise<T | undefined> =>
  new Promise((resolve, reject) => call((error, result) => (error ? reject(error) : resolve(result))));

export class SessionStore extends Sessions {
  readonly #values: ExpiringValues;

  constructor(values: ExpiringValues, options?: SessionOptions) {
    super(values, options);
    this.#values = values;
  }

  override get<T>(id: string, callback: (error: unknown, session?: T) => void): void {
    tell(
      this.#find(id).then(({ session }) => session as T | undefined),
      callback,
    );
  }

  override destroy(id: string, callback?: (error?: unknown) => void): void {
    const destroy = async (): Promise<void> => {
      for (const key of new Set([await this.#keyOf(id), id])) await told((done) => super.destroy(key, done));
    };
    tell(destroy(), (error) => callback?.(error));
  }

  /** Saves it, or fails with the code `ENOENT` when it is known to have been destroyed or regenerated. */
  compareAndSet(id: string, generation: string, session: WithCookie, callback: (error?: unknown) => void): void {
    tell(this.#replace(id, generation, session), (error) => callback(error));
  }

  async #replace(id: string, expected: string, session: WithCookie): Promise<void> {
    const { key, session: kept } = await this.#find(id);
    if (kept === undefined || generationOf(kept, id) !== expected)
      throw Object.assign(new Error('the session has ended, or was regenerated'), { code: 'ENOENT' });
    const generation = generationOf(session, id);
    const lasting = { ttlMs: this.longestOf(session) };
    if (generation === expected) {
      if (key !== id) await this.#values.touch(successorOf(id), lasting);
      return told((done) => this.set(key, session, done));
    }
    await told((done) => this.set(generation, session, done));
    await this.#values.set(successorOf(id), generation, lasting);
    await told((done) => super.destroy(key, done));
  }

  async #find(id: string): Promise<{ readonly key: string; readonly session: object | undefined }> {
    const key = await this.#keyOf(id);
    return { key, session: await told<object>((done) => super.get<object>(key, done)) };
  }

  async #keyOf(id: string): Promise<string> {
    return ((await this.#values.get(successorOf(id))) as string | undefined) ?? id;
  }
}
