/**
 * Retains the messages that a publisher has sent through the tree, until all connected peers have acknowledged them. A
 * slow or crashed relay therefore delays messages but loses none, and the publisher knows the backlog of the slowest
 * peer.
 */
import type { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';

/** A peer that makes no progress for this long is sent the remaining messages directly. */
const RESEND_MS = 600;

/** Returns false if the connection has no room for the message. */
type Send = (to: NodeId, payload: Uint8Array) => boolean;

interface Retained {
  readonly number: number;
  /** The message as it would be sent directly. */
  readonly payload: Uint8Array;
}

interface Progress {
  has: number;
  stuckSince: Instant | undefined;
}

export class Outbox {
  readonly #send: Send;
  readonly #progress: Map<NodeId, Progress> = new Map();
  #retained: Retained[] = [];
  #bytes = 0;

  constructor(send: Send) {
    this.#send = send;
  }

  /** The size of the unacknowledged messages. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds a peer, which must receive the messages after `published`. */
  add(peer: NodeId, published: number): void {
    this.#progress.set(peer, { has: published, stuckSince: undefined });
  }

  remove(peer: NodeId): void {
    this.#progress.delete(peer);
    this.#trim();
  }

  keep(number: number, payload: Uint8Array): void {
    this.#retained.push({ number, payload });
    this.#bytes += payload.length;
  }

  acknowledged(peer: NodeId, number: number): void {
    const progress = this.#progress.get(peer);
    if (progress === undefined || number <= progress.has) return;
    progress.has = number;
    progress.stuckSince = undefined;
    this.#trim();
  }

  /** Must be called periodically while there are unacknowledged messages. */
  tick(now: Instant): void {
    const newest = this.#retained.at(-1)?.number ?? 0;
    for (const [peer, progress] of this.#progress) {
      if (progress.has >= newest) continue;
      progress.stuckSince ??= now;
      if (now - progress.stuckSince >= RESEND_MS) this.#sendRest(peer, progress);
    }
    this.#trim();
  }

  /** Sends all unacknowledged messages directly, before the process stops. */
  flush(): void {
    for (const [peer, progress] of this.#progress) this.#sendRest(peer, progress);
    this.#trim();
  }

  /** These messages count as acknowledged, because the connection is reliable. */
  #sendRest(peer: NodeId, progress: Progress): void {
    for (const { number, payload } of this.#retained) {
      if (number <= progress.has) continue;
      if (!this.#send(peer, payload)) return;
      progress.has = number;
    }
    progress.stuckSince = undefined;
  }

  #trim(): void {
    let least = Number.POSITIVE_INFINITY;
    for (const { has } of this.#progress.values()) least = Math.min(least, has);
    if ((this.#retained[0]?.number ?? Number.POSITIVE_INFINITY) > least) return;
    this.#retained = this.#retained.filter(({ number }) => number > least);
    this.#bytes = this.#retained.reduce((sum, { payload }) => sum + payload.length, 0);
  }
}
