/** A proxy between one process and its server, which makes that process appear to pause at a chosen request. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type NetConnectOpts, type Socket } from 'node:net';

/**
 * - `reads`: the server receives the whole request, and nobody reads the response.
 * - `writes`: the server receives the request without its last bytes.
 */
export type StallKind = 'reads' | 'writes';

/** A request has ended when its client has sent nothing for this long. */
const REQUEST_GAP_MS = 100;
/** More than the messages with which a PostgreSQL client ends a request. */
const WITHHELD_BYTES = 30;

export class StallingProxy implements AsyncDisposable {
  readonly #stalled = Promise.withResolvers<void>();
  readonly #server = createServer({ noDelay: true }, (client) => this.#accept(client));
  readonly #sockets = new Set<Socket>();
  readonly #upstreams = new Set<Socket>();
  readonly #target: NetConnectOpts;
  readonly #kind: StallKind;
  #requestsLeft = Number.POSITIVE_INFINITY;

  static async start(target: NetConnectOpts, kind: StallKind): Promise<StallingProxy> {
    const proxy = new StallingProxy(target, kind);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  private constructor(target: NetConnectOpts, kind: StallKind) {
    this.#target = target;
    this.#kind = kind;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Resolves when the `count`th request from now has stalled. After it, nothing passes on any connection. */
  stallAt(count: number): Promise<void> {
    this.#requestsLeft = count;
    return this.#stalled.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server.close(), 'close');
  }

  #accept(client: Socket): void {
    this.#sockets.add(client.on('error', () => {}));
    if (this.#requestsLeft <= 0) return;
    const upstream = connect({ ...this.#target, noDelay: true }).on('error', () => {});
    this.#sockets.add(upstream);
    this.#upstreams.add(upstream);
    let isAnswered = true;
    /** The request at which the proxy stalls, if it is on this connection. */
    let last: { readonly chunks: Buffer[]; readonly timer: NodeJS.Timeout } | undefined;
    const sendLast = (): void => {
      const request = Buffer.concat(last!.chunks);
      upstream.write(this.#kind === 'reads' ? request : request.subarray(0, -WITHHELD_BYTES));
      last = undefined;
      this.#stalled.resolve();
    };
    upstream.on('data', (chunk) => {
      isAnswered = true;
      client.write(chunk);
    });
    client.on('data', (chunk: Buffer) => {
      if (this.#requestsLeft > 0 && isAnswered && --this.#requestsLeft === 0) {
        for (const each of this.#upstreams) each.pause();
        last = { chunks: [], timer: setTimeout(sendLast, REQUEST_GAP_MS) };
      }
      isAnswered = false;
      if (this.#requestsLeft > 0) upstream.write(chunk);
      last?.chunks.push(chunk);
      last?.timer.refresh();
    });
    // A paused process closes nothing.
    client.on('close', () => this.#requestsLeft > 0 && upstream.destroy());
    upstream.on('close', () => this.#requestsLeft > 0 && client.destroy());
  }
}
