/** The safety-critical decisions of Multi-Paxos, in addition to `PaxosRules`. Stateless. */
import { type Ballot, sameBallot } from '../ballot.ts';
import { PaxosRules } from '../rules.ts';
import type { Entry, SlotEntry } from './messages.ts';

/** The safety rules of Multi-Paxos. Tests override them to inject bugs. */
export class MultiPaxosRules extends PaxosRules {
  /**
   * What a new leader proposes in a slot: the accepted value with the highest ballot, or a no-op if there is none.
   * "Paxos Made Simple", section 3.
   */
  recovered<Value>(accepted: readonly SlotEntry<Value>[]): Entry<Value> {
    const binding = this.binding(accepted.map(({ ballot, entry }) => ({ ballot, value: entry })));
    return binding?.value ?? { kind: 'no-op' };
  }

  /** The first slot in which a new leader proposes: the one after all that any promise reported as chosen. */
  firstOpen(chosen: readonly number[]): number {
    return Math.max(...chosen) + 1;
  }

  /**
   * Whether the locally accepted value is the one that the leader announces as chosen. It is if it was accepted under
   * the leader's own ballot, which has one value per slot. A value from an older ballot may have been superseded.
   */
  isWhatIsChosen(accepted: Ballot, leader: Ballot): boolean {
    return sameBallot(accepted, leader);
  }
}
