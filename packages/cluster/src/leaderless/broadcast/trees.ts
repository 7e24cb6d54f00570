/** One broadcast tree per publisher. In a shared tree, concurrent publishers would prune each other's branches. */
import type { Instant } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { Plumtree, type PlumtreeEffect, type PlumtreeInput, type PlumtreeMessage } from '@quorate/patterns/gossip';

/** Limits on the message bodies that are retained for graft requests: age, count and size, over all publishers. */
const RETAINED_MS = 3000;
const RETAINED_MAX = 20_000;
const RETAINED_BYTES_MAX = 32 * 1024 * 1024;
const TIMES = { graftAfterMs: 200, regraftAfterMs: 100, maxBodies: RETAINED_MAX + 1 } as const;

export interface TreesOwner {
  neighbours(): readonly NodeId[];
  send(to: NodeId, run: number, message: PlumtreeMessage<Uint8Array>): void;
  deliver(run: number, number: number, body: Uint8Array): void;
}

interface Tree {
  readonly run: number;
  readonly kernel: Plumtree<Uint8Array>;
  /** Messages up to this number are not forwarded, because they could circulate forever. */
  forgotten: number;
}

interface Retained {
  readonly tree: Tree;
  readonly number: number;
  readonly sizeBytes: number;
  readonly at: Instant;
}

export class Trees {
  readonly #owner: TreesOwner;
  readonly #trees: Map<number, Tree> = new Map();
  /** A queue that starts at `#first`, oldest first. */
  #retained: Retained[] = [];
  #first = 0;
  #retainedBytes = 0;

  constructor(owner: TreesOwner) {
    this.#owner = owner;
  }

  /** Whether a later tick has work to do. */
  get isBusy(): boolean {
    return (
      this.#first < this.#retained.length ||
      [...this.#trees.values()].some(({ kernel }) => kernel.deadline !== undefined)
    );
  }

  broadcast(run: number, number: number, body: Uint8Array, now: Instant): void {
    const tree = this.#of(run, now);
    this.#step(tree, { kind: 'broadcast', id: String(number), body }, now);
    this.#keep({ tree, number, sizeBytes: body.length, at: now });
  }

  receive(from: NodeId, run: number, message: PlumtreeMessage<Uint8Array>, now: Instant): void {
    const tree = this.#of(run, now);
    const isLate = (message.kind === 'gossip' || message.kind === 'ihave') && Number(message.id) <= tree.forgotten;
    if (!isLate) this.#step(tree, { kind: 'message', from: String(from), message }, now);
    else if (message.kind === 'gossip') this.#owner.deliver(run, Number(message.id), message.body);
  }

  changed(peer: NodeId, kind: 'peer-up' | 'peer-down', now: Instant): void {
    for (const tree of this.#trees.values()) this.#step(tree, { kind, peer: String(peer) }, now);
  }

  tick(now: Instant): void {
    for (const tree of this.#trees.values()) this.#step(tree, { kind: 'tick' }, now);
    this.#trim(now);
  }

  /** Discards the tree of a publisher that left long ago. */
  drop(run: number): void {
    this.#trees.delete(run);
  }

  #of(run: number, now: Instant): Tree {
    const found = this.#trees.get(run);
    if (found !== undefined) return found;
    const tree = { run, kernel: new Plumtree<Uint8Array>(TIMES), forgotten: 0 };
    this.#trees.set(run, tree);
    for (const peer of this.#owner.neighbours()) this.#step(tree, { kind: 'peer-up', peer: String(peer) }, now);
    return tree;
  }

  #step(tree: Tree, input: PlumtreeInput<Uint8Array>, now: Instant): void {
    const out: PlumtreeEffect<Uint8Array>[] = [];
    tree.kernel.step(input, now, out);
    for (const effect of out)
      if (effect.kind === 'send') this.#owner.send(NodeId.of(Number(effect.to)), tree.run, effect.message);
    // Deliver last, so that local listeners do not delay forwarding.
    for (const effect of out) {
      if (effect.kind !== 'deliver') continue;
      const number = Number(effect.id);
      this.#keep({ tree, number, sizeBytes: effect.body.length, at: now });
      this.#owner.deliver(tree.run, number, effect.body);
    }
  }

  #keep(retained: Retained): void {
    this.#retained.push(retained);
    this.#retainedBytes += retained.sizeBytes;
    this.#trim(retained.at);
  }

  #trim(now: Instant): void {
    for (; this.#first < this.#retained.length; this.#first++) {
      const { tree, number, sizeBytes, at } = this.#retained[this.#first]!;
      const hasRoom = this.#retained.length - this.#first <= RETAINED_MAX && this.#retainedBytes <= RETAINED_BYTES_MAX;
      if (hasRoom && now - at < RETAINED_MS) break;
      this.#step(tree, { kind: 'forget', id: String(number) }, now);
      tree.forgotten = Math.max(tree.forgotten, number);
      this.#retainedBytes -= sizeBytes;
    }
    if (2 * this.#first <= this.#retained.length) return;
    this.#retained = this.#retained.slice(this.#first);
    this.#first = 0;
  }
}
