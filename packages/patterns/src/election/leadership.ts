/**
 * The types common to all elections. A *safe* leadership carries a fencing token, which is unique and increases with
 * each leader, so that a resource can reject requests from a deposed one. An *advisory* leadership has no token. Two
 * members may hold it at the same time, and APIs that need a token do not accept it.
 *
 * Kleppmann, "How to do distributed locking", 2016 (fencing); Burrows, Chubby, OSDI 2006, section 2.4 (sequencers).
 */
import { assert, type Brand, type Instant } from '../base/index.ts';

/** A fencing token. Only elections backed by a quorum or a linearizable store issue one. */
export type FencingToken = Brand<number, 'FencingToken'>;
export const FencingToken: {
  /** Throws `RangeError` unless `token` is a safe integer. Larger values could collide, and NaN has no order. */
  of(token: number): FencingToken;
} = {
  of: (token) => {
    if (!Number.isSafeInteger(token)) throw new RangeError(`a fencing token must be a safe integer, got ${token}`);
    return token as FencingToken;
  },
};

export interface SafeLeadership {
  readonly safety: 'safe';
  readonly leader: string;
  readonly token: FencingToken;
}

export interface AdvisoryLeadership {
  readonly safety: 'advisory';
  readonly leader: string;
}

export type Leadership = SafeLeadership | AdvisoryLeadership;

/** The interface common to all election algorithms, from the view of one member. */
export interface Election<Kind extends Leadership, Input, Effect> {
  /** The last known leader. It may be out of date. */
  readonly known: Kind | undefined;
  /** Returns this member's own leadership if it is valid at `now`. Call it again before each action. */
  held(now: Instant): Kind | undefined;
  readonly deadline: Instant | undefined;
  step(input: Input, now: Instant, out: Effect[]): void;
}

/**
 * Guards a resource by rejecting every token below the highest one seen. Store `highest` as durably as the resource.
 */
export class FencedResource {
  #highest: number;

  constructor(highest: number = Number.NEGATIVE_INFINITY) {
    // NaN would make `admit` reject every token.
    assert(!Number.isNaN(Number(highest)), 'highest must be a number');
    this.#highest = Number(highest);
  }

  get highest(): number {
    return this.#highest;
  }

  admit(token: FencingToken): boolean {
    // Tokens often arrive as strings from headers or databases, where '10' would compare below '9'.
    const number = Number(token);
    // The negated comparison also rejects NaN.
    if (!(number >= this.#highest)) return false;
    this.#highest = number;
    return true;
  }
}
