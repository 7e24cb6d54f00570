/**
 * Keep-alive connections for `node:http`. Unlike `http.Agent`, this makes the connection before a request is bound to
 * it. A caller thus knows for certain when an instance has not seen a request, and can try another.
 */
import type { ClientRequest } from 'node:http';
import { connect, type Socket } from 'node:net';
import { authorityOf } from '../registry/service-name.ts';

/** Where an instance listens. */
export interface Address {
  readonly address: string;
  readonly port: number;
}

export const CONNECT_TIMEOUT_MS = 2000;
/** Below the 5 seconds after which Node.js servers close an idle connection, which would race with a new request. */
const IDLE_MS = 4000;
const IDLE_MARGIN_MS = 1000;
const IDLE_PER_ADDRESS_MAX = 256;

/** Twice the size of one read. With less, every full read would pause its socket, which costs two system calls. */
export const BUFFER_BYTES = 131_072;
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000, highWaterMark: BUFFER_BYTES };

interface Idle {
  readonly socket: Socket;
  readonly until: number;
}

function destroySocket(this: Socket): void {
  this.destroy();
}

/** Rejects if the connection fails or takes longer than `timeoutMs`. Later errors only close the socket. */
export function connectTo({ address, port }: Address, timeoutMs: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ ...SOCKET_OPTIONS, host: address, port });
    const expire = (): void => {
      const message = `no connection to ${authorityOf({ address, port })} within ${timeoutMs} ms`;
      socket.destroy(Object.assign(new Error(message), { code: 'ETIMEDOUT' }));
    };
    const timer = setTimeout(expire, timeoutMs);
    socket.on('error', (error) => {
      clearTimeout(timer);
      reject(error);
    });
    socket.once('connect', () => {
      clearTimeout(timer);
      resolve(socket);
    });
  });
}

export class Connections {
  readonly #connectTimeoutMs: number;
  /** By address, the most recently used last. */
  readonly #idle = new Map<string, Idle[]>();
  #sweeper: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(connectTimeoutMs: number = CONNECT_TIMEOUT_MS) {
    this.#connectTimeoutMs = connectTimeoutMs;
  }

  /** Returns an idle connection, if there is one. */
  reuse(address: Address): Socket | undefined {
    const idle = this.#idle.get(authorityOf(address));
    const now = performance.now();
    for (let next = idle?.pop(); next !== undefined; next = idle?.pop()) {
      const { socket, until } = next;
      if (until > now && socket.writable && socket.readable) return socket.off('data', destroySocket).ref();
      socket.destroy();
    }
    return undefined;
  }

  /** Makes a new connection. It becomes idle when `node:http` emits `free` after a complete response. */
  async open(address: Address): Promise<Socket> {
    const socket = await connectTo(address, this.#connectTimeoutMs);
    const authority = authorityOf(address);
    return socket.on('free', () => this.#release(authority, socket));
  }

  /** Closes the idle connections, and the others when their requests end. */
  close(): void {
    this.#isClosed = true;
    this.#sweep(Number.POSITIVE_INFINITY);
  }

  #release(authority: string, socket: Socket & { _httpMessage?: ClientRequest | null }): void {
    const request = socket._httpMessage as (ClientRequest & { res?: { rawHeaders: string[] } }) | null | undefined;
    const idle = this.#idle.get(authority) ?? [];
    const isReusable = !this.#isClosed && socket.writable && request?.shouldKeepAlive === true;
    if (!isReusable || idle.length >= IDLE_PER_ADDRESS_MAX) return void socket.destroy();
    socket._httpMessage = null;
    // Bytes that arrive between requests would be taken for the next response.
    socket.on('data', destroySocket).unref();
    idle.push({ socket, until: performance.now() + idleMsOf(request.res?.rawHeaders ?? []) });
    this.#idle.set(authority, idle);
    this.#sweeper ??= setInterval(() => this.#sweep(performance.now()), IDLE_MARGIN_MS).unref();
  }

  #sweep(now: number): void {
    for (const [authority, idle] of this.#idle) {
      for (const { socket, until } of idle) if (until <= now) socket.destroy();
      const open = idle.filter(({ socket }) => !socket.destroyed);
      if (open.length > 0) this.#idle.set(authority, open);
      else this.#idle.delete(authority);
    }
    if (this.#idle.size > 0) return;
    clearInterval(this.#sweeper);
    this.#sweeper = undefined;
  }
}

/** Honours a shorter timeout that the server announces in `Keep-Alive`. */
function idleMsOf(headers: readonly string[]): number {
  for (let at = headers.length - 2; at >= 0; at -= 2) {
    if (headers[at]!.length !== 10 || headers[at]!.toLowerCase() !== 'keep-alive') continue;
    const seconds = /timeout=(\d+)/.exec(headers[at + 1]!)?.[1];
    if (seconds !== undefined) return Math.min(IDLE_MS, Number(seconds) * 1000 - IDLE_MARGIN_MS);
  }
  return IDLE_MS;
}
