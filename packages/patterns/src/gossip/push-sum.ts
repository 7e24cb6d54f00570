/**
 * Push-sum computes a mean, sum or count over all members, each contacting one peer per round. See Kempe, Dobra and
 * Gehrke, "Gossip-Based Computation of Aggregate Information", FOCS 2003, section 2.
 *
 * A member keeps half of its (sum, weight) and sends the other half. sum / weight converges in O(log N + log 1/ε + log
 * 1/δ) rounds, provided that no share is lost or duplicated (mass conservation).
 *
 * Pass a share that could not be sent back to `receive`, and use a transport that does not duplicate messages. Restart
 * with a higher epoch after losses, membership changes or changed inputs (Jelasity, Montresor and Babaoglu, TOCS 2005,
 * section 4).
 *
 * Pure. O(1).
 */
import { assert } from '../base/index.ts';

/** A share of the mass, sent to a peer. */
export interface PushSumShare {
  readonly epoch: number;
  readonly sum: number;
  readonly weight: number;
}

/**
 * A member's initial state. For a mean: its value, with weight 1. For a sum: its value, with weight 1 at exactly one
 * member and 0 elsewhere. A count is a sum of 1s.
 */
export interface PushSumStart {
  readonly sum: number;
  readonly weight: number;
}

export const pushSumStart: {
  mean(value: number): PushSumStart;
  sum(value: number, root: 'root' | 'other'): PushSumStart;
  count(root: 'root' | 'other'): PushSumStart;
} = {
  mean: (value) => ({ sum: value, weight: 1 }),
  sum: (value, root) => ({ sum: value, weight: root === 'root' ? 1 : 0 }),
  count: (root) => ({ sum: 1, weight: root === 'root' ? 1 : 0 }),
};

/** Below this weight nothing is shared, because further halving would underflow and corrupt the ratio. */
const LEAST_WEIGHT = 2 ** -900;

/**
 * Computes a mean, sum or count by gossip.
 *
 * A reference implementation: no Quorate feature uses it.
 */
export class PushSum {
  #epoch: number;
  #sum: number;
  #weight: number;

  constructor(start: PushSumStart, epoch: number = 0) {
    assert(Number.isFinite(start.sum), 'sum must be finite');
    assert(start.weight >= 0 && Number.isFinite(start.weight), 'weight must be finite and not negative');
    assert(Number.isSafeInteger(epoch), 'epoch must be a safe integer');
    this.#epoch = epoch;
    this.#sum = start.sum;
    this.#weight = start.weight;
  }

  get epoch(): number {
    return this.#epoch;
  }

  /** The current estimate, or undefined until this member has received some weight. */
  get estimate(): number | undefined {
    return this.#weight > 0 ? this.#sum / this.#weight : undefined;
  }

  /** Splits off half of the local mass. Send it to a random peer once per round. */
  share(): PushSumShare {
    if (this.#weight > 0 && this.#weight < LEAST_WEIGHT) return { epoch: this.#epoch, sum: 0, weight: 0 };
    this.#sum /= 2;
    this.#weight /= 2;
    return { epoch: this.#epoch, sum: this.#sum, weight: this.#weight };
  }

  /**
   * Adds a share from a peer, or one of ours that could not be sent. Returns `later` for a higher epoch: call `restart`
   * with that epoch and the current input, then pass the share again. Returns `stale` for an earlier epoch, and ignores
   * the share.
   */
  receive(share: PushSumShare): 'taken' | 'later' | 'stale' {
    assert(Number.isFinite(share.sum) && Number.isFinite(share.weight), 'a share must be finite');
    assert(share.weight >= 0, 'the weight of a share must not be negative');
    assert(Number.isSafeInteger(share.epoch), 'the epoch of a share must be a safe integer');
    if (share.epoch !== this.#epoch) return share.epoch > this.#epoch ? 'later' : 'stale';
    this.#sum += share.sum;
    this.#weight += share.weight;
    return 'taken';
  }

  restart(start: PushSumStart, epoch: number): void {
    assert(
      epoch > this.#epoch && Number.isSafeInteger(epoch),
      `a restart needs a higher epoch than ${this.#epoch} that is a safe integer, got ${epoch}`,
    );
    assert(Number.isFinite(start.sum), 'sum must be finite');
    assert(start.weight >= 0 && Number.isFinite(start.weight), 'weight must be finite and not negative');
    this.#epoch = epoch;
    this.#sum = start.sum;
    this.#weight = start.weight;
  }
}
