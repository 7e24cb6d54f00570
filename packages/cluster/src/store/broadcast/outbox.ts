/**
 * What a publisher has given to the tree, until all whom it reaches have said that they have it. So a process in between that is slow, or dies, costs time and no message; and the
 * publisher knows how far the slowest is behind.
 */
import type { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';

/** Who gets no further for so long is sent the rest directly. */
const PATIENCE_MS = 600;

/** False when the connection has no room for it now. */
type Send = (to: NodeId, payload: Uint8Array) => boolean;

interface Kept {
  readonly number: number;
  /** As it is sent directly. */
  readonly payload: Uint8Array;
}

interface Progress {
  has: number;
  stuckSince: Instant | undefined;
}

export class Outbox {
  readonly #send: Send;
  readonly #progress: Map<NodeId, Progress> = new Map();
  #kept: Kept[] = [];
  #bytes = 0;

  constructor(send: Send) {
    this.#send = send;
  }

  /** That somebody may lack. */
  get bytes(): number {
    return this.#bytes;
  }

  /** It is owed those after `published`. */
  add(peer: NodeId, published: number): void {
    this.#progress.set(peer, { has: published, stuckSince: undefined });
  }

  remove(peer: NodeId): void {
    this.#progress.delete(peer);
    this.#trim();
  }

  keep(number: number, payload: Uint8Array): void {
    this.#kept.push({ number, payload });
    this.#bytes += payload.length;
  }

  acknowledged(peer: NodeId, number: number): void {
    const progress = this.#progress.get(peer);
    if (progress === undefined || number <= progress.has) return;
    progress.has = number;
    progress.stuckSince = undefined;
    this.#trim();
  }

  /** To be called from time to time while it has any. */
  look(now: Instant): void {
    const newest = this.#kept.at(-1)?.number ?? 0;
    for (const [peer, progress] of this.#progress) {
      if (progress.has >= newest) continue;
      progress.stuckSince ??= now;
      if (now - progress.stuckSince >= PATIENCE_MS) this.#sendRest(peer, progress);
    }
    this.#trim();
  }

  /** Leaves nothing to the tree: for a process that stops. */
  flush(): void {
    for (const [peer, progress] of this.#progress) this.#sendRest(peer, progress);
    this.#trim();
  }

  /** From then on the connection sees to them. */
  #sendRest(peer: NodeId, progress: Progress): void {
    for (const { number, payload } of this.#kept) {
      if (number <= progress.has) continue;
      if (!this.#send(peer, payload)) return;
      progress.has = number;
    }
    progress.stuckSince = undefined;
  }

  #trim(): void {
    let least = Number.POSITIVE_INFINITY;
    for (const { has } of this.#progress.values()) least = Math.min(least, has);
    if ((this.#kept[0]?.number ?? Number.POSITIVE_INFINITY) > least) return;
    this.#kept = this.#kept.filter(({ number }) => number > least);
    this.#bytes = this.#kept.reduce((sum, { payload }) => sum + payload.length, 0);
  }
}
