/**
 * The rounds that a proposer has used. It must never reuse one, or it could mistake a promise for the first use as one
 * for the second. "Each proposer remembers (in stable storage) the highest-numbered proposal it has tried to issue"
 * (Lamport, "Paxos Made Simple", 2001, section 2.5).
 *
 * Unlike in the paper, rounds are reserved on disk in blocks, so that one write serves many ballots. A restart skips
 * the rest of the block. Immutable.
 */
import { assert } from '../../base/index.ts';

export interface Rounds {
  /** The highest round used by this proposer or seen from another. */
  readonly last: number;
  /** The highest round reserved on disk. Any round up to it may have been used. */
  readonly reserved: number;
}

/** Returns the state after a restart, given the reservation found on disk (0 for a new proposer). */
export function roundsAfterRestart(reserved: number): Rounds {
  assert(Number.isSafeInteger(reserved) && reserved >= 0, `reserved rounds must be a whole number, got ${reserved}`);
  return { last: reserved, reserved };
}

/** Returns a state that will only use rounds above `round`. */
export function roundsBeyond(rounds: Rounds, round: number): Rounds {
  return round <= rounds.last ? rounds : { ...rounds, last: round };
}

/**
 * Takes the next round, which is `last` in the result. If the reservation is exhausted, `block` more rounds are
 * reserved, and the new `reserved` must be durable before any message carries the round.
 */
export function takeRound(rounds: Rounds, block: number): Rounds {
  const last = rounds.last + 1;
  return { last, reserved: last <= rounds.reserved ? rounds.reserved : last + block - 1 };
}
