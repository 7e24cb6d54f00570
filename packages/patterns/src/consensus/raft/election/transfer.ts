/**
 * Leadership transfer: thesis 3.10. The leader stops accepting proposals, brings the target's log up to date, and sends
 * it timeout-now to start an election immediately. The transfer is aborted after one election timeout.
 */
import { Instant } from '../../../base/index.ts';
import type { RaftState } from '../raft-state.ts';
import type { Progress } from '../replication/progress.ts';
import type { NodeId } from '../types.ts';

export class Transfer {
  readonly #raft: RaftState;
  #target: NodeId | undefined;
  #until = Instant.of(0);
  #timeoutNowSent = false;

  constructor(raft: RaftState) {
    this.#raft = raft;
  }

  /** The target of the transfer in progress, if any. */
  get target(): NodeId | undefined {
    return this.#target;
  }

  get deadline(): Instant | undefined {
    return this.#target === undefined ? undefined : this.#until;
  }

  stop(): void {
    this.#target = undefined;
  }

  /** Starts a transfer, replacing any in progress. A repeated request for the same target is ignored. */
  begin(to: NodeId): void {
    const { replication, configuration, settings } = this.#raft;
    const peer = replication.peer(to);
    if (peer === undefined || !configuration.voters.includes(to) || this.#target === to) return;
    this.#target = to;
    this.#timeoutNowSent = false;
    this.#until = this.#raft.after(settings.electionTimeoutMs);
    this.progressed(peer);
  }

  /** Sends timeout-now once the target has caught up. Called when a peer's match index advances. */
  progressed(peer: Progress): void {
    if (peer.id !== this.#target || this.#timeoutNowSent || peer.match < this.#raft.log.lastIndex) return;
    this.#timeoutNowSent = true;
    this.#sendTimeoutNow(peer.id);
  }

  tick(): void {
    if (this.#raft.now >= this.#until) this.#target = undefined;
  }

  /**
   * Sends timeout-now to the most up-to-date voter, so that the group need not wait for an election timeout after this
   * leader's removal.
   */
  handOver(): void {
    const { replication, configuration } = this.#raft;
    const voters = replication.peers.filter((peer) => configuration.voters.includes(peer.id));
    this.#sendTimeoutNow(voters.reduce((best, peer) => (peer.match > best.match ? peer : best)).id);
  }

  #sendTimeoutNow(to: NodeId): void {
    this.#raft.heartbeats.forfeitLease();
    this.#raft.send(to, { kind: 'timeout-now', term: this.#raft.term });
  }
}
