/** A broadcast tree for each publisher: in one for all, those who publish at the same time would prune each other's branches. */
import type { Instant } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { Plumtree, type PlumtreeEffect, type PlumtreeInput, type PlumtreeMessage } from '@quorate/patterns/gossip';

/** Bodies are kept for those who ask for them: so long, so many, and so much of all publishers together. */
const KEPT_MS = 3000;
const KEPT_MAX = 20_000;
const KEPT_BYTES_MAX = 32 * 1024 * 1024;
const TIMES = { graftAfterMs: 200, regraftAfterMs: 100, maxBodies: KEPT_MAX + 1 } as const;

export interface TreesOwner {
  neighbours(): readonly NodeId[];
  send(to: NodeId, run: number, message: PlumtreeMessage<Uint8Array>): void;
  deliver(run: number, number: number, body: Uint8Array): void;
}

interface Tree {
  readonly run: number;
  readonly kernel: Plumtree<Uint8Array>;
  /** What comes with a number up to this one is not passed on: it might go round for ever. */
  forgotten: number;
}

interface Kept {
  readonly tree: Tree;
  readonly number: number;
  readonly sizeBytes: number;
  readonly at: Instant;
}

export class Trees {
  readonly #owner: TreesOwner;
  readonly #trees: Map<number, Tree> = new Map();
  /** From `#first` on, the oldest first. */
  #kept: Kept[] = [];
  #first = 0;
  #keptBytes = 0;

  constructor(owner: TreesOwner) {
    this.#owner = owner;
  }

  /** Whether `look` has something to do, now or later. */
  get isBusy(): boolean {
    return (
      this.#first < this.#kept.length || [...this.#trees.values()].some(({ kernel }) => kernel.deadline !== undefined)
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

  look(now: Instant): void {
    for (const tree of this.#trees.values()) this.#step(tree, { kind: 'tick' }, now);
    this.#trim(now);
  }

  /** Its publisher is long gone. */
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
    // Afterwards: others are not to wait for the listeners here.
    for (const effect of out) {
      if (effect.kind !== 'deliver') continue;
      const number = Number(effect.id);
      this.#keep({ tree, number, sizeBytes: effect.body.length, at: now });
      this.#owner.deliver(tree.run, number, effect.body);
    }
  }

  #keep(kept: Kept): void {
    this.#kept.push(kept);
    this.#keptBytes += kept.sizeBytes;
    this.#trim(kept.at);
  }

  #trim(now: Instant): void {
    for (; this.#first < this.#kept.length; this.#first++) {
      const { tree, number, sizeBytes, at } = this.#kept[this.#first]!;
      const hasRoom = this.#kept.length - this.#first <= KEPT_MAX && this.#keptBytes <= KEPT_BYTES_MAX;
      if (hasRoom && now - at < KEPT_MS) break;
      this.#step(tree, { kind: 'forget', id: String(number) }, now);
      tree.forgotten = Math.max(tree.forgotten, number);
      this.#keptBytes -= sizeBytes;
    }
    if (2 * this.#first <= this.#kept.length) return;
    this.#kept = this.#kept.slice(this.#first);
    this.#first = 0;
  }
}
