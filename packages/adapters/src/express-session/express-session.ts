import session, { type SessionData } from 'express-session';
import type { ExpiringValues } from '../expiring-values.ts';
import { type SessionOptions, Sessions } from '../sessions.ts';

type Callback = (error?: unknown) => void;

/**
 * An `express-session` store that all processes of the application share.
 *
 * @example
 * session({ store: new SessionStore(node.store('sessions', { type: 'expiring' })), secret });
 */
export class SessionStore extends session.Store {
  readonly #sessions: Sessions;
  /**
   * Pending writes by session id, which reads wait for. Express sends the response headers before the session is saved,
   * so the request that follows a redirect can arrive first. Delaying the response instead would lose it if its handler
   * then throws.
   */
  readonly #changing = new Map<string, Promise<unknown>>();

  constructor(values: ExpiringValues, options?: SessionOptions) {
    super();
    this.#sessions = new Sessions(values, options);
  }

  get(id: string, callback: (error: unknown, session?: SessionData | null) => void): void {
    const read = (): void => this.#sessions.get(id, callback);
    const changing = this.#changing.get(id);
    if (changing === undefined) read();
    else void changing.then(read);
  }

  set(id: string, data: SessionData, callback?: (error?: unknown) => void): void {
    this.#change(id, (done) => this.#sessions.set(id, data, done), callback);
  }

  override touch(id: string, data: SessionData, callback?: () => void): void {
    this.#sessions.touch(id, data, callback);
  }

  destroy(id: string, callback?: (error?: unknown) => void): void {
    this.#change(id, (done) => this.#sessions.destroy(id, done), callback);
  }

  /** Returns all sessions, each with its `id`. Like `length`, this reads the whole store. */
  override all(callback: (error: unknown, sessions?: (SessionData & { readonly id: string })[]) => void): void {
    this.#sessions.all(callback);
  }

  override length(callback: (error: unknown, length?: number) => void): void {
    this.#sessions.length(callback);
  }

  override clear(callback?: (error?: unknown) => void): void {
    this.#sessions.clear(callback);
  }

  #change(id: string, write: (done: Callback) => void, callback: Callback | undefined): void {
    const written = Promise.withResolvers<void>();
    write((error) => {
      written.resolve();
      callback?.(error);
    });
    const changing = Promise.all([this.#changing.get(id), written.promise]).then(() => {
      if (this.#changing.get(id) === changing) this.#changing.delete(id);
    });
    this.#changing.set(id, changing);
  }
}
