/**
 * Keep-alive connections for `node:http`. Unlike `http.Agent`, this makes the connection before a request is bound to
 * it. A caller thus knows for certain when an instance has not seen a request, and can try another.
 */
import type { ClientRequest } from 'node:http';
import type { Socket } from 'node:net';
import { authorityOf } from '../registry/service-name.ts';
import { CONNECT_TIMEOUT_MS, type Destination, type Dialer } from './dialer.ts';

/** Below the 5 seconds after which Node.js servers close an idle connection, which would race with a new request. */
const IDLE_MS = 4000;
const IDLE_MARGIN_MS = 1000;
const IDLE_PER_ADDRESS_MAX = 256;

interface Idle {
  readonly socket: Socket;
  readonly until: number;
}

function destroySocket(this: Socket): void {
  this.destroy();
}

/** With TLS, a connection proves the identity of one service only. */
const keyOf = ({ service, instance }: Destination): string => `${service}/${authorityOf(instance)}`;

/**
 * A server that refuses an upload responds and closes the connection. Node.js would destroy the socket at the next
 * write, with the response unread. This drops such writes instead. The reading side then reports the end.
 */
function readPastFailedWrites(socket: Socket): void {
  const { _write: write, _writev: writev } = socket;
  type Done = (error?: NodeJS.ErrnoException | null) => void;
  const tolerant =
    (done: Done): Done =>
    (error) =>
      done(error?.code === 'EPIPE' || error?.code === 'ECONNRESET' ? null : error);
  socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, tolerant(done));
  socket._writev = (chunks, done) => writev!.call(socket, chunks, tolerant(done));
}

export class Connections {
  readonly #dialer: Dialer;
  readonly #connectTimeoutMs: number;
  /** By destination, the most recently used last. */
  readonly #idle = new Map<string, Idle[]>();
  #sweeper: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(dialer: Dialer, connectTimeoutMs: number = CONNECT_TIMEOUT_MS) {
    this.#dialer = dialer;
    this.#connectTimeoutMs = connectTimeoutMs;
  }

  /** Returns an idle connection, if there is one. */
  reuse(to: Destination): Socket | undefined {
    const idle = this.#idle.get(keyOf(to));
    const now = performance.now();
    for (let next = idle?.pop(); next !== undefined; next = idle?.pop()) {
      const { socket, until } = next;
      if (until > now && socket.writable && socket.readable) return socket.off('data', destroySocket).ref();
      socket.destroy();
    }
    return undefined;
  }

  /** Makes a new connection. It becomes idle when `node:http` emits `free` after a complete response. */
  async open(to: Destination): Promise<Socket> {
    const key = keyOf(to);
    const socket = await this.#dialer.connect(to, this.#connectTimeoutMs);
    readPastFailedWrites(socket);
    return socket.on('free', () => this.#release(key, socket));
  }

  /** Closes the idle connections, and the others when their requests end. */
  close(): void {
    this.#isClosed = true;
    this.#sweep(Number.POSITIVE_INFINITY);
  }

  #release(key: string, socket: Socket & { _httpMessage?: ClientRequest | null }): void {
    const request = socket._httpMessage as (ClientRequest & { res?: { rawHeaders: string[] } }) | null | undefined;
    const idle = this.#idle.get(key) ?? [];
    const isReusable = !this.#isClosed && socket.writable && request?.shouldKeepAlive === true;
    if (!isReusable || idle.length >= IDLE_PER_ADDRESS_MAX) return void socket.destroy();
    socket._httpMessage = null;
    // Bytes that arrive between requests would be taken for the next response.
    socket.on('data', destroySocket).unref();
    idle.push({ socket, until: performance.now() + idleMsOf(request.res?.rawHeaders ?? []) });
    this.#idle.set(key, idle);
    this.#sweeper ??= setInterval(() => this.#sweep(performance.now()), IDLE_MARGIN_MS).unref();
  }

  #sweep(now: number): void {
    for (const [key, idle] of this.#idle) {
      for (const { socket, until } of idle) if (until <= now) socket.destroy();
      const open = idle.filter(({ socket }) => !socket.destroyed);
      if (open.length > 0) this.#idle.set(key, open);
      else this.#idle.delete(key);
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
