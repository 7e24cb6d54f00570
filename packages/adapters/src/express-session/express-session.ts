import session, { type SessionData } from 'express-session';
import type { ExpiringValues } from '../expiring-values.ts';
import { type SessionOptions, Sessions } from '../sessions.ts';

type Callback = (error?: unknown) => void;

/** Sessions of Express that all processes have: `session({ store: new SessionStore(node.store('sessions', { type: 'expiring' })), … })`. */
export class SessionStore extends session.Store {
  readonly #sessions: Sessions;
  /** By id. Express sends the head of an answer before its session is saved, so the request that follows a redirect may be here first. To hold that answer back instead would lose it when its handler then throws. */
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

  #change(id: string, write: (done: Callback) => void, callback: Callback | undefined): void {
    let end = (): void => {};
    write((error) => {
      end();
      callback?.(error);
    });
    const written = new Promise<void>((resolve) => {
      end = resolve;
    });
    const changing = Promise.all([this.#changing.get(id), written]).then(() => {
      if (this.#changing.get(id) === changing) this.#changing.delete(id);
    });
    this.#changing.set(id, changing);
  }
}
