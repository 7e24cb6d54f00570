import type { Address, Connection } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';

/**
 * The priority of a frame. Each pair of nodes shares one socket for all groups and services (Joshi, "Patterns of
 * Distributed Systems", Single-Socket Channel).
 *
 * Frames in a lane arrive in order until the connection breaks. `urgent` frames, such as votes and heartbeats, must be
 * small and overtake queued `bulk` frames.
 */
export type Lane = 'urgent' | 'bulk';

/** Identifies the receiving service within a node. All channels are listed in `channels.ts`. */
export type Channel = number;

export interface PeerTransport {
  readonly self: NodeId;
  /** Replaces the list of peers and their addresses. */
  setPeers(peers: ReadonlyMap<NodeId, Address>): void;
  /** Queues a message for this turn's write. It is dropped silently if there is no connection. */
  send(to: NodeId, channel: Channel, lane: Lane, payload: Uint8Array): void;
  /** Like `send`, with the payload in parts that may be shared between peers and must not be modified afterwards. */
  sendParts(to: NodeId, channel: Channel, lane: Lane, parts: readonly Uint8Array[]): void;
  /** The bytes queued for a peer, for flow control. */
  queuedBytes(to: NodeId): number;
  receive(channel: Channel, handler: (from: NodeId, payload: Uint8Array) => void): void;
  /**
   * Sends a request, and calls `done` exactly once. After an error the outcome is unknown unless the error says
   * otherwise.
   *
   * With `isPatient`, the timeout restarts while a large frame is arriving from that peer, which may be the reply or
   * delay it.
   */
  request(
    to: NodeId,
    channel: Channel,
    payload: Uint8Array,
    timeoutMs: number,
    done: (error: Error | undefined, reply: Uint8Array | undefined) => void,
    isPatient?: boolean,
  ): void;
  answer(
    channel: Channel,
    handler: (from: NodeId, payload: Uint8Array, reply: (payload: Uint8Array) => void) => void,
  ): void;
  /** The protocol version negotiated with a peer, or `undefined` while it is not connected. */
  versionOf?(peer: NodeId): number | undefined;
  onReachable(listener: (peer: NodeId, reachable: boolean) => void): Disposable;
  close(): Promise<void>;
}

/** The server's side of a native client's connection, after the handshake. */
export interface ClientConnection {
  readonly connection: Connection;
  send(kind: number, payload: Uint8Array): void;
  /** Lets the payload's buffer be reused. Call it from `frame`, and only if nothing references the payload. */
  release(payload: Uint8Array): void;
  close(reason: string): void;
}
export interface ClientHandler {
  /**
   * Receives a frame of kind `FrameKind.clientFirst` or above. Throw `WireError` to report it as malformed and close.
   */
  frame(kind: number, payload: Uint8Array): void;
  /** Called when a congested connection has drained. */
  drained?(): void;
  closed(): void;
}
