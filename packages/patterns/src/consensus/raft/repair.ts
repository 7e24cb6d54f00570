/**
 * Recovery of a "damaged" node: one whose disk has lost state that the node had acknowledged.
 *
 *     requesting --repair-response from this term's leader--> catching up --matches durably up to `index`--> intact
 *         ^                                                        |
 *         +----------------------- new term -----------------------+
 *
 * A damaged node may have lost entries, its vote, and even its latest term. If it carried on, it could vote for a
 * candidate that lacks entries it once acknowledged, vote twice in a term, or help a deposed leader to commit or serve
 * reads. Following "Protocol-Aware Recovery for Consensus-Based Storage" (Alagappan et al., FAST 2018), it abstains
 * until it provably holds everything that may depend on it:
 *
 * 1. While requesting, it grants no votes, accepts no entries and confirms no rounds. It responds to the leader only
 *    with a repair request. The leader resets this node's progress and confirms its leadership with a heartbeat round
 *    sent after the request. That quorum cannot include this node. If this node had helped to elect a newer leader
 *    before the damage, the two quorums would share another voter, which would have rejected the round. So the
 *    responding leader has the latest term in which this node can have taken part.
 * 2. `index` is that leader's last index after the request, and covers everything this node acknowledged before the
 *    damage. An entry that counted towards a commit in an earlier term is in the leader's log (leader completeness,
 *    section 5.4.3: the two quorums share a voter that still has it). An entry of this term is at or below `index`,
 *    because a leader only appends. The same holds for an old acknowledgement that is still in flight.
 * 3. From then on the node's acknowledgements count, since they describe its current disk in the latest term. It still
 *    casts no vote until its log durably matches the leader's up to `index`, which includes an entry of the leader's
 *    own term.
 *
 * A founding member (one in the initial configuration) with an empty disk cannot tell its first start from a replaced
 * disk. It stays in the "founding" state until it finds out:
 *
 *     founding --votes for itself, or for another node with an empty log--> intact       (the group is new)
 *        |
 *        +-------hears from a leader that it did not elect----------------> requesting   (the group already existed)
 *
 * Meanwhile it rejects candidates with a non-empty log: a candidate that was down may lack entries that this node once
 * acknowledged.
 *
 * Two wiped nodes out of five must not declare each other intact. A founding member with an empty log therefore always
 * runs a pre-vote, whatever the settings, and ignores timeout-now. Nodes that have entries reject the pre-vote. So a
 * real vote request from this node proves that a majority had empty logs: the group had committed nothing, and neither
 * the candidate nor its voters lost anything that matters, whether or not it wins. If only a minority is empty, no such
 * request is sent, and the wiped nodes stay "founding" until a leader contacts them.
 *
 * If a majority is damaged at the same time, no leader can be confirmed and an operator must intervene.
 */

import { firstToken } from './follower-reads.ts';
import type { RaftState } from './raft-state.ts';
import type { NodeId } from './types.ts';

type State =
  | { readonly kind: 'intact' }
  | { readonly kind: 'founding' }
  | { readonly kind: 'requesting'; readonly term: number; readonly token: number }
  /** `agreedIndex` is the highest index known to match the log of the leader of `term`. */
  | { readonly kind: 'catching-up'; readonly term: number; readonly index: number; agreedIndex: number };

export class Repair {
  readonly #raft: RaftState;
  /** Where a founding member's log ends while it is empty: at 0, or at the snapshot that all founders start from. */
  readonly #emptyIndex: number | undefined;
  #state: State;
  #token: number;

  constructor(raft: RaftState, damaged: boolean, founding: boolean) {
    this.#raft = raft;
    this.#emptyIndex = founding ? raft.log.lastIndex : undefined;
    this.#token = firstToken(raft.settings.random);
    this.#state = { kind: damaged && founding ? 'founding' : 'intact' };
    if (damaged && !founding) this.#state = this.#ask();
  }

  get damaged(): boolean {
    return this.#state.kind !== 'intact' && this.#state.kind !== 'founding';
  }

  /** Whether this node may vote and campaign. */
  get mayElect(): boolean {
    return this.#raft.rules.takesPart(this.damaged);
  }

  /** Whether this node may vote for a candidate whose log ends at `lastIndex`. */
  mayElectWith(lastIndex: number): boolean {
    return (
      this.mayElect && (this.#state.kind !== 'founding' || this.#raft.rules.mayFound(lastIndex - this.#emptyIndex!))
    );
  }

  /** Whether this is a founding member with an empty log, in any state. It can only bootstrap the group or follow. */
  get isEmptyFounder(): boolean {
    return this.#raft.log.lastIndex === this.#emptyIndex;
  }

  /** Called when this node votes, for itself or for another candidate. */
  voted(): void {
    if (this.#state.kind === 'founding') this.#finishRepair();
  }

  /** Whether this node may be damaged and has no repair response from the leader of the current term. */
  get unconfirmed(): boolean {
    const state = this.#state;
    return state.kind !== 'intact' && (state.kind !== 'catching-up' || state.term !== this.#raft.term);
  }

  /**
   * Called for each message from the current leader. Returns true if this node responded with a repair request, in
   * which case the caller must drop the message.
   */
  intercepts(leader: NodeId): boolean {
    if (this.#raft.rules.takesPart(this.unconfirmed)) return false;
    const state = this.#state;
    const requesting = state.kind === 'requesting' && state.term === this.#raft.term ? state : this.#ask();
    this.#state = requesting;
    this.#raft.send(leader, { kind: 'repair-request', term: this.#raft.term, id: requesting.token });
    return true;
  }

  answered(token: number, index: number): void {
    const { term } = this.#raft;
    if (this.#state.kind !== 'requesting' || this.#state.term !== term || this.#state.token !== token) return;
    this.#state = { kind: 'catching-up', term, index, agreedIndex: 0 };
  }

  agreed(index: number): void {
    if (this.#state.kind !== 'catching-up') return;
    this.#state.agreedIndex = Math.max(this.#state.agreedIndex, index);
    this.persisted();
  }

  /** Completes the repair if the log now durably matches the leader's up to the required index. */
  persisted(): void {
    const state = this.#state;
    if (state.kind !== 'catching-up' || state.term !== this.#raft.term) return;
    if (Math.min(state.agreedIndex, this.#raft.durability.durableIndex) < state.index) return;
    if (this.#raft.durability.barrier !== 0) return;
    this.#finishRepair();
  }

  #finishRepair(): void {
    this.#state = { kind: 'intact' };
    this.#raft.out.push({ kind: 'repaired' });
  }

  #ask(): State & { kind: 'requesting' } {
    this.#token += 1;
    return { kind: 'requesting', term: this.#raft.term, token: this.#token };
  }
}
