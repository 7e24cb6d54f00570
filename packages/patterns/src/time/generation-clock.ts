/**
 * Generation clock: a number that increases with every leadership and is sent with every request, so that requests from
 * a deposed leader can be rejected. Joshi, "Patterns of Distributed Systems", 2023, chapter "Generation Clock". Also
 * known as a term (Raft, section 5.1), epoch (ZooKeeper) or ballot.
 *
 *                 stand                   persisted                    won
 *     following ---------> standing ------------------> candidate ----------> leading
 *        ^                    |                             |                    |
 *        +--------------------+-----------------------------+--------------------+   a higher generation is seen
 *
 * A generation must be durable *before* it is revealed to another node, or a restart could use it twice. The `canvass`
 * and `accepted` effects are therefore emitted only after their generation is on disk.
 *
 * Pure. The election itself is external, for example a quorum vote, a lease or a consensus store.
 */
import { assert } from '../base/index.ts';

export type GenerationRole = 'following' | 'standing' | 'candidate' | 'leading';

export type GenerationInput =
  /**
   * Starts an election with the next generation. If the previous attempt is not yet durable, its generation is reused.
   */
  | { readonly kind: 'stand' }
  /** `generation` is now durable on this node. */
  | { readonly kind: 'persisted'; readonly generation: number }
  /** This node has won the election for `generation`. */
  | { readonly kind: 'won'; readonly generation: number }
  /** A request or response with a generation has arrived. `id` is echoed in the `accepted` or `refused` effect. */
  | { readonly kind: 'seen'; readonly id: number; readonly generation: number };

export type GenerationEffect =
  /** Write the generation durably, then report `persisted`. */
  | { readonly kind: 'persist'; readonly generation: number }
  /** Request votes for this generation. */
  | { readonly kind: 'canvass'; readonly generation: number }
  /** This node is the leader. Attach this generation to everything it sends. */
  | { readonly kind: 'lead'; readonly generation: number }
  /** Stop acting as leader or candidate, because the higher `generation` exists. */
  | { readonly kind: 'step-down'; readonly generation: number }
  | { readonly kind: 'accepted'; readonly id: number; readonly generation: number }
  /** The sender is stale. Respond with `generation`, the current one. */
  | { readonly kind: 'refused'; readonly id: number; readonly generation: number };

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class GenerationClock {
  #generation: number;
  #durable: number;
  #role: GenerationRole = 'following';
  /** Requests that wait for their generation to become durable. Bounded by the arrivals during one disk write. */
  #waiting: { id: number; generation: number }[] = [];

  /** @param generation The generation stored on disk, or 0 for a new node. */
  constructor(generation: number = 0) {
    expectGeneration(generation);
    this.#generation = generation;
    this.#durable = generation;
  }

  /** The highest generation seen. */
  get generation(): number {
    return this.#generation;
  }

  get role(): GenerationRole {
    return this.#role;
  }

  /** Handles one input. Throws for an invalid generation such as NaN, whose request would otherwise wait forever. */
  step(input: GenerationInput, out: GenerationEffect[]): void {
    if (input.kind !== 'stand') expectGeneration(input.generation);
    switch (input.kind) {
      case 'stand':
        return this.#stand(out);
      case 'persisted':
        return this.#persisted(input.generation, out);
      case 'won':
        return this.#won(input.generation, out);
      case 'seen':
        return this.#seen(input.id, input.generation, out);
    }
  }

  #stand(out: GenerationEffect[]): void {
    if (this.#role === 'leading') return;
    // Reuse a generation that is not yet durable, since no other node has seen it. Otherwise a node whose elections
    // time out faster than its disk writes would never become a candidate.
    if (this.#role !== 'standing') {
      expectGeneration(this.#generation + 1);
      this.#generation += 1;
      this.#role = 'standing';
    }
    out.push({ kind: 'persist', generation: this.#generation });
  }

  #persisted(generation: number, out: GenerationEffect[]): void {
    this.#durable = Math.max(this.#durable, generation);
    if (this.#role === 'standing' && this.#durable >= this.#generation) {
      this.#role = 'candidate';
      out.push({ kind: 'canvass', generation: this.#generation });
    }
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { id, generation: seen } of waiting) this.#answer(id, seen, out);
  }

  #won(generation: number, out: GenerationEffect[]): void {
    // Ignore a late win, because a higher generation has been seen since.
    if (this.#role !== 'candidate' || generation !== this.#generation) return;
    this.#role = 'leading';
    out.push({ kind: 'lead', generation });
  }

  #seen(id: number, generation: number, out: GenerationEffect[]): void {
    if (generation > this.#generation) {
      this.#generation = generation;
      if (this.#role !== 'following') out.push({ kind: 'step-down', generation });
      this.#role = 'following';
      out.push({ kind: 'persist', generation });
    }
    this.#answer(id, generation, out);
  }

  #answer(id: number, generation: number, out: GenerationEffect[]): void {
    if (generation < this.#generation) out.push({ kind: 'refused', id, generation: this.#generation });
    else if (generation <= this.#durable) out.push({ kind: 'accepted', id, generation });
    else this.#waiting.push({ id, generation });
  }
}

function expectGeneration(generation: number): void {
  assert(
    Number.isSafeInteger(generation) && generation >= 0,
    'a generation must be a safe integer that is not negative',
  );
}
