import { type Address, Histogram } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { ReconnectBackoff } from '../protocol/reconnect-backoff.ts';
import type { OutgoingHandshake } from './outgoing-handshake.ts';
import type { PeerLink } from './peer-link.ts';

/**
 * The connection state for one other node. Both sides dial, so that a node also reaches those that do not know it yet.
 * `keepsOwn` makes both choose the same of two connections.
 *
 *     no link --dial / accept--> link --lost--> pause (backoff) --> no link
 */
export class Peer {
  readonly id: NodeId;
  readonly pauses: ReconnectBackoff;
  /** `undefined` for a node that connected to us but is not in the peer list. It is never dialled. */
  address: Address | undefined;
  link: PeerLink | undefined;
  dialling: OutgoingHandshake | undefined;
  /** The backoff timer, while the next attempt is delayed. */
  pause: Disposable | undefined;
  /** Ping round-trip times. */
  readonly roundTrips: Histogram = Histogram.doubling(0.0001, 16);
  /** The number of messages that could not be sent. */
  unsent = 0;
  /** Whether the last attempt to connect showed that the node has another history. */
  isRival = false;

  constructor(id: NodeId, pauses: ReconnectBackoff) {
    this.id = id;
    this.pauses = pauses;
  }

  /**
   * Whether to keep our own connection or attempt, and refuse an incoming one from this node.
   *
   * If both sides dial at once, the connection dialled by the lower id is kept. An existing connection that this node
   * dialled itself, or that dates from before its restart, is replaced.
   */
  keepsOwn(self: NodeId, incarnation: number): boolean {
    if (self > this.id) return false;
    if (this.link !== undefined) return this.link.dialled && this.link.incarnation === incarnation;
    return this.dialling?.helloSent === true;
  }
}
