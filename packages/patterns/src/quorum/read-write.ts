/**
 * The guarantees and fault tolerance of N replicas, of which W acknowledge a write and R respond to a read. This
 * applies to leaderless stores (Dynamo, Cassandra, Riak) with strict, not sloppy, quorums. DeCandia et al., "Dynamo",
 * SOSP 2007, section 4.5; Gifford, SOSP 1979.
 */
import { expectDistinct, type QuorumKind, type QuorumSystem } from './quorum-system.ts';

export interface ReadWriteFacts {
  readonly copies: number;
  readonly read: number;
  readonly write: number;
  /**
   * R + W > N: every read reaches a replica that has the latest acknowledged write. This alone is not linearizable; see
   * `describeReadWrite`.
   */
  readonly readsSeeWrites: boolean;
  /** 2 W > N: any two acknowledged writes share a replica, which can detect a conflict between them. */
  readonly writesSeeWrites: boolean;
  /** How many replicas can be down while reads still succeed. */
  readonly readsTolerate: number;
  /** How many replicas can be down while writes still succeed. */
  readonly writesTolerate: number;
  /** How many replicas can be lost permanently without losing an acknowledged write. */
  readonly lossesTolerated: number;
}

/** A quorum system in which any R members can read and any W can write. */
export class ReadWriteQuorum<Member> implements QuorumSystem<Member> {
  readonly members: readonly Member[];
  readonly facts: ReadWriteFacts;

  /**
   * Throws `RangeError` unless the members are distinct, and R and W are integers from 1 to N. Quorums need not
   * intersect; `facts` reports whether they do.
   */
  constructor(members: readonly Member[], read: number, write: number) {
    expectDistinct(members);
    this.members = [...members];
    this.facts = readWriteFacts(members.length, read, write);
  }

  /** O(members). */
  isQuorum(kind: QuorumKind, has: (member: Member) => boolean): boolean {
    let count = 0;
    for (const member of this.members) if (has(member)) count += 1;
    return count >= (kind === 'read' ? this.facts.read : this.facts.write);
  }
}

/** Computes the guarantees of N, R and W. Throws `RangeError` unless all are integers and 1 ≤ R, W ≤ N. O(1). */
export function readWriteFacts(copies: number, read: number, write: number): ReadWriteFacts {
  if (!Number.isInteger(copies) || copies < 1) throw new RangeError(`copies must be a positive integer, got ${copies}`);
  for (const [name, size] of Object.entries({ read, write }))
    if (!Number.isInteger(size) || size < 1 || size > copies)
      throw new RangeError(`${name} must be a whole number from 1 to the number of copies (${copies}), got ${size}`);
  return {
    copies,
    read,
    write,
    readsSeeWrites: read + write > copies,
    writesSeeWrites: 2 * write > copies,
    readsTolerate: copies - read,
    writesTolerate: copies - write,
    lossesTolerated: write - 1,
  };
}

/** Explains the guarantees, fault tolerance and cost of a choice of N, R and W in English sentences. */
export function describeReadWrite(facts: ReadWriteFacts): string[] {
  const { copies, read, write } = facts;
  return [
    facts.readsSeeWrites
      ? `A read sees the latest acknowledged write: R + W = ${read + write} is more than N = ${copies}. It may also see one that was never acknowledged, and a later read may not see that again unless reads write back what they found.`
      : `A read can miss acknowledged writes: R + W = ${read + write} is not more than N = ${copies}. Expect stale reads until all copies have caught up.`,
    facts.writesSeeWrites
      ? 'Two concurrent writes always meet at some copy, which can tell that they conflict.'
      : `Two concurrent writes can both be acknowledged without meeting: 2 W = ${2 * write} is not more than N = ${copies}. Keep siblings or use CRDTs.`,
    `Reads go on with ${some(facts.readsTolerate)} down, writes with ${some(facts.writesTolerate)} down.`,
    facts.lossesTolerated === 0
      ? 'An acknowledged write can be lost with a single copy: only one is known to have it.'
      : `An acknowledged write survives the loss of any ${some(facts.lossesTolerated)}.`,
    `A read waits for the ${ordinal(read)} fastest of ${copies} copies, a write for the ${ordinal(write)} fastest; each value is stored ${copies} times.`,
  ];
}

function some(copies: number): string {
  if (copies === 0) return 'no copy';
  return copies === 1 ? '1 copy' : `${copies} copies`;
}

function ordinal(place: number): string {
  const tens = place % 100;
  const suffix = tens >= 11 && tens <= 13 ? 'th' : (['th', 'st', 'nd', 'rd'][place % 10] ?? 'th');
  return `${place}${suffix}`;
}
