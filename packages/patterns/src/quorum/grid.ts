/**
 * A grid quorum arranges the members in rows and columns. A read needs one member of each column. A write needs that,
 * plus one complete column, where it intersects every read and every other write. Quorums have about √n members instead
 * of n/2, which lowers the load but tolerates fewer worst-case failures. Cheung, Ammar and Ahamad, "The Grid Protocol",
 * IEEE TKDE 1992, section 3.
 *
 * The last row may be incomplete, which makes some columns shorter.
 */
import { expectDistinct, type QuorumKind, type QuorumSystem } from './quorum-system.ts';

/**
 * A quorum system that arranges its members in a grid, with quorums of about √n members.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class GridQuorum<Member> implements QuorumSystem<Member> {
  readonly members: readonly Member[];
  readonly columns: readonly (readonly Member[])[];

  /**
   * Fills the grid row by row. By default it is as close to square as possible. Throws `RangeError` if there are no
   * members, duplicate members, or more columns than members.
   */
  constructor(members: readonly Member[], columnCount: number = Math.floor(Math.sqrt(members.length))) {
    if (!Number.isInteger(columnCount) || columnCount < 1 || columnCount > members.length)
      throw new RangeError(
        `the number of columns must be from 1 to the number of members (${members.length}), got ${columnCount}`,
      );
    expectDistinct(members);
    this.members = [...members];
    this.columns = Array.from({ length: columnCount }, (_, column) =>
      members.filter((_member, place) => place % columnCount === column),
    );
  }

  /** O(members). */
  isQuorum(kind: QuorumKind, has: (member: Member) => boolean): boolean {
    let anyIsFull = false;
    for (const column of this.columns) {
      let present = 0;
      for (const member of column) if (has(member)) present += 1;
      if (present === 0) return false;
      if (present === column.length) anyIsFull = true;
    }
    return kind === 'read' || anyIsFull;
  }

  /** Returns the smallest quorum of members for which `isUp` holds, or undefined if there is none. O(members). */
  pick(kind: QuorumKind, isUp: (member: Member) => boolean): Member[] | undefined {
    const full = this.columns.filter((column) => column.every(isUp)).sort((a, b) => a.length - b.length)[0];
    if (kind === 'write' && full === undefined) return undefined;
    const picked: Member[] = [];
    for (const column of this.columns) {
      const up = column.filter(isUp);
      if (up.length === 0) return undefined;
      picked.push(...(kind === 'write' && column === full ? column : up.slice(0, 1)));
    }
    return picked;
  }
}

/**
 * The read and write availability of a complete `rows` × `columns` grid whose members are each up with probability
 * `up`. Reads: (1 − q^r)^c. Writes: (1 − q^r)^c − (1 − q^r − p^r)^c, with p = `up` and q = 1 − p. Cheung et al.,
 * section 4. O(1).
 */
export function gridAvailability(
  rows: number,
  columns: number,
  up: number,
): { readonly read: number; readonly write: number } {
  const someUp = 1 - (1 - up) ** rows;
  const read = someUp ** columns;
  return { read, write: read - (someUp - up ** rows) ** columns };
}
