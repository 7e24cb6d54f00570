/**
 * Performs membership changes on the leader, one at a time.
 *
 * A member has a replicated record with its name and addresses, and an entry in the Raft configuration. The record is
 * added first and removed last, so that every configured member can be reached. A leader failure in between leaves an
 * unused record, which the next addition with that name replaces.
 */
import { membersOf, NodeId } from '@quorate/patterns/consensus/raft';
import { majoritySize } from '@quorate/patterns/quorum';
import { parseAddress } from '../../../protocol/addresses.ts';
import { CoreError } from '../../../protocol/errors.ts';
import { idOf } from '../../../protocol/id-of.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { MemberRecord, WriteRequest } from '../../../protocol/requests.ts';
import type { MemberStatus } from '../../../protocol/statuses.ts';
import type { RaftGroup } from '../../../raft/types.ts';
import { fromGroupError } from '../group-errors.ts';

/** A learner may be promoted if it lags by at most this many entries, and by at most this share of the log. */
const LAG_ENTRIES_MAX = 1000;
const LAG_SHARE_MAX = 0.1;
/** How many times to call `pause` while waiting for a connected member's first response to this leader. */
const PAUSES_MAX = 50;

interface MembershipParts {
  readonly group: RaftGroup;
  readonly self: NodeId;
  readonly clusterId: number;
  /** The replicated records. */
  readonly records: () => readonly MemberRecord[];
  /** The replicated records, plus the founding members that have none yet. */
  readonly members: () => readonly MemberRecord[];
  readonly write: (request: WriteRequest) => Promise<unknown>;
  readonly isReachable: (member: NodeId) => boolean;
  /** Waits briefly, to give members time to respond. */
  readonly pause: () => Promise<void>;
  /** A read barrier. A new leader may not have applied all member records yet. */
  readonly barrier: () => Promise<void>;
  /** Asks the voters themselves. Resolves with the reason if no majority of them can vote. */
  readonly confirmQuorum?: ((voters: readonly NodeId[]) => Promise<string | undefined>) | undefined;
  readonly beforeRemoval?: ((member: number) => Promise<void>) | undefined;
}

export class Membership {
  readonly #parts: MembershipParts;
  #changing = false;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
  }

  async add(member: Omit<MemberRecord, 'id'>, learner: boolean): Promise<MemberStatus> {
    parseAddress(member.peerAddress);
    return this.#alone(async () => {
      const { group } = this.#parts;
      await this.#removeOrphanedRecords(member);
      this.#expectUnused(member, undefined);
      const { voters, learners } = group.status.configuration;
      const id = this.#newId(member);
      const wanted = learner ? voters : ascending([...voters, id]);
      if (!learner) await this.#expectQuorum(wanted);
      const record: MemberRecord = { ...member, id };
      await this.#parts.write({ kind: 'member-put', member: record });
      try {
        await this.#configure(wanted, learner ? ascending([...learners, id]) : learners);
      } catch (error) {
        if (error instanceof CoreError && error.outcome === 'not-applied') await this.#forget(id);
        throw error;
      }
      return { ...record, isLearner: learner };
    });
  }

  async promote(id: number): Promise<void> {
    return this.#alone(async () => {
      const { voters, learners } = this.#parts.group.status.configuration;
      if (voters.includes(NodeId.of(id))) throw coreError('member-not-learner');
      if (!learners.includes(NodeId.of(id))) throw coreError('member-not-found');
      if (this.#isUnheard(NodeId.of(id))) await this.#hearFrom(id);
      if (!this.#isCaughtUp(id)) throw coreError('learner-not-ready');
      const wanted = ascending([...voters, NodeId.of(id)]);
      await this.#confirmQuorum(wanted);
      await this.#configure(wanted, without(learners, id));
    });
  }

  /** Removes a member. To remove the leader itself, transfer leadership first: see `successor`. */
  async remove(id: number, isForced: boolean = false): Promise<void> {
    return this.#alone(async () => {
      const { voters, learners } = this.#parts.group.status.configuration;
      const known = this.#parts.records().some((record) => record.id === id);
      const configured = voters.includes(NodeId.of(id)) || learners.includes(NodeId.of(id));
      if (!known && !configured) throw coreError('member-not-found');
      if (configured) {
        const wanted = without(voters, id);
        if (wanted.length === 0) throw coreError('unhealthy-cluster', { detail: 'the last voter cannot be removed' });
        if (!isForced) {
          await this.#expectQuorum(wanted);
          await this.#parts.beforeRemoval?.(id);
          // That can take seconds, in which another member may have failed.
          await this.#confirmQuorum(wanted);
        }
        await this.#configure(wanted, without(learners, id));
      }
      if (known) await this.#parts.write({ kind: 'member-remove', id });
    });
  }

  async update(member: MemberRecord): Promise<void> {
    parseAddress(member.peerAddress);
    return this.#alone(async () => {
      if (!this.#parts.members().some(({ id }) => id === member.id)) throw coreError('member-not-found');
      this.#expectUnused(member, member.id);
      await this.#parts.write({ kind: 'member-put', member });
    });
  }

  /** Transfers leadership to the voter with id `to`. With 0, chooses the reachable voter with the longest log. */
  async moveLeader(to: number): Promise<void> {
    const { group } = this.#parts;
    if (to === 0) return this.moveLeader(this.successor() ?? -1);
    if (!group.status.configuration.voters.includes(NodeId.of(to))) throw coreError('bad-leader-transferee');
    await group.transferLeadership(NodeId.of(to)).catch((error: Error) => {
      throw fromGroupError(error);
    });
  }

  /** Returns the reachable voter with the longest log. */
  successor(): NodeId | undefined {
    const { group, isReachable } = this.#parts;
    const { progress, configuration } = group.status;
    let best: { readonly id: NodeId; readonly matchIndex: number } | undefined;
    for (const peer of progress) {
      if (peer.damaged || !configuration.voters.includes(peer.id) || !isReachable(peer.id)) continue;
      if (best === undefined || peer.matchIndex > best.matchIndex) best = peer;
    }
    return best?.id;
  }

  async #alone<T>(change: () => Promise<T>): Promise<T> {
    if (this.#changing) throw coreError('configuration-in-progress');
    this.#changing = true;
    try {
      await this.#parts.barrier();
      return await change();
    } finally {
      this.#changing = false;
    }
  }

  async #configure(voters: readonly NodeId[], learners: readonly NodeId[]): Promise<void> {
    await this.#parts.group.configure(voters, learners).catch((error: Error) => {
      throw fromGroupError(error);
    });
  }

  async #forget(id: NodeId): Promise<void> {
    await this.#parts.write({ kind: 'member-remove', id }).catch(() => {});
  }

  /**
   * Removes records left by interrupted additions. Their ids are not reused, because a node may have voted under them.
   */
  async #removeOrphanedRecords(member: Omit<MemberRecord, 'id'>): Promise<void> {
    const { records, group, write } = this.#parts;
    for (const record of records()) {
      if (!conflicts(record, member)) continue;
      const placed = membersOf(group.status.configuration);
      if (!placed.has(NodeId.of(record.id))) await write({ kind: 'member-remove', id: record.id });
    }
  }

  /**
   * Returns an id that differs for each attempt, even between two nodes that both believe they lead, because a failed
   * attempt removes its record.
   */
  #newId({ name, peerAddress }: Omit<MemberRecord, 'id'>): NodeId {
    const { clusterId, self, group } = this.#parts;
    const { term, lastIndex } = group.status;
    return NodeId.of(idOf(...[clusterId, name, peerAddress, lastIndex, term, self].map(String)));
  }

  /** Triggers a write, because a returning member reports its progress only when the leader sends it entries. */
  async #hearFrom(id: number): Promise<void> {
    const { records, write, pause } = this.#parts;
    const member = records().find((record) => record.id === id);
    if (member !== undefined) await write({ kind: 'member-put', member });
    for (let paused = 0; paused < PAUSES_MAX && this.#isUnheard(NodeId.of(id)); paused++) await pause();
  }

  #isCaughtUp(id: number): boolean {
    const { progress, lastIndex } = this.#parts.group.status;
    const learner = progress.find((peer) => peer.id === id);
    if (learner === undefined || learner.state !== 'replicate') return false;
    return lastIndex - learner.matchIndex <= Math.min(LAG_ENTRIES_MAX, lastIndex * LAG_SHARE_MAX);
  }

  #expectUnused(member: Omit<MemberRecord, 'id'>, except: number | undefined): void {
    for (const record of this.#parts.members()) {
      if (record.id === except) continue;
      if (conflicts(record, member)) throw coreError('member-exists');
    }
  }

  /**
   * Requires that a majority of these voters can vote. Otherwise the change would leave the cluster without a quorum.
   */
  async #expectQuorum(voters: readonly NodeId[]): Promise<void> {
    const { self, isReachable, pause, group } = this.#parts;
    // A member that has lost its data reports that in its first response to this leader.
    for (let paused = 0; paused < PAUSES_MAX && voters.some((voter) => this.#isUnheard(voter)); paused++) await pause();
    const damaged = new Set(group.status.progress.flatMap((peer) => (peer.damaged ? [peer.id] : [])));
    const present = voters.filter((voter) => voter === self || (isReachable(voter) && !damaged.has(voter))).length;
    await this.#confirmQuorum(voters);
    if (present < majoritySize(voters.length)) throw coreError('unhealthy-cluster');
  }

  /** A connection stays open for some seconds after its machine has lost power, so being reachable proves little. */
  async #confirmQuorum(voters: readonly NodeId[]): Promise<void> {
    const detail = await this.#parts.confirmQuorum?.(voters);
    if (detail !== undefined) throw coreError('unhealthy-cluster', { detail });
  }

  #isUnheard(voter: NodeId): boolean {
    const peer = this.#parts.group.status.progress.find(({ id }) => id === voter);
    return peer?.state === 'probe' && !peer.damaged && this.#parts.isReachable(voter);
  }
}

function ascending(ids: readonly NodeId[]): readonly NodeId[] {
  return [...ids].sort((a, b) => a - b);
}

function without(ids: readonly NodeId[], id: number): readonly NodeId[] {
  return ids.filter((other) => other !== id);
}

type Said = Pick<MemberRecord, 'name' | 'peerAddress'>;

/** Whether two records conflict. Members added through the etcd API have empty names, which do not conflict. */
function conflicts(a: Said, b: Said): boolean {
  return a.peerAddress === b.peerAddress || (a.name === b.name && a.name !== '');
}
