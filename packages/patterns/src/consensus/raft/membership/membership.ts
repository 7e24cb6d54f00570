/**
 * Membership changes on the leader: section 6, thesis 4.2 and 4.3. A configuration takes effect as soon as it is
 * appended. The leader leaves a joint configuration automatically. If it is not in the new configuration, it keeps
 * leading, without counting itself, until that is committed, and then transfers leadership (thesis 4.2.2).
 */

import type { RaftState } from '../raft-state.ts';
import type { Configuration, Entry, NodeId, RefusalReason } from '../types.ts';
import { changeTo, configurationFault, isJoint, isVoter, leaveJoint } from './configuration.ts';

export class Membership {
  readonly #raft: RaftState;

  constructor(raft: RaftState) {
    this.#raft = raft;
  }

  configure(id: number, voters: readonly NodeId[], learners: readonly NodeId[]): void {
    const { replication, term, log, configuration, out } = this.#raft;
    const reason = this.#refusal(voters, learners);
    if (reason !== undefined) return replication.refuse(id, reason);
    const index = log.lastIndex + 1;
    out.push({ kind: 'proposed', id, firstIndex: index, lastIndex: index, term });
    replication.append(this.#entry(changeTo(configuration, voters, learners)));
  }

  /** Called when the current configuration changes because an entry was appended or truncated. */
  changed(): void {
    const { configuration, out, isLeader, replication } = this.#raft;
    out.push({ kind: 'configuration', configuration, committed: false });
    if (isLeader) replication.reconcile();
  }

  /** Continues a membership change. Called on a new leader, and whenever its commit index advances. */
  committed(): void {
    const { configurations, commitIndex, configuration, replication, heartbeats, id } = this.#raft;
    if (configurations.currentIndex > commitIndex) return;
    if (isJoint(configuration)) return replication.append(this.#entry(leaveJoint(configuration)));
    if (!this.#hasRemovedMember) return;
    // Tell all members that the change is committed before the leader drops the removed ones or steps down.
    heartbeats.sendCommit();
    if (isVoter(configuration, id)) return replication.reconcile();
    this.#raft.transfer.handOver();
    this.#raft.becomeFollower(this.#raft.term, undefined);
  }

  get #hasRemovedMember(): boolean {
    const { configuration, replication, id } = this.#raft;
    const stays = (member: NodeId): boolean =>
      isVoter(configuration, member) || configuration.learners.includes(member);
    return !isVoter(configuration, id) || !replication.peers.every((peer) => stays(peer.id));
  }

  #refusal(voters: readonly NodeId[], learners: readonly NodeId[]): RefusalReason | undefined {
    const { isLeader, transfer, configurations, configuration, commitIndex } = this.#raft;
    if (!isLeader) return 'not-leader';
    if (transfer.target !== undefined) return 'transferring';
    if (isJoint(configuration) || configurations.currentIndex > commitIndex) return 'configuration-in-progress';
    return configurationFault(voters, learners) === undefined ? undefined : 'invalid-configuration';
  }

  #entry(configuration: Configuration): Entry {
    return { kind: 'configuration', index: this.#raft.log.lastIndex + 1, term: this.#raft.term, configuration };
  }
}
