/**
 * The overlay on which broadcast trees are built. A process's neighbours are three connected peers that it has chosen,
 * and the peers that have chosen it.
 */
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { hashKey } from '@quorate/patterns/partitioning';

/**
 * With three random choices each, the overlay is almost certainly connected. If it is not, the publisher resends
 * directly.
 */
const CHOSEN = 3;

export interface NeighboursOwner {
  /** The peer must be notified. */
  chose(peer: NodeId, kind: 'link' | 'unlink'): void;
  changed(peer: NodeId, kind: 'peer-up' | 'peer-down'): void;
}

export class Neighbours {
  readonly #self: NodeId;
  readonly #owner: NeighboursOwner;
  /** Each peer's rank is a hash, so it does not change when other peers come and go. */
  readonly #candidates: Map<NodeId, number> = new Map();
  readonly #chosenBy: Set<NodeId> = new Set();
  #chosen: readonly NodeId[] = [];
  #all: readonly NodeId[] = [];

  constructor(self: NodeId, owner: NeighboursOwner) {
    this.#self = self;
    this.#owner = owner;
  }

  get all(): readonly NodeId[] {
    return this.#all;
  }

  add(peer: NodeId): void {
    this.#candidates.set(peer, hashKey(`${this.#self} ${peer}`));
    this.#review();
  }

  remove(peer: NodeId): void {
    this.#candidates.delete(peer);
    this.#chosenBy.delete(peer);
    this.#review();
  }

  told(peer: NodeId, kind: 'link' | 'unlink'): void {
    if (kind === 'link') this.#chosenBy.add(peer);
    else this.#chosenBy.delete(peer);
    this.#review();
  }

  #review(): void {
    const ranked = [...this.#candidates].sort(([, a], [, b]) => a - b);
    const chosen = ranked.slice(0, CHOSEN).map(([peer]) => peer);
    const all = [...new Set([...chosen, ...this.#chosenBy])];
    for (const peer of without(chosen, this.#chosen)) this.#owner.chose(peer, 'link');
    for (const peer of without(this.#chosen, chosen)) if (this.#candidates.has(peer)) this.#owner.chose(peer, 'unlink');
    for (const peer of without(all, this.#all)) this.#owner.changed(peer, 'peer-up');
    for (const peer of without(this.#all, all)) this.#owner.changed(peer, 'peer-down');
    this.#chosen = chosen;
    this.#all = all;
  }
}

const without = (these: readonly NodeId[], those: readonly NodeId[]): NodeId[] =>
  these.filter((peer) => !those.includes(peer));
