/** Detects whether an accepted socket uses TLS, completes the handshake if so, and records the peer's identity. */
import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import type { CallerIdentity } from '../../net.ts';

/** Timeout for the TLS handshake of an accepted connection. */
export const HANDSHAKE_MS = 10_000;
/** The first byte of every TLS connection: the content type of a handshake record. */
const HANDSHAKE_RECORD = 0x16;

const callers = new WeakMap<Socket, CallerIdentity>();

/** Returns the peer's identity for a socket accepted on an encrypted port, or undefined for any other socket. */
export const callerOf = (socket: Socket): CallerIdentity | undefined => callers.get(socket);

export const PLAINTEXT_PEER: CallerIdentity = {
  isEncrypted: false,
  commonName: undefined,
  objection: undefined,
  nodeObjection: undefined,
};

export interface TlsAcceptorOptions {
  readonly identityOf: (socket: TLSSocket) => CallerIdentity;
  /** The identity assigned to plaintext peers. */
  readonly plain: CallerIdentity;
  /**
   * Receives each ready connection. If `callerOf(socket)` has an `objection`, it must send that text to the peer and
   * close the connection.
   */
  readonly take: (socket: Socket) => void;
}

export class TlsAcceptor implements Disposable {
  /** This server does not listen on a port; `accept` passes sockets to it. */
  readonly #server: Server;
  readonly #options: TlsAcceptorOptions;
  /** Sockets that have not sent any data yet. */
  readonly #silent: Set<Socket> = new Set();
  /** The setting of the listener whose sockets this accepts. */
  #allowHalfOpen = false;

  constructor(server: Server, options: TlsAcceptorOptions) {
    this.#server = server;
    this.#options = options;
    server.on('secureConnection', (socket) => {
      socket.allowHalfOpen = this.#allowHalfOpen;
      callers.set(socket, options.identityOf(socket));
      options.take(socket);
    });
    server.on('tlsClientError', (_, socket) => socket.destroy());
  }

  accept(socket: Socket): void {
    const drop = (): void => void socket.destroy();
    const forget = (): void => void this.#silent.delete(socket);
    this.#silent.add(socket);
    // An `error` event without a listener would crash the process.
    socket.on('error', drop).once('close', forget);
    socket.setTimeout(HANDSHAKE_MS, drop);
    socket.once('data', (head: Buffer) => {
      forget();
      socket.off('close', forget);
      socket.pause();
      socket.setTimeout(0, drop);
      socket.unshift(head);
      if (head[0] === HANDSHAKE_RECORD) return this.#startHandshake(socket);
      callers.set(socket, this.#options.plain);
      this.#options.take(socket);
      socket.resume();
    });
  }

  /** A half-open socket would stay until the handshake's timeout after its peer has given up, and delay a shutdown. */
  #startHandshake(socket: Socket): void {
    this.#allowHalfOpen = socket.allowHalfOpen;
    socket.allowHalfOpen = false;
    this.#server.emit('connection', socket);
  }

  /** Closes the sockets that have not sent any data yet. */
  [Symbol.dispose](): void {
    for (const socket of this.#silent) socket.destroy();
  }
}
