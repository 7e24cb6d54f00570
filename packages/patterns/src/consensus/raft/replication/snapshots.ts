/**
 * Snapshots: section 7. The kernel decides when a follower needs one, and what a received one replaces. The driver
 * creates, streams and stores them.
 */
import { assert } from '../../../base/index.ts';
import type { RaftState } from '../raft-state.ts';
import type { NodeId, SnapshotMark } from '../types.ts';
import type { Progress } from './progress.ts';

export class Snapshots {
  readonly #raft: RaftState;

  constructor(raft: RaftState) {
    this.#raft = raft;
  }

  /**
   * Starts a snapshot transfer to a peer whose next entry was compacted, unless the peer has not responded recently.
   */
  offer(peer: Progress): void {
    const { now, settings, term, out } = this.#raft;
    if (now - peer.contactAt >= settings.electionTimeoutMs) return;
    peer.toSnapshot();
    out.push({ kind: 'send-snapshot', to: peer.id, term });
  }

  /** Handles the end of a transfer. Replication resumes only when the peer next responds, which paces retries. */
  sent(to: NodeId, index: number, delivered: boolean): void {
    const peer = this.#raft.replication.peer(to);
    if (peer?.state !== 'snapshot') return;
    peer.toProbe(delivered ? index + 1 : undefined);
    peer.paused = true;
  }

  compact(mark: SnapshotMark, keepFrom: number): void {
    const { log, commitIndex } = this.#raft;
    assert(mark.index <= commitIndex, `a snapshot at ${mark.index} cannot be ahead of the commit index`);
    log.compact(mark, keepFrom);
  }

  /**
   * Section 7, "InstallSnapshot RPC, receiver implementation". A snapshot contains only committed state, so it is valid
   * even if the leader has changed since it was sent.
   */
  received(from: NodeId, term: number, received: SnapshotMark): void {
    const raft = this.#raft;
    if (term > raft.term) raft.becomeFollower(term, from);
    const current = term === raft.term && !raft.isLeader;
    if (current) raft.following.follow(from);
    if (current && raft.repair.intercepts(from)) return;
    if (raft.isLeader || raft.repair.unconfirmed) return;
    this.#take(raft.rules.restoredMark(received));
    if (!current) return;
    raft.repair.agreed(raft.commitIndex);
    raft.sendWhenDurable(from, { kind: 'append-accepted', term: raft.term, matchIndex: raft.commitIndex });
  }

  #take(mark: SnapshotMark): void {
    const raft = this.#raft;
    if (mark.index <= raft.commitIndex) return;
    // The log already contains the snapshot's entries, so only the commit index needs to advance.
    if (raft.log.termAt(mark.index) === mark.term) return raft.commitTo(mark.index);
    raft.log.restart(mark);
    raft.configurations.restart(mark);
    raft.durability.restored(mark, raft.out);
    raft.commitIndex = mark.index;
    raft.appliedIndex = mark.index;
    raft.out.push({ kind: 'configuration', configuration: mark.configuration, committed: true });
  }
}
