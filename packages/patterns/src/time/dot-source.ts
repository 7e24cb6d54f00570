/**
 * Issues unique dots, even across crashes and disk loss. Counters are reserved in advance on disk, so one write covers
 * `reserveCount` dots. If the stored reservation cannot be trusted, the node becomes a new actor with a new epoch.
 *
 * This prevents Riak's "kv679" defect (dots reused after a coordinator lost its data) by Riak's fix, the actor epoch.
 *
 *     opened or lost --> reserving --persisted--> issuing --(half of the reservation used)--> issuing and reserving
 *
 * `next()` returns undefined until the first reservation is durable, and whenever the durable reservation is used up.
 *
 * Pure: the caller durably writes each `persist` effect and then reports `persisted`.
 */
import { assert } from '../base/index.ts';
import { ActorId, type Dot } from './dot.ts';

/** The durable record that every counter of `epoch` up to `limit` may have been issued. */
export interface DotReservation {
  readonly epoch: number;
  readonly limit: number;
}

export type DotSourceInput =
  /** Storage was opened and holds the last persisted reservation. Do not use this for a restored backup. */
  | { readonly kind: 'opened'; readonly stored: DotReservation }
  /** Storage is new, corrupt or restored, so the used counters are unknown. `epoch` must be new for this node. */
  | { readonly kind: 'lost'; readonly epoch: number }
  /** The reservation from a `persist` effect is now durable. */
  | { readonly kind: 'persisted'; readonly reservation: DotReservation };

export interface DotSourceEffect {
  readonly kind: 'persist';
  readonly reservation: DotReservation;
}

export interface DotSourceOptions {
  readonly node: string;
  /** Dots reserved per disk write. A crash skips at most this many counters. Default 1,024. */
  readonly reserveCount?: number;
}

/** Invariant: last <= durable <= asked. */
interface Counting {
  readonly actor: ActorId;
  readonly epoch: number;
  last: number;
  durable: number;
  asked: number;
}

export class DotSource {
  readonly #node: string;
  readonly #reserveCount: number;
  /** Undefined until the `opened` or `lost` input. */
  #counting: Counting | undefined;

  constructor(options: DotSourceOptions) {
    this.#node = options.node;
    this.#reserveCount = options.reserveCount ?? 1024;
    assert(
      Number.isSafeInteger(this.#reserveCount) && this.#reserveCount > 0,
      'reserveCount must be an integer above 0',
    );
  }

  /** The actor of the issued dots. Undefined until the `opened` or `lost` input. */
  get actor(): ActorId | undefined {
    return this.#counting?.actor;
  }

  step(input: DotSourceInput, out: DotSourceEffect[]): void {
    switch (input.kind) {
      case 'opened':
        return this.#begin(input.stored, out);
      case 'lost':
        return this.#begin({ epoch: input.epoch, limit: 0 }, out);
      case 'persisted':
        return this.#persisted(input.reservation);
    }
  }

  /**
   * Returns the next dot, or undefined if no durable reservation covers it. In that case, retry after `persisted`. May
   * emit a `persist` effect. O(1).
   */
  next(out: DotSourceEffect[]): Dot | undefined {
    const counting = this.#counting;
    if (counting === undefined) return undefined;
    if (counting.asked - counting.last <= this.#reserveCount / 2) this.#reserve(counting, out);
    if (counting.last >= counting.durable) return undefined;
    counting.last += 1;
    return { actor: counting.actor, counter: counting.last };
  }

  /** Starts counting after `limit`, because all counters up to it may have been issued. */
  #begin({ epoch, limit }: DotReservation, out: DotSourceEffect[]): void {
    expectLimit(limit);
    const counting = { actor: ActorId.of(this.#node, epoch), epoch, last: limit, durable: limit, asked: limit };
    this.#counting = counting;
    this.#reserve(counting, out);
  }

  #persisted({ epoch, limit }: DotReservation): void {
    expectLimit(limit);
    const counting = this.#counting;
    // Ignore a late confirmation from an earlier epoch.
    if (counting?.epoch === epoch) counting.durable = Math.max(counting.durable, limit);
  }

  #reserve(counting: Counting, out: DotSourceEffect[]): void {
    if (counting.asked > counting.durable) return;
    counting.asked = counting.last + this.#reserveCount;
    out.push({ kind: 'persist', reservation: { epoch: counting.epoch, limit: counting.asked } });
  }
}

/** Beyond the safe integers, incrementing has no effect and the same counter would be issued repeatedly. */
function expectLimit(limit: number): void {
  assert(
    Number.isSafeInteger(limit) && limit >= 0,
    'the limit of a reservation must be a safe integer that is not negative',
  );
}
