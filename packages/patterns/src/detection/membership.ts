/**
 * Membership state as a join semilattice. Updates may arrive late, twice or out of order, and members that have
 * received the same updates have the same table.
 *
 * States are ordered lexicographically by (boot epoch, sequence, rank), with alive < suspect < dead < left:
 * - The epoch is a durable counter that increases with every start, so a restart overrides all earlier states.
 * - Only the member itself raises its sequence, when it refutes a suspicion.
 * - A repeated "alive" therefore never overrides a "dead" with the same epoch and sequence.
 *
 * Das, Gupta, Motivala, SWIM, DSN 2002, section 4.2, where the sequence is called the incarnation number. Unlike in the
 * paper, a `dead` with a higher sequence replaces one with a lower sequence, and a suspicion of an unknown member is
 * recorded. Dropping either can revive dead members.
 */
import { assert } from '../base/index.ts';

export type MemberRank = 'alive' | 'suspect' | 'dead' | 'left';

export interface MemberState {
  /** The member's boot epoch, 1 or more. */
  readonly epoch: number;
  /** SWIM's incarnation number. It starts at 0, and only the member itself raises it. */
  readonly sequence: number;
  readonly rank: MemberRank;
}

const RANKS: Readonly<Record<MemberRank, number>> = { alive: 0, suspect: 1, dead: 2, left: 3 };

/** A total order on states. Negative if `a` is older than `b`, and 0 if they are equal. */
export function compareMemberStates(a: MemberState, b: MemberState): number {
  return a.epoch - b.epoch || a.sequence - b.sequence || RANKS[a.rank] - RANKS[b.rank];
}

/** Returns the newer state. Associative, commutative and idempotent. */
export function joinMemberStates(a: MemberState, b: MemberState): MemberState {
  return compareMemberStates(a, b) < 0 ? b : a;
}

/** Rejects a state that cannot be compared or refuted, because it would stay in every table forever. */
function expectState({ epoch, sequence, rank }: MemberState): void {
  assert(Number.isSafeInteger(epoch), 'epoch must be a safe integer');
  assert(Number.isSafeInteger(sequence) && sequence < Number.MAX_SAFE_INTEGER, 'sequence must be below 2^53 - 1');
  assert(typeof RANKS[rank] === 'number', 'rank must be alive, suspect, dead or left');
}

/**
 * Returns the state with which a member refutes a claim about itself. Returns undefined if its current state already
 * overrides the claim, and `superseded` if the claim has a later boot epoch.
 */
export function refute(self: MemberState, accusation: MemberState): MemberState | 'superseded' | undefined {
  expectState(accusation);
  if (accusation.epoch > self.epoch) return 'superseded';
  if (compareMemberStates(accusation, self) <= 0) return undefined;
  return { epoch: self.epoch, sequence: accusation.sequence + 1, rank: self.rank };
}

export type Observation = 'changed' | 'known' | 'full';

export class MembershipTable {
  readonly #states = new Map<string, MemberState>();
  readonly #maxMembers: number;

  /**
   * @param maxMembers Maximum table size, including tombstones. Beyond it, `observe` returns `full` for new members.
   */
  constructor(maxMembers: number = 100_000) {
    assert(
      Number.isInteger(maxMembers) && maxMembers >= 1,
      `maxMembers must be an integer of 1 or more, not ${maxMembers}`,
    );
    this.#maxMembers = maxMembers;
  }

  /** The number of known members, including those that are dead or have left. */
  get size(): number {
    return this.#states.size;
  }

  get(member: string): MemberState | undefined {
    return this.#states.get(member);
  }

  entries(): IterableIterator<[member: string, state: MemberState]> {
    return this.#states.entries();
  }

  /** Merges one update into the table. O(1). */
  observe(member: string, state: MemberState): Observation {
    expectState(state);
    const known = this.#states.get(member);
    if (known === undefined) {
      if (this.#states.size >= this.#maxMembers) return 'full';
    } else if (compareMemberStates(state, known) <= 0) {
      return 'known';
    }
    this.#states.set(member, state);
    return 'changed';
  }

  /** Merges another table into this one. Returns the number of members whose state changed. O(other.size). */
  merge(other: MembershipTable): number {
    let news = 0;
    for (const [member, state] of other.#states) if (this.observe(member, state) === 'changed') news += 1;
    return news;
  }

  equals(other: MembershipTable): boolean {
    if (this.size !== other.size) return false;
    for (const [member, state] of this.#states) {
      const theirs = other.#states.get(member);
      if (theirs === undefined || compareMemberStates(state, theirs) !== 0) return false;
    }
    return true;
  }

  /**
   * Removes a tombstone. A stale update can then revive the member, so call this only after the longest possible
   * network partition or process pause has passed.
   */
  forget(member: string): void {
    const state = this.#states.get(member);
    assert(
      state === undefined || RANKS[state.rank] >= RANKS.dead,
      `${member} is ${state?.rank}: only a member that is dead or has left can be forgotten`,
    );
    this.#states.delete(member);
  }
}
