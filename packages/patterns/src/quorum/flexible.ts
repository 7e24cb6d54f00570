/**
 * Flexible quorums. Paxos and Raft do not need majorities, only that every phase 1 quorum (election) intersects every
 * phase 2 quorum (replication): q1 + q2 > n. A small q2 makes writes cheaper and the rare elections more expensive.
 * With an even number of members, q2 = n/2 is enough. Howard, Malkhi and Spiegelman, "Flexible Paxos: Quorum
 * Intersection Revisited", OPODIS 2016, section 4.1.
 *
 * The write quorums of two leaders need not intersect, because the later leader's phase 1 sees the earlier one's
 * writes. For plain reads and writes without a phase 1, use `ReadWriteQuorum`.
 */
import { expectDistinct, type QuorumKind, type QuorumSystem } from './quorum-system.ts';

export interface FlexibleOptions<Member> {
  readonly members: readonly Member[];
  /** How many members elect a leader (`read`, the first phase). */
  readonly prepare: number;
  /** How many members accept a value (`write`, the second phase). */
  readonly accept: number;
}

/**
 * A quorum system whose two Paxos phases have different sizes.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class FlexibleQuorum<Member> implements QuorumSystem<Member> {
  readonly members: readonly Member[];
  readonly prepare: number;
  readonly accept: number;

  /** Throws `RangeError` unless the members are distinct, both sizes are from 1 to n, and their sum exceeds n. */
  constructor(options: FlexibleOptions<Member>) {
    const { members, prepare, accept } = options;
    const count = members.length;
    expectDistinct(members);
    for (const [name, size] of Object.entries({ prepare, accept }))
      if (!Number.isInteger(size) || size < 1 || size > count)
        throw new RangeError(`${name} must be a whole number from 1 to the number of members (${count}), got ${size}`);
    if (prepare + accept <= count)
      throw new RangeError(
        `prepare + accept must exceed the number of members (${count}), got ${prepare} + ${accept}: a new leader could miss what was decided`,
      );
    this.members = [...members];
    this.prepare = prepare;
    this.accept = accept;
  }

  /** O(members). */
  isQuorum(kind: QuorumKind, has: (member: Member) => boolean): boolean {
    let count = 0;
    for (const member of this.members) if (has(member)) count += 1;
    return count >= (kind === 'read' ? this.prepare : this.accept);
  }
}
