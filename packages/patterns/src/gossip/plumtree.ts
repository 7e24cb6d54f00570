/**
 * Plumtree broadcasts along a self-repairing spanning tree embedded in a random overlay. Each member receives about one
 * copy of a payload, whereas flooding sends one per link.
 *
 * Follows Leitão, Pereira and Rodrigues, "Epidemic Broadcast Trees", SRDS 2007, section 3 (algorithms 1 and 2). Eager
 * peers receive payloads and lazy peers receive `ihave`. A duplicate prunes its link, and a missing payload grafts one.
 * Unlike the paper, the payload store is bounded and the optimisation of section 3.8 is omitted.
 *
 * A membership protocol must supply 3 to 7 symmetric links per member (`peer-up`, `peer-down`). Pure. O(peers) per new
 * payload, O(1) per duplicate.
 */

import { FirstIn } from '../base/first-in.ts';
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface PlumtreeOptions {
  /**
   * How long to wait for a payload announced by `ihave` before requesting it. Should exceed the latency of the longest
   * tree path.
   */
  readonly graftAfterMs: number;
  /** How long to wait before requesting it from the next announcer. Should exceed one round trip. */
  readonly regraftAfterMs: number;
  /**
   * Maximum number of payloads retained to serve grafts and detect duplicates. Also limits the number of missing
   * payloads tracked. Default 10,000.
   */
  readonly maxBodies?: number;
}

export type PlumtreeMessage<Body> =
  | { readonly kind: 'gossip'; readonly id: string; readonly body: Body; readonly round: number }
  | { readonly kind: 'ihave'; readonly id: string; readonly round: number }
  | { readonly kind: 'graft'; readonly id: string; readonly round: number }
  | { readonly kind: 'prune' };

export type PlumtreeInput<Body> =
  /** `id` must never be reused. */
  | { readonly kind: 'broadcast'; readonly id: string; readonly body: Body }
  /** Drops a payload, so that a driver can limit them by size or age. It is then no longer detected as a duplicate. */
  | { readonly kind: 'forget'; readonly id: string }
  | { readonly kind: 'peer-up' | 'peer-down'; readonly peer: string }
  | { readonly kind: 'message'; readonly from: string; readonly message: PlumtreeMessage<Body> }
  | { readonly kind: 'tick' };

export type PlumtreeEffect<Body> =
  | { readonly kind: 'send'; readonly to: string; readonly message: PlumtreeMessage<Body> }
  /** Emitted once per id, on every member except the sender. */
  | { readonly kind: 'deliver'; readonly id: string; readonly body: Body };

interface Missing {
  dueAt: Instant;
  readonly announcers: { readonly peer: string; readonly round: number }[];
}

interface Held<Body> {
  readonly body: Body;
  readonly round: number;
}

/** Broadcasts messages along a self-repairing spanning tree. */
export class Plumtree<Body> {
  readonly #options: PlumtreeOptions;
  readonly #eager = new Set<string>();
  readonly #lazy = new Set<string>();
  readonly #bodies = new Map<string, Held<Body>>();
  readonly #firstBody: FirstIn<string, Held<Body>> = new FirstIn(this.#bodies);
  readonly #missing = new Map<string, Missing>();

  constructor(options: PlumtreeOptions) {
    const { graftAfterMs, regraftAfterMs, maxBodies = 1 } = options;
    assert(
      graftAfterMs > 0 && Number.isFinite(graftAfterMs),
      `graftAfterMs must be above 0 and finite, not ${graftAfterMs}`,
    );
    assert(
      regraftAfterMs > 0 && Number.isFinite(regraftAfterMs),
      `regraftAfterMs must be above 0 and finite, not ${regraftAfterMs}`,
    );
    assert(maxBodies >= 1, `maxBodies must be 1 or more, not ${maxBodies}`);
    this.#options = options;
  }

  get #maxBodies(): number {
    return this.#options.maxBodies ?? 10_000;
  }

  /** The peers that receive payloads, which form the tree's edges. */
  get eagerPeers(): readonly string[] {
    return [...this.#eager];
  }

  get deadline(): Instant | undefined {
    let first: Instant | undefined;
    for (const { dueAt } of this.#missing.values()) if (first === undefined || dueAt < first) first = dueAt;
    return first;
  }

  step(input: PlumtreeInput<Body>, now: Instant, out: PlumtreeEffect<Body>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'broadcast':
        if (!this.#bodies.has(input.id)) this.#passOn(input.id, input.body, 0, '', out);
        return;
      case 'forget':
        this.#bodies.delete(input.id);
        return;
      case 'peer-up':
        if (!this.#lazy.has(input.peer)) this.#eager.add(input.peer);
        return;
      case 'peer-down':
        return this.#down(input.peer);
      case 'message':
        return this.#message(input.from, input.message, now, out);
      case 'tick':
        return this.#tick(now, out);
    }
  }

  #message(from: string, message: PlumtreeMessage<Body>, now: Instant, out: PlumtreeEffect<Body>[]): void {
    // A message can arrive before `peer-up` or after `peer-down`. Only known peers may become links.
    const linked = this.#eager.has(from) || this.#lazy.has(from);
    switch (message.kind) {
      case 'gossip':
        return this.#gossip(from, message, out);
      case 'ihave':
        return this.#announced(from, message.id, message.round, now);
      case 'graft': {
        if (linked) this.#makeEager(from);
        const { id } = message;
        const held = this.#bodies.get(id);
        if (held !== undefined) out.push({ kind: 'send', to: from, message: { kind: 'gossip', id, ...held } });
        return;
      }
      case 'prune':
        if (linked) this.#makeLazy(from);
    }
  }

  #gossip(
    from: string,
    { id, body, round }: PlumtreeMessage<Body> & { kind: 'gossip' },
    out: PlumtreeEffect<Body>[],
  ): void {
    const linked = this.#eager.has(from) || this.#lazy.has(from);
    if (this.#bodies.has(id)) {
      if (linked) this.#makeLazy(from);
      out.push({ kind: 'send', to: from, message: { kind: 'prune' } });
      return;
    }
    this.#missing.delete(id);
    if (linked) this.#makeEager(from);
    out.push({ kind: 'deliver', id, body });
    this.#passOn(id, body, round + 1, from, out);
  }

  #passOn(id: string, body: Body, round: number, from: string, out: PlumtreeEffect<Body>[]): void {
    this.#bodies.set(id, { body, round });
    if (this.#bodies.size > this.#maxBodies) this.#firstBody.take();
    for (const to of this.#eager)
      if (to !== from) out.push({ kind: 'send', to, message: { kind: 'gossip', id, body, round } });
    for (const to of this.#lazy) if (to !== from) out.push({ kind: 'send', to, message: { kind: 'ihave', id, round } });
  }

  #announced(peer: string, id: string, round: number, now: Instant): void {
    if (this.#bodies.has(id)) return;
    const missing = this.#missing.get(id);
    if (missing === undefined) {
      if (this.#missing.size >= this.#maxBodies) return;
      const dueAt = Instant.add(now, this.#options.graftAfterMs);
      this.#missing.set(id, { dueAt, announcers: [{ peer, round }] });
    } else if (!missing.announcers.some((announcer) => announcer.peer === peer)) {
      missing.announcers.push({ peer, round });
    }
  }

  #tick(now: Instant, out: PlumtreeEffect<Body>[]): void {
    for (const [id, missing] of this.#missing) {
      if (now < missing.dueAt) continue;
      const announcer = missing.announcers.shift();
      if (announcer === undefined) {
        // No announcer is left. A later announcement restarts the process.
        this.#missing.delete(id);
        continue;
      }
      missing.dueAt = Instant.add(now, this.#options.regraftAfterMs);
      const { peer, round } = announcer;
      if (this.#lazy.has(peer)) this.#makeEager(peer);
      out.push({ kind: 'send', to: peer, message: { kind: 'graft', id, round } });
    }
  }

  #down(peer: string): void {
    this.#eager.delete(peer);
    this.#lazy.delete(peer);
    for (const missing of this.#missing.values()) {
      const at = missing.announcers.findIndex((announcer) => announcer.peer === peer);
      if (at >= 0) missing.announcers.splice(at, 1);
    }
  }

  #makeEager(peer: string): void {
    this.#lazy.delete(peer);
    this.#eager.add(peer);
  }

  #makeLazy(peer: string): void {
    this.#eager.delete(peer);
    this.#lazy.add(peer);
  }
}
