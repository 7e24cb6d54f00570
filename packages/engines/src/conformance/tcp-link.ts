import { createServer, connect as dial, type Server, type Socket } from 'node:net';
import type { Link, LinkMode } from './subject.ts';

/** A TCP proxy that injects faults between one client and a server. */
export class TcpLink implements Link {
  readonly #to: { readonly host: string; readonly port: number };
  readonly #server: Server;
  readonly #pairs = new Set<readonly [client: Socket, server: Socket]>();
  #mode: LinkMode = 'pass';
  /**
   * The server connections that were open when `swallow` was set. Later ones are exempt so that they can complete their
   * handshake.
   */
  #swallowing = new Set<Socket>();

  private constructor(to: { readonly host: string; readonly port: number }) {
    this.#to = to;
    this.#server = createServer((client) => this.#accept(client));
  }

  /** Starts a proxy that forwards to the given address. */
  static async open(to: { readonly host: string; readonly port: number }): Promise<TcpLink> {
    const link = new TcpLink(to);
    await new Promise<void>((resolve) => link.#server.listen(0, '127.0.0.1', resolve));
    return link;
  }

  /** The local port that the client should connect to. */
  get port(): number {
    return (this.#server.address() as { port: number }).port;
  }

  /** Switches the fault mode. */
  set(mode: LinkMode): void {
    this.#mode = mode;
    this.#swallowing = new Set(mode === 'swallow' ? [...this.#pairs].map(([, server]) => server) : []);
    for (const pair of this.#pairs) {
      for (const socket of pair) {
        if (mode === 'cut') socket.destroy();
        else if (mode === 'hold') socket.pause();
        else socket.resume();
      }
    }
  }

  /** Stops the proxy and closes its connections. */
  async close(): Promise<void> {
    this.set('cut');
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #accept(client: Socket): void {
    if (this.#mode === 'cut') return void client.destroy();
    const server = dial(this.#to);
    const pair = [client, server] as const;
    this.#pairs.add(pair);
    client.on('data', (chunk) => server.write(chunk));
    server.on('data', (chunk) => {
      if (!this.#swallowing.has(server)) return void client.write(chunk);
      this.set('pass');
      client.destroy();
    });
    for (const socket of pair) {
      socket.on('error', () => {});
      socket.on('close', () => {
        this.#pairs.delete(pair);
        for (const each of pair) each.destroy();
      });
      if (this.#mode === 'hold') socket.pause();
    }
  }
}
