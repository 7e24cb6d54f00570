/**
 * The safety-critical decisions shared by the three Paxos variants, one stateless method each. They are meant to be
 * read next to the papers. Tests override them one at a time to prove that the checkers detect each violation.
 */
import type { QuorumKind, QuorumSystem } from '../../quorum/index.ts';
import { type Accepted, type Ballot, compareBallots, type NodeId } from './ballot.ts';

/** The safety rules shared by all Paxos variants. Tests override them to inject bugs. */
export class PaxosRules {
  /**
   * "Paxos Made Simple", section 2.2, P1a and phase 1 (b): promise only a higher ballot. Repeating the promise for the
   * same ballot is safe: nothing is accepted under it until its proposer has a quorum, after which the proposer ignores
   * further promises.
   */
  mayPromise(promised: Ballot, ballot: Ballot): boolean {
    return compareBallots(ballot, promised) >= 0;
  }

  /** Section 2.2, phase 2 (b): accept unless a higher ballot was promised. */
  mayAccept(promised: Ballot, ballot: Ballot): boolean {
    return compareBallots(ballot, promised) >= 0;
  }

  /**
   * Section 2.2, P2c: returns the reported proposal with the highest ballot, whose value the proposer must adopt. If
   * there is none, it may propose any value.
   */
  binding<Value>(accepted: readonly Accepted<Value>[]): Accepted<Value> | undefined {
    let highest: Accepted<Value> | undefined;
    for (const each of accepted)
      if (highest === undefined || compareBallots(each.ballot, highest.ballot) > 0) highest = each;
    return highest;
  }

  /**
   * Howard, Malkhi, Spiegelman, OPODIS 2016, section 4: phase 1 needs a `read` quorum and phase 2 a `write` quorum, and
   * the two always intersect.
   */
  isQuorum(quorums: QuorumSystem<NodeId>, kind: QuorumKind, nodes: readonly NodeId[]): boolean {
    return quorums.isQuorum(kind, (member) => nodes.includes(member));
  }

  /**
   * Section 2.5: "an acceptor records its intended response in stable storage before actually sending the response".
   */
  answerAfter(ticket: number): number {
    return ticket;
  }
}
