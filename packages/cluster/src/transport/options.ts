import type { Address, Env } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { FRAME_BYTES_MAX } from '../wire/index.ts';
import type { Channel, ClientConnection, ClientHandler } from './types.ts';

/** Backoff between attempts to connect to another node. */
export interface BackoffOptions {
  /** The first delay, in milliseconds. Default 20. */
  readonly minMs?: number;
  /** The longest delay, in milliseconds. Default 1,000. */
  readonly maxMs?: number;
}

export interface TransportOptions {
  readonly env: Env;
  readonly self: NodeId;
  readonly clusterId: number;
  /** The address to listen on for other nodes and native clients. */
  readonly listen: Address;
  /**
   * Returns the handler for a new native client, or `undefined` to refuse it. Without this option all clients are
   * refused.
   */
  readonly onClient?: (client: ClientConnection, clientId: string) => ClientHandler | undefined;
  /**
   * Returns a reason to refuse a node of this cluster, or `undefined` to admit it. Default: admit all.
   *
   * Refuse only nodes known to be removed. An unknown node may be a leader that was added while this one was down.
   */
  readonly admit?: (peer: NodeId) => string | undefined;
  /** The lowest protocol version that peers must support. Default: any version that this release supports. */
  readonly peerVersionMin?: () => number;
  /** Channels that are open only to peers with this node's history. See `NodeTransport.setHistory`. */
  readonly historyChannels?: readonly Channel[];
  /**
   * Maximum number of client connections. More are refused as `overloaded`, as are any that would use file descriptors
   * reserved for the log and peers. Default 10,000.
   */
  readonly clientsMax?: number;
  /** Maximum number of connections in their handshake. Beyond it the oldest is closed. Default 256. */
  readonly handshakesMax?: number;
  /** Timeout for connecting and completing the handshake, in milliseconds. Default 2,000. */
  readonly handshakeTimeoutMs?: number;
  /** Interval for pinging silent peers, in milliseconds. Default 500. */
  readonly pingIntervalMs?: number;
  /** A peer is disconnected after this many milliseconds of silence. Default 2,500. */
  readonly silenceMaxMs?: number;
  readonly backoff?: BackoffOptions;
  /** The largest frame accepted. Default `FRAME_BYTES_MAX`. */
  readonly frameBytesMax?: number;
  /** The largest frame accepted from other nodes. Default `frameBytesMax`. */
  readonly peerFrameBytesMax?: number;
}

export type ResolvedTransportOptions = TransportOptions &
  Required<
    Pick<
      TransportOptions,
      | 'clientsMax'
      | 'handshakesMax'
      | 'handshakeTimeoutMs'
      | 'pingIntervalMs'
      | 'silenceMaxMs'
      | 'backoff'
      | 'frameBytesMax'
    >
  >;

export function resolveTransportOptions(options: TransportOptions): ResolvedTransportOptions {
  return {
    clientsMax: 10_000,
    handshakesMax: 256,
    handshakeTimeoutMs: 2_000,
    pingIntervalMs: 500,
    silenceMaxMs: 2_500,
    backoff: {},
    frameBytesMax: FRAME_BYTES_MAX,
    ...options,
  };
}
