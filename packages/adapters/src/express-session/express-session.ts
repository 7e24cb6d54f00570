import session, { type SessionData } from 'express-session';
import type { ExpiringValues } from '../expiring-values.ts';
import { type SessionOptions, Sessions } from '../sessions.ts';

/** Sessions of Express that all processes have: `session({ store: new SessionStore(node.store('sessions', { type: 'expiring' })), … })`. */
export class SessionStore extends session.Store {
  readonly #sessions: Sessions;

  constructor(values: ExpiringValues, options?: SessionOptions) {
    super();
    this.#sessions = new Sessions(values, options);
  }

  get(id: string, callback: (error: unknown, session?: SessionData | null) => void): void {
    this.#sessions.get(id, callback);
  }

  set(id: string, data: SessionData, callback?: (error?: unknown) => void): void {
    this.#sessions.set(id, data, callback);
  }

  override touch(id: string, data: SessionData, callback?: () => void): void {
    this.#sessions.touch(id, data, callback);
  }

  destroy(id: string, callback?: (error?: unknown) => void): void {
    this.#sessions.destroy(id, callback);
  }

  /** Each with its `id`. Reads the whole store, as `length` does. */
  override all(callback: (error: unknown, sessions?: (SessionData & { readonly id: string })[]) => void): void {
    this.#sessions.all(callback);
  }

  override length(callback: (error: unknown, length?: number) => void): void {
    this.#sessions.length(callback);
  }

  override clear(callback?: (error?: unknown) => void): void {
    this.#sessions.clear(callback);
  }
}
