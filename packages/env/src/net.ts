/** A network address. `host` is a host name or an IP address; IPv6 addresses have no brackets. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Callbacks for connection events. They are never called synchronously from a method of the same connection. */
export interface ConnectionHandler {
  /** Called when an outgoing connection is established. Not called for accepted connections. */
  connected?(): void;
  /** Called with received bytes, in order. The handler may keep the chunk; it will not be modified. */
  data(chunk: Uint8Array): void;
  /** Called when `bufferedBytes` returns to zero after exceeding `highWaterBytes`. */
  drained?(): void;
  /** Called when the peer half-closes the connection. Without this callback, the connection is closed. */
  ended?(): void;
  /** Called exactly once, as the last event. `error` is undefined after a clean close. */
  closed(error: NetError | undefined): void;
}

/**
 * Number of clients that each port accepts even when the process is low on file descriptors, so that a busy port cannot
 * lock clients out of the others.
 */
export const FIRST_CLIENTS: number = 16;

/** The identity of the peer of an accepted connection on an encrypted port. */
export interface CallerIdentity {
  readonly isEncrypted: boolean;
  /** The common name of the peer's verified certificate. */
  readonly commonName: string | undefined;
  /** The reason to reject this peer, naming the certificate and its problem. Undefined if the peer is accepted. */
  readonly objection: string | undefined;
  /** The reason not to accept this peer as a cluster node, if any. */
  readonly nodeObjection: string | undefined;
}

export interface Connection {
  readonly remote: Address;
  /**
   * The peer's identity, for connections accepted on an encrypted port. The owner must reject a peer whose identity has
   * an `objection`.
   */
  readonly caller?: CallerIdentity | undefined;
  /**
   * Set if the process was low on file descriptors when it accepted the connection. With `some`, keep a client only if
   * it is among the port's `FIRST_CLIENTS`. With `most`, reject all clients.
   */
  readonly shortage?: 'some' | 'most' | undefined;
  /**
   * Queues bytes for sending. Do not modify the buffer afterwards. All writes of one event loop iteration are sent in
   * one system call.
   */
  write(chunk: Uint8Array): void;
  /** Number of queued bytes that the operating system has not yet accepted. */
  readonly bufferedBytes: number;
  /** True while the owner should stop writing and wait for `drained`. */
  readonly congested: boolean;
  /** Stops `data` callbacks until `resume`, which applies backpressure to the peer. */
  pause(): void;
  resume(): void;
  /** Sends queued data and then closes the connection. Idempotent. */
  close(): void;
  /** Closes the connection immediately and discards queued data. Idempotent. */
  destroy(): void;
}

export interface Listener {
  /** The bound address. If port 0 was requested, this has the port that the system chose. */
  readonly address: Address;
  /** Stops accepting connections. Existing connections stay open. */
  close(): Promise<void>;
}

export interface DatagramSocket {
  readonly address: Address;
  /** Sends a datagram of at most `DATAGRAM_MAX_BYTES`. It may be lost, duplicated or reordered. */
  send(to: Address, payload: Uint8Array): void;
  close(): void;
}

export const DATAGRAM_MAX_BYTES: number = 1400;

export type NetErrorCode =
  | 'address-in-use'
  | 'address-not-available'
  | 'refused'
  | 'reset'
  | 'timed-out'
  | 'unreachable'
  | 'not-found'
  | 'permission-denied'
  /** A certificate was rejected. The message names it and gives the reason. */
  | 'not-trusted'
  | 'closed'
  | 'other';

export class NetError extends Error {
  override readonly name = 'NetError';
  readonly code: NetErrorCode;
  constructor(code: NetErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export interface Net {
  /** Starts connecting and returns immediately. The result is reported to `handler`. */
  connect(to: Address, handler: ConnectionHandler): Connection;
  /**
   * Listens for TCP connections. `accept` returns a handler for each new connection, or undefined to refuse it. Rejects
   * with `NetError` if the address cannot be bound.
   */
  listen(at: Address, accept: (connection: Connection) => ConnectionHandler | undefined): Promise<Listener>;
  /** Binds a UDP socket. Rejects with `NetError`. */
  bind(at: Address, receive: (from: Address, payload: Uint8Array) => void): Promise<DatagramSocket>;
  /**
   * Resolves a host name to all its addresses of one family: `preferred` (default IPv4) if it has any, else the other.
   * Returns an empty list for an unknown name. Implementations in which each name is one machine omit this method.
   */
  addressesOf?(host: string, preferred?: 4 | 6): Promise<readonly string[]>;
}
