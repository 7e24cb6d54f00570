/**
 * Counts the network hops in sequence between processes and their server, with a Lamport clock for each party. Each
 * chunk is delayed equally, so that requests which do not wait for each other overlap as they would on a real network.
 * A slow machine or unrelated traffic can raise a count, so a test takes the lowest of several.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type NetConnectOpts, type Socket } from 'node:net';

/** A process or the server. */
export interface Party {
  /** The longest chain of hops from the call to this party. It is negative infinity if none has arrived. */
  hops: number;
}

export interface CountedProcess extends Party {
  readonly port: number;
}

export class CountingProxy implements Disposable {
  readonly #target: NetConnectOpts;
  readonly #server: Party = { hops: Number.NEGATIVE_INFINITY };
  readonly #parties: Party[] = [this.#server];
  readonly #stack = new DisposableStack();
  #count = 0;
  #hopMs = 0;

  constructor(target: NetConnectOpts) {
    this.#target = target;
  }

  /** Opens a port through which one process reaches the server. */
  async addProcess(): Promise<CountedProcess> {
    const listener = createServer({ noDelay: true }, (client) => {
      const upstream = connect({ ...this.#target, noDelay: true });
      this.#forward(client, upstream, process, this.#server);
      this.#forward(upstream, client, this.#server, process);
    });
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    this.#stack.defer(() => listener.close());
    const process = { hops: Number.NEGATIVE_INFINITY, port: (listener.address() as AddressInfo).port };
    this.#parties.push(process);
    return process;
  }

  /**
   * Starts a new count at a call of `caller`.
   *
   * @param hopMs It must far exceed the time that the server takes for a request.
   */
  countFrom(caller: Party, hopMs: number): void {
    this.#hopMs = hopMs;
    this.#count++;
    for (const party of this.#parties) party.hops = party === caller ? 0 : Number.NEGATIVE_INFINITY;
  }

  [Symbol.dispose](): void {
    this.#stack.dispose();
  }

  #forward(from: Socket, to: Socket, sender: Party, receiver: Party): void {
    if (this.#stack.disposed) return void from.destroy();
    this.#stack.defer(() => from.destroy());
    const later = (action: () => void): unknown => (this.#count === 0 ? action() : setTimeout(action, this.#hopMs));
    from.on('error', () => {}).on('close', () => later(() => to.destroy()));
    from.on('data', (chunk) => {
      const [count, hops] = [this.#count, sender.hops + 1];
      later(() => {
        if (count === this.#count) receiver.hops = Math.max(receiver.hops, hops);
        to.write(chunk);
      });
    });
  }
}
