/**
 * A connection that breaks while it is idle tells that by an `error` event of its pool or client, and such an event that nobody hears ends the process. What
 * opens another connection by itself is no reason for that: so somebody hears it here, as long as the client is used.
 */
import { messageOf } from '../../runtime/errors/engine-error.ts';

interface Emitter {
  on(event: string, listener: (what: never) => void): unknown;
  off(event: string, listener: (what: never) => void): unknown;
  listenerCount?(event: string): number;
}

/** By clients: several engines may share one, which gets no more than one listener. */
const ears = new WeakMap<object, Ear>();

/** Until that is disposed of. What emits no events is left out. */
export function hearErrors(...clients: readonly unknown[]): Disposable {
  const used = clients.filter(isEmitter).map((client) => {
    const ear = ears.get(client) ?? new Ear(client);
    ears.set(client, ear);
    ear.open();
    return ear;
  });
  return {
    [Symbol.dispose]() {
      for (const ear of used.splice(0)) ear.close();
    },
  };
}

function isEmitter(client: unknown): client is Emitter {
  const { on, off } = (client ?? {}) as Partial<Emitter>;
  return typeof on === 'function' && typeof off === 'function';
}

const TOLD_MAX = 20;

class Ear {
  readonly #client: Emitter;
  #users = 0;
  /** The last few: a client may give several in turn, without end. */
  #told: readonly string[] = [];
  readonly #quiet = new WeakSet<Emitter>();

  constructor(client: Emitter) {
    this.#client = client;
  }

  open(): void {
    this.#users += 1;
    if (this.#users > 1) return;
    this.#client.on('error', this.#tell);
    this.#client.on('acquire', this.#quieten);
  }

  close(): void {
    this.#users -= 1;
    if (this.#users > 0) return;
    this.#client.off('error', this.#tell);
    this.#client.off('acquire', this.#quieten);
  }

  /** Only where the application does not listen itself, and not for each of many connections that break at once. */
  readonly #tell = (error: unknown): void => {
    const message = messageOf(error);
    if (this.#told.includes(message) || (this.#client.listenerCount?.('error') ?? 1) > 1) return;
    this.#told = [message, ...this.#told].slice(0, TOLD_MAX);
    const advice = "the process continues; listen for the client's error event to see every such error";
    process.emitWarning(`a connection of the application's client failed: ${message}: ${advice}`, {
      code: 'QUORATE_CONNECTION',
    });
  };

  /** `pg.Pool` hears its connections only while they are idle, and `mysql2` only their first error. Of one that breaks within a transaction the next statement tells. */
  readonly #quieten = (connection: Emitter): void => {
    if (this.#quiet.has(connection)) return;
    this.#quiet.add(connection);
    connection.on('error', () => {});
  };
}
