/**
 * Weighted voting. Each member has a number of votes, and a quorum is any set whose votes reach a threshold. A member
 * with no votes only stores a replica. Reads and writes intersect if the sum of their thresholds exceeds the total.
 * Gifford, "Weighted Voting for Replicated Data", SOSP 1979.
 */
import type { QuorumKind, QuorumSystem } from './quorum-system.ts';

export interface WeightedOptions<Member> {
  /** The votes of each member, as non-negative integers. */
  readonly votes: ReadonlyMap<Member, number>;
  readonly read: number;
  readonly write: number;
}

/**
 * A quorum system in which members have different numbers of votes.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class WeightedQuorum<Member> implements QuorumSystem<Member> {
  readonly members: readonly Member[];
  readonly totalVotes: number;
  readonly read: number;
  readonly write: number;
  readonly #votes: ReadonlyMap<Member, number>;

  /**
   * Throws `RangeError` if votes are not non-negative integers, a threshold is unreachable, or quorums might not
   * intersect. Both `read + write` and `2 · write` must exceed the total votes.
   */
  constructor(options: WeightedOptions<Member>) {
    const { votes, read, write } = options;
    this.members = [...votes.keys()];
    this.totalVotes = 0;
    for (const [member, own] of votes) {
      if (!Number.isSafeInteger(own) || own < 0)
        throw new RangeError(`the votes of ${String(member)} must be a non-negative integer, got ${own}`);
      this.totalVotes += own;
    }
    for (const threshold of [read, write])
      if (!Number.isInteger(threshold) || threshold < 1 || threshold > this.totalVotes)
        throw new RangeError(
          `a quorum needs from 1 to ${this.totalVotes} votes (the total of all members), got ${threshold}`,
        );
    if (read + write <= this.totalVotes)
      throw new RangeError(
        `read + write must exceed all ${this.totalVotes} votes, got ${read} + ${write}: reads would miss writes`,
      );
    if (2 * write <= this.totalVotes)
      throw new RangeError(
        `write must exceed half of all ${this.totalVotes} votes, got ${write}: two writes could miss each other`,
      );
    this.read = read;
    this.write = write;
    this.#votes = new Map(votes);
  }

  /** O(members). */
  isQuorum(kind: QuorumKind, has: (member: Member) => boolean): boolean {
    let votes = 0;
    for (const [member, own] of this.#votes) if (has(member)) votes += own;
    return votes >= (kind === 'read' ? this.read : this.write);
  }
}
