/**
 * An idle connection that breaks emits an `error` event on its pool or client, and an unhandled one ends the process.
 * That is too harsh for a client that reconnects by itself, so Quorate listens for as long as it uses the client.
 */
import { messageOf } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { warningsAbout } from './client-warnings.ts';

interface Emitter {
  on(event: string, listener: (what: never) => void): unknown;
  off(event: string, listener: (what: never) => void): unknown;
  listenerCount?(event: string): number;
}

/** Listens until the result is disposed of. Values that are not event emitters are ignored. */
export function listenForErrors(...clients: readonly unknown[]): Disposable {
  const listeners = clients.filter(isEmitter).map((client) => {
    // Coordinators that share a client also share one listener.
    const listener = stateOf(client, ErrorListener, () => new ErrorListener(client));
    listener.open();
    return listener;
  });
  return {
    [Symbol.dispose]() {
      for (const listener of listeners.splice(0)) listener.close();
    },
  };
}

function isEmitter(client: unknown): client is Emitter {
  const { on, off } = (client ?? {}) as Partial<Emitter>;
  return typeof on === 'function' && typeof off === 'function';
}

class ErrorListener {
  readonly #client: Emitter;
  #users = 0;
  readonly #silenced = new WeakSet<Emitter>();

  constructor(client: Emitter) {
    this.#client = client;
  }

  open(): void {
    this.#users += 1;
    if (this.#users > 1) return;
    this.#client.on('error', this.#report);
    this.#client.on('acquire', this.#silence);
  }

  close(): void {
    this.#users -= 1;
    if (this.#users > 0) return;
    this.#client.off('error', this.#report);
    this.#client.off('acquire', this.#silence);
  }

  /** Warns once per message, unless the application has its own listener. */
  readonly #report = (error: unknown): void => {
    if ((this.#client.listenerCount?.('error') ?? 1) > 1) return;
    const advice = "the process continues; listen for the client's error event to see every such error";
    const message = `a connection of the application's client failed: ${messageOf(error)}: ${advice}`;
    warningsAbout(this.#client).once('QUORATE_CONNECTION', message, { scope: this });
  };

  /**
   * `pg.Pool` listens to its connections only while they are idle, and `mysql2` only for their first error. If one
   * breaks within a transaction, the next statement reports that.
   */
  readonly #silence = (connection: Emitter): void => {
    if (this.#silenced.has(connection)) return;
    this.#silenced.add(connection);
    connection.on('error', () => {});
  };
}
