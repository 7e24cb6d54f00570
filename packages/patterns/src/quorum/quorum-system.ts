/**
 * A quorum system defines read quorums and write quorums (or those of the two Paxos phases), such that every read
 * quorum intersects every write quorum. Naor and Wool, "The Load, Capacity, and Availability of Quorum Systems", SIAM
 * Journal on Computing 1998.
 */

/** In Paxos, `read` is phase 1 (prepare, election) and `write` is phase 2 (accept, replication). */
export type QuorumKind = 'read' | 'write';

export interface QuorumSystem<Member> {
  readonly members: readonly Member[];
  /** Whether the members for which `has` returns true form a quorum of this kind. */
  isQuorum(kind: QuorumKind, has: (member: Member) => boolean): boolean;
}

/** Throws `RangeError` for a duplicate member, which would be counted twice and so shrink the quorum. */
export function expectDistinct(members: readonly unknown[]): void {
  if (new Set(members).size === members.length) return;
  const twice = members.find((member, place) => members.indexOf(member) !== place);
  throw new RangeError(`the members of a quorum must be distinct, got ${String(twice)} twice`);
}

export interface QuorumCheck<Member> {
  /** Every read quorum intersects every write quorum. */
  readonly readsSeeWrites: boolean;
  /** Any two write quorums intersect. */
  readonly writesSeeWrites: boolean;
  /** A read quorum and a write quorum that are disjoint, if there are any. */
  readonly counterexample?: readonly [read: readonly Member[], write: readonly Member[]];
}

export const CHECKED_MEMBERS_MAX = 20;

/**
 * Checks exhaustively that quorums intersect, for tests and for validating configurations. It is enough to test each
 * set against its complement, the largest set disjoint from it. O(2^members · members). Throws `RangeError` for more
 * than twenty members.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export function checkIntersection<Member>(system: QuorumSystem<Member>): QuorumCheck<Member> {
  let writesSeeWrites = true;
  let counterexample: QuorumCheck<Member>['counterexample'];
  forAllSets(system.members, (inSet) => {
    if (!system.isQuorum('write', inSet)) return;
    const outside = (member: Member): boolean => !inSet(member);
    if (system.isQuorum('write', outside)) writesSeeWrites = false;
    if (counterexample === undefined && system.isQuorum('read', outside))
      counterexample = [system.members.filter(outside), system.members.filter(inSet)];
  });
  const readsSeeWrites = counterexample === undefined;
  return { readsSeeWrites, writesSeeWrites, ...(counterexample !== undefined && { counterexample }) };
}

/**
 * The probability that a quorum of this kind is available, if each member is independently up with probability `up`.
 * O(2^members · members). Throws `RangeError` for more than twenty members.
 */
export function availability<Member>(system: QuorumSystem<Member>, kind: QuorumKind, up: number): number {
  if (!(up >= 0 && up <= 1)) throw new RangeError(`up must be a probability from 0 to 1, got ${up}`);
  let sum = 0;
  forAllSets(system.members, (inSet) => {
    if (!system.isQuorum(kind, inSet)) return;
    const size = system.members.filter(inSet).length;
    sum += up ** size * (1 - up) ** (system.members.length - size);
  });
  return sum;
}

/**
 * The largest number of arbitrary members that can fail while a quorum of this kind remains. O(2^members · members),
 * for at most twenty members.
 */
export function failuresTolerated<Member>(system: QuorumSystem<Member>, kind: QuorumKind): number {
  let fewest = system.members.length + 1;
  forAllSets(system.members, (failed) => {
    if (system.isQuorum(kind, (member) => !failed(member))) return;
    fewest = Math.min(fewest, system.members.filter(failed).length);
  });
  return fewest - 1;
}

function forAllSets<Member>(members: readonly Member[], visit: (inSet: (member: Member) => boolean) => void): void {
  if (members.length > CHECKED_MEMBERS_MAX)
    throw new RangeError(`an exhaustive check supports at most ${CHECKED_MEMBERS_MAX} members, got ${members.length}`);
  const places = new Map(members.map((member, place) => [member, place]));
  for (let set = 0; set < 2 ** members.length; set++) visit((member) => ((set >>> places.get(member)!) & 1) === 1);
}
