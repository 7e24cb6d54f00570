/**
 * Rumour mongering: a member forwards a new rumour until it has contacted too many members that already know it.
 *
 * Follows Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", PODC 1987, section 1.4, with its
 * variants: push or pull, counter or coin, and feedback or blind. A few members may never be reached, so back it up
 * with anti-entropy.
 *
 *     unknown --heard--> hot --lost interest--> cold --maxRumours newer ones--> forgotten
 *
 * Pure; randomness is injected. A round is O(hot rumours) per peer, and a message is O(its rumours).
 */

import { FirstIn } from '../base/first-in.ts';
import { assert, Instant, type RandomNumber } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { choosePeers } from './peers.ts';

export interface RumourOptions {
  readonly self: string;
  readonly members: readonly string[];
  readonly random: RandomNumber;
  readonly intervalMs: number;
  /** Default `push`. Pull sends a request every round, so it pays off only when updates are frequent. */
  readonly mode?: 'push' | 'pull' | 'push-pull';
  /**
   * When to stop spreading a rumour. `counter`: after `k` contacts or, with feedback, `k` consecutive rounds of only
   * redundant contacts. `coin`: with probability 1/k each time. Default `counter`.
   */
  readonly stop?: 'counter' | 'coin';
  /** The parameter of the `stop` rule. Default 3. */
  readonly k?: number;
  /** If true, only contacts with members that already knew the rumour count towards `stop`. Default true. */
  readonly feedback?: boolean;
  /** Peers contacted per round. Default 1. */
  readonly fanout?: number;
  /**
   * Maximum number of remembered rumours. The oldest is evicted first, and counts as new if it is received again.
   * Default 10,000.
   */
  readonly maxRumours?: number;
}

export interface Rumour<Body> {
  readonly id: string;
  readonly body: Body;
}

export type RumourMessage<Body> =
  | { readonly kind: 'rumours'; readonly rumours: readonly Rumour<Body>[]; readonly pull: boolean }
  /** The response to `rumours`, listing which were already known and which were new. */
  | { readonly kind: 'feedback'; readonly known: readonly string[]; readonly fresh: readonly string[] };

export type RumourInput<Body> =
  | { readonly kind: 'spread'; readonly rumour: Rumour<Body> }
  | { readonly kind: 'members'; readonly members: readonly string[] }
  | { readonly kind: 'message'; readonly from: string; readonly message: RumourMessage<Body> }
  | { readonly kind: 'tick' };

export type RumourEffect<Body> =
  | { readonly kind: 'send'; readonly to: string; readonly message: RumourMessage<Body> }
  /** A rumour was received for the first time. */
  | { readonly kind: 'heard'; readonly rumour: Rumour<Body> };

interface Hot<Body> {
  readonly rumour: Rumour<Body>;
  contacts: number;
  /** This round's feedback: whether any peer needed the rumour, and whether any already knew it. */
  needed: boolean;
  knownAlready: boolean;
}

/**
 * Spreads rumours to random peers until most members know them.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/broadcast/trees.ts.
 */
export class RumourMonger<Body> {
  readonly #options: Required<RumourOptions>;
  readonly #known = new Map<string, true>();
  readonly #firstKnown: FirstIn<string, true> = new FirstIn(this.#known);
  readonly #hot = new Map<string, Hot<Body>>();
  #members: readonly string[];
  #nextAt: Instant;

  constructor(options: RumourOptions, now: Instant) {
    const defaults = { mode: 'push', stop: 'counter', k: 3, feedback: true, fanout: 1, maxRumours: 10_000 } as const;
    this.#options = { ...defaults, ...options };
    assert(this.#options.k >= 1, `k must be 1 or more, not ${this.#options.k}`);
    const { intervalMs, fanout } = this.#options;
    assert(intervalMs > 0 && Number.isFinite(intervalMs), `intervalMs must be above 0 and finite, not ${intervalMs}`);
    assert(Number.isInteger(fanout) && fanout >= 1, `fanout must be an integer of 1 or more, not ${fanout}`);
    expectTime(now);
    assert(this.#options.maxRumours >= 1, `maxRumours must be 1 or more, not ${this.#options.maxRumours}`);
    this.#members = options.members;
    this.#nextAt = Instant.add(now, this.#options.intervalMs);
  }

  knows(id: string): boolean {
    return this.#known.has(id);
  }

  /** Number of rumours still being spread. */
  get hot(): number {
    return this.#hot.size;
  }

  /** When the next round is due. Undefined in push mode while there are no hot rumours. */
  get deadline(): Instant | undefined {
    return this.#hot.size > 0 || this.#options.mode !== 'push' ? this.#nextAt : undefined;
  }

  step(input: RumourInput<Body>, now: Instant, out: RumourEffect<Body>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'spread':
        if (this.#hot.size === 0 && this.#options.mode === 'push') this.#nextAt = now;
        this.#hear(input.rumour);
        return;
      case 'members':
        this.#members = input.members;
        return;
      case 'message':
        if (input.message.kind === 'feedback') return this.#feedback(input.message);
        return this.#rumours(input.from, input.message, now, out);
      case 'tick':
        if (now >= this.#nextAt) this.#round(now, out);
    }
  }

  #round(now: Instant, out: RumourEffect<Body>[]): void {
    const { self, random, fanout, mode, intervalMs } = this.#options;
    this.#nextAt = Instant.add(now, intervalMs);
    const pull = mode !== 'push';
    this.#judge();
    for (const to of choosePeers(random, { self, members: this.#members }, fanout)) {
      const rumours = mode === 'pull' ? [] : this.#offer();
      if (rumours.length > 0 || pull) out.push({ kind: 'send', to, message: { kind: 'rumours', rumours, pull } });
    }
  }

  #rumours(
    from: string,
    message: RumourMessage<Body> & { kind: 'rumours' },
    now: Instant,
    out: RumourEffect<Body>[],
  ): void {
    const known: string[] = [];
    const fresh: string[] = [];
    // Build the reply before adding the received rumours, so that they are not echoed to the sender.
    const answer = message.pull ? this.#offer() : [];
    for (const rumour of message.rumours) {
      if (this.#known.has(rumour.id)) {
        known.push(rumour.id);
        continue;
      }
      fresh.push(rumour.id);
      if (this.#hot.size === 0 && this.#options.mode === 'push')
        this.#nextAt = Instant.add(now, this.#options.intervalMs);
      this.#hear(rumour);
      out.push({ kind: 'heard', rumour });
    }
    if (this.#options.feedback && message.rumours.length > 0)
      out.push({ kind: 'send', to: from, message: { kind: 'feedback', known, fresh } });
    if (answer.length > 0)
      out.push({ kind: 'send', to: from, message: { kind: 'rumours', rumours: answer, pull: false } });
  }

  /** Returns the hot rumours for one contact. Without feedback, each contact counts towards `stop`. */
  #offer(): Rumour<Body>[] {
    const rumours: Rumour<Body>[] = [];
    for (const hot of this.#hot.values()) {
      rumours.push(hot.rumour);
      if (!this.#options.feedback) this.#cool(hot);
    }
    return rumours;
  }

  #feedback({ known, fresh }: RumourMessage<Body> & { kind: 'feedback' }): void {
    for (const id of known) {
      const hot = this.#hot.get(id);
      if (hot !== undefined) hot.knownAlready = true;
    }
    for (const id of fresh) {
      const hot = this.#hot.get(id);
      if (hot !== undefined) hot.needed = true;
    }
  }

  /** Applies the last round's feedback. A rumour's counter is reset if any peer needed it. */
  #judge(): void {
    for (const hot of this.#hot.values()) {
      if (hot.needed) hot.contacts = 0;
      else if (hot.knownAlready) this.#cool(hot);
      hot.needed = false;
      hot.knownAlready = false;
    }
  }

  #cool(hot: Hot<Body>): void {
    const { stop, k, random } = this.#options;
    hot.contacts += 1;
    const lost = stop === 'counter' ? hot.contacts >= k : random() < 1 / k;
    if (lost) this.#hot.delete(hot.rumour.id);
  }

  #hear(rumour: Rumour<Body>): void {
    if (this.#known.has(rumour.id)) return;
    this.#known.set(rumour.id, true);
    this.#hot.set(rumour.id, { rumour, contacts: 0, needed: false, knownAlready: false });
    if (this.#known.size > this.#options.maxRumours) this.#hot.delete(this.#firstKnown.take()![0]);
  }
}
