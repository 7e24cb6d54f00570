/** Connections between the instances of a sandbox, for their actors. Delivery takes no time, and nothing is lost. */
import { type Address, type Connection, type ConnectionHandler, type Net, NetError, type Tasks } from '@quorate/env';

type Accept = Parameters<Net['listen']>[1];

const FIRST_PORT = 49_152;

class End implements Connection {
  readonly remote: Address;
  readonly bufferedBytes = 0;
  readonly congested = false;
  handler: ConnectionHandler | undefined;
  peer: End | undefined;
  readonly #tasks: Tasks;
  readonly #open: Set<End>;

  /** @param open The open connections of this end's instance. */
  constructor(tasks: Tasks, open: Set<End>, remote: Address, handler?: ConnectionHandler) {
    this.#tasks = tasks;
    this.#open = open.add(this);
    this.remote = remote;
    this.handler = handler;
  }

  write(chunk: Uint8Array): void {
    if (this.#open.has(this)) this.#tasks.defer(() => this.peer?.handler?.data(chunk));
  }

  // Both ends are in one process, so there is no buffer to protect.
  pause(): void {}
  resume(): void {}

  close(error?: NetError): void {
    if (!this.#open.delete(this)) return;
    this.#tasks.defer(() => {
      const { handler } = this;
      this.handler = undefined;
      handler?.closed(error);
      this.peer?.close();
    });
  }

  destroy(): void {
    this.close();
  }
}

/** Listeners are told apart by their ports alone, as on one machine. */
export class LocalNetwork {
  readonly #tasks: Tasks;
  readonly #listeners = new Map<number, { readonly accept: Accept; readonly open: Set<End> }>();
  #nextPort = FIRST_PORT;

  constructor(tasks: Tasks) {
    this.#tasks = tasks;
  }

  /** Returns the network as one instance sees it. When `crashed` aborts, its ports and connections close. */
  attach(crashed: AbortSignal): Net {
    const open = new Set<End>();
    crashed.addEventListener('abort', () => {
      for (const [port, listener] of this.#listeners) if (listener.open === open) this.#listeners.delete(port);
      for (const end of open) {
        end.handler = undefined;
        end.close();
      }
    });
    return {
      connect: (to, handler) => {
        const end = new End(this.#tasks, open, to, handler);
        this.#tasks.defer(() => crashed.aborted || !open.has(end) || this.#establish(end));
        return end;
      },
      listen: async ({ host, port: asked }, accept) => {
        const port = asked || this.#nextPort++;
        if (this.#listeners.has(port)) throw new NetError('address-in-use', `port ${port} is in use in this sandbox`);
        this.#listeners.set(port, { accept, open });
        return { address: { host, port }, close: async () => void this.#listeners.delete(port) };
      },
      bind: () => Promise.reject(new NetError('other', 'a sandbox has no UDP')),
    };
  }

  #establish(caller: End): void {
    const { host, port } = caller.remote;
    const listener = this.#listeners.get(port);
    if (listener === undefined) return caller.close(new NetError('refused', `nothing listens on port ${port}`));
    const accepted = new End(this.#tasks, listener.open, { host, port: this.#nextPort++ });
    [caller.peer, accepted.peer] = [accepted, caller];
    accepted.handler = listener.accept(accepted);
    if (accepted.handler === undefined) accepted.close();
    else caller.handler?.connected?.();
  }
}
