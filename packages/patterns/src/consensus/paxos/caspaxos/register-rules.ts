/** The safety-critical decisions of CASPaxos, in addition to `PaxosRules`. Stateless. */
import type { QuorumSystem } from '../../../quorum/index.ts';
import { type Ballot, compareBallots, type NodeId, sameBallot } from '../ballot.ts';
import { PaxosRules } from '../rules.ts';
import type { AcceptorState } from '../single-decree/acceptor.ts';
import { type Held, MARKS_MAX } from './held.ts';

/**
 * The outcome of a change's earlier proposals: one took effect (`happened`), none ever will (`never`), or the proposer
 * cannot tell (`unknown`).
 */
export type Settlement = 'happened' | 'never' | 'unknown';

/** The safety rules of CASPaxos. Tests override them to inject bugs. */
export class RegisterRules extends PaxosRules {
  /**
   * Determines the outcome of a change that `self` proposed under the ballots `proposals`, given the content `held`
   * that a later phase 1 returned.
   *
   * If the change is in the history of `held`, the mark of `self` is one of those ballots. Otherwise none of them was
   * chosen, or phase 1 would have found it or a successor. Nor can one be chosen once this phase 1's ballot is: a
   * proposer that picked one up elsewhere must have missed this ballot, and so has preempted it.
   */
  settlement(held: Held<unknown> | undefined, self: NodeId, proposals: readonly Ballot[]): Settlement {
    const marks = held?.marks ?? [];
    const mark = marks.find(({ node }) => node === self);
    if (mark !== undefined) return proposals.some((ballot) => sameBallot(ballot, mark)) ? 'happened' : 'never';
    const mayBeForgotten =
      marks.length >= MARKS_MAX && marks.every((other) => compareBallots(other, proposals[0]!) > 0);
    return mayBeForgotten ? 'unknown' : 'never';
  }

  /**
   * Whether a read without a promise may return the value with the highest ballot. It may only if the value is chosen,
   * that is, if its `holders` form a phase 2 quorum. Otherwise a later read might not find it.
   */
  mayTell(quorums: QuorumSystem<NodeId>, holders: readonly NodeId[]): boolean {
    return this.isQuorum(quorums, 'write', holders);
  }

  /**
   * Whether a phase 1 remains valid after a configuration change. It does not: a phase 1 from two configurations ago
   * may have missed changes made since, with lower ballots, on acceptors that it never contacted.
   */
  outlivesConfiguration(): boolean {
    return false;
  }

  /**
   * Whether a read may combine responses from before and after an erasure. It may not: it could pair an old value from
   * one acceptor with an empty response from another that had the tombstone.
   */
  readOutlivesErasure(): boolean {
    return false;
  }

  /**
   * Whether a change can continue after its register is erased. Only if it has proposed nothing yet, because an empty
   * phase 1 no longer proves that its earlier proposals were not chosen.
   */
  outlivesErasure(proposals: number): boolean {
    return proposals === 0;
  }

  /**
   * Section 3.1, step 2 (b): the round that a proposer must exceed, so that its writes supersede the tombstone on
   * acceptors that still have it.
   */
  roundToPass(tombstoneRound: number): number {
    return tombstoneRound;
  }

  /** Section 3.1, step 2 (c): a message with less than the required age predates an erasure, and must be rejected. */
  isOfAge(age: number, required: number): boolean {
    return age >= required;
  }

  /**
   * Section 3.1, step 2 (d): erase a register only if it still holds the tombstone and has made no later promise.
   * Erasing such a promise would let the acceptor accept a lower ballot, in violation of it.
   */
  mayErase({ promised, accepted }: AcceptorState<unknown>, tombstone: Ballot): boolean {
    return accepted !== undefined && sameBallot(accepted.ballot, tombstone) && sameBallot(promised, tombstone);
  }
}
