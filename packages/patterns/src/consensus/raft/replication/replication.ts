/**
 * Log replication on the leader: sections 5.3 and 5.4.2, with pipelining and batching as in thesis 10.2.1. An append
 * request carries a batch of the entries that the follower lacks, and is sent without waiting for the leader's disk.
 *
 * Identical messages to several followers share one object, so that the driver encodes it only once.
 */

import { assert } from '../../../base/index.ts';
import { ENTRY_OVERHEAD_BYTES, entrySizeBytes } from '../log/log.ts';
import { membersOf } from '../membership/configuration.ts';
import type { RaftState } from '../raft-state.ts';
import type { Entry, NodeId, RaftMessage, RefusalReason } from '../types.ts';
import { Progress } from './progress.ts';

type AppendRequest = Extract<RaftMessage, { kind: 'append-request' }>;
type AppendRejected = Extract<RaftMessage, { kind: 'append-rejected' }>;

interface BuiltRequest {
  readonly request: AppendRequest;
  /** The total size of the request's entries. */
  readonly bytes: number;
  /** The leader's last index when the request was built. */
  readonly lastIndex: number;
}

export class Replication {
  readonly #raft: RaftState;
  readonly #peers = new Map<NodeId, Progress>();
  /** The values of `#peers`, cached for iteration. */
  #list: readonly Progress[] = [];
  readonly #matchOf: (id: NodeId) => number;
  #uncommittedBytes = 0;
  /** The most recently built request, reused for other followers at the same position. */
  #lastBuilt: BuiltRequest | undefined;

  constructor(raft: RaftState) {
    this.#raft = raft;
    this.#matchOf = (id) =>
      id === raft.id
        ? raft.rules.ownMatch(raft.durability.durableIndex, raft.log.lastIndex)
        : // On a leader every other voter is a peer.
          this.#peers.get(id)!.match;
  }

  get peers(): readonly Progress[] {
    return this.#list;
  }

  peer(id: NodeId): Progress | undefined {
    return this.#peers.get(id);
  }

  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }

  start(): void {
    const { log, commitIndex } = this.#raft;
    this.#uncommittedBytes = log.bytesOf(commitIndex + 1, log.lastIndex);
    this.reconcile();
  }

  stop(): void {
    this.#peers.clear();
    this.#list = [];
    this.#lastBuilt = undefined;
  }

  /**
   * Updates the set of peers after a membership change. Removed members keep receiving entries until their removal is
   * committed, so that they learn of it and do not campaign forever (thesis 4.2.3).
   */
  reconcile(): void {
    const { configurations, id, log, now, settings } = this.#raft;
    const wanted = membersOf(configurations.current);
    for (const leaving of membersOf(configurations.previous)) wanted.add(leaving);
    wanted.delete(id);
    for (const known of this.#peers.keys()) if (!wanted.has(known)) this.#peers.delete(known);
    for (const member of wanted) {
      if (!this.#peers.has(member)) this.#peers.set(member, new Progress(member, log.lastIndex + 1, now, settings));
    }
    this.#list = [...this.#peers.values()];
  }

  /** Appends client data, and emits `proposed` or `refused`. O(data), plus one request per follower. */
  propose(id: number, data: readonly Uint8Array[]): void {
    const { term, log, out } = this.#raft;
    assert(data.length > 0, 'a proposal must hold at least one item');
    const reason = this.#refusal(data);
    if (reason !== undefined) return this.refuse(id, reason);
    const firstIndex = log.lastIndex + 1;
    const entries: Entry[] = [];
    for (const each of data) entries.push({ kind: 'data', index: firstIndex + entries.length, term, data: each });
    out.push({ kind: 'proposed', id, firstIndex, lastIndex: firstIndex + entries.length - 1, term });
    this.#appendAll(entries);
  }

  refuse(id: number, reason: RefusalReason): void {
    this.#raft.out.push({ kind: 'refused', id, reason, leader: this.#raft.leader });
  }

  /** Appends a no-op or configuration entry. Not subject to `uncommittedBytesMax`. */
  append(entry: Entry): void {
    this.#appendAll([entry]);
  }

  /** Sends every follower the entries that it lacks, as far as its in-flight window allows. */
  broadcast(): void {
    for (const peer of this.#list) this.sendAppends(peer);
    this.#raft.heartbeats.commitCarried();
  }

  sendAppends(peer: Progress): void {
    const { lastIndex } = this.#raft.log;
    // In the probe state, send even an empty request until the match point is found.
    while (peer.ready && (peer.next <= lastIndex || peer.needsProbe)) if (!this.#send(peer, true)) return;
  }

  accepted(from: NodeId, index: number): void {
    const { log, heartbeats, transfer, now } = this.#raft;
    const peer = this.#peers.get(from);
    if (peer === undefined || index > log.lastIndex) return;
    peer.contactAt = now;
    peer.accepted(index);
    if (peer.state === 'probe' && index >= peer.match) peer.toReplicate();
    if (peer.state === 'snapshot' && peer.match >= log.baseIndex) peer.toReplicate();
    this.advanceCommit();
    // The entry just committed may have removed this leader from the group.
    if (!this.#raft.isLeader) return;
    if (Math.min(peer.match, this.#raft.commitIndex) > peer.commitSent) heartbeats.commitAdvanced();
    transfer.progressed(peer);
    this.sendAppends(peer);
  }

  /** Section 5.3: moves `next` back and retries, skipping whole terms rather than single entries. */
  rejected(from: NodeId, rejection: AppendRejected): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    peer.contactAt = this.#raft.now;
    if (peer.state === 'snapshot') return;
    if (rejection.rejectedIndex <= peer.match) {
      // A rejection at or below `match` is stale, unless the follower has since lost the entries that it accepted.
      if (!peer.lostEntries) return;
      peer.forget(rejection.rejectedIndex);
    } else if (peer.state === 'replicate') {
      peer.toProbe();
    } else {
      if (rejection.rejectedIndex !== peer.next - 1) return;
      const hint = Math.min(rejection.rejectedIndex - 1, rejection.hintIndex);
      peer.toProbe(this.#raft.log.lastIndexAtMost(hint, rejection.hintTerm) + 1);
    }
    this.sendAppends(peer);
  }

  /** Handles a heartbeat response: resumes probing, or sends an empty append request to detect lost messages. */
  heartbeatResponded(peer: Progress): void {
    peer.paused = false;
    const stuck = peer.match === peer.matchAtHeartbeat && peer.match < peer.next - 1;
    peer.matchAtHeartbeat = peer.match;
    if (peer.state === 'replicate' && stuck) this.#send(peer, false);
    this.sendAppends(peer);
  }

  unreachable(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer?.state !== 'replicate') return;
    peer.toProbe();
    peer.paused = true;
  }

  /**
   * Handles a repair request. It does not count towards check-quorum, because the sender may have lost its record of a
   * later term, in which another node is the leader.
   */
  repairRequested(from: NodeId, id: number): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    peer.forget(this.#raft.log.lastIndex);
    peer.repairIndex = Number.POSITIVE_INFINITY;
    peer.paused = true;
    this.#raft.reads.confirmFor(from, id);
  }

  /** Resumes replication to a damaged follower. Its repair is complete once it reaches the current last index. */
  resume(peer: Progress): void {
    peer.repairIndex = this.#raft.log.lastIndex;
    peer.paused = false;
    this.sendAppends(peer);
  }

  /** Sections 5.3 and 5.4.2: commits the highest index that is durable on a quorum, if it is from the current term. */
  advanceCommit(): void {
    const { rules, configuration, log, term } = this.#raft;
    const index = Math.min(rules.quorumReached(configuration, this.#matchOf), log.lastIndex);
    if (rules.mayCommit(log.termAt(index), term)) this.#raft.commitTo(index);
  }

  committed(entries: readonly Entry[]): void {
    for (const entry of entries) this.#uncommittedBytes -= entrySizeBytes(entry);
    this.#raft.heartbeats.commitAdvanced();
  }

  #appendAll(entries: Entry[]): void {
    for (const entry of entries) this.#uncommittedBytes += entrySizeBytes(entry);
    this.#raft.append(entries);
    this.broadcast();
  }

  #refusal(data: readonly Uint8Array[]): RefusalReason | undefined {
    const { isLeader, transfer, settings } = this.#raft;
    if (!isLeader) return 'not-leader';
    if (transfer.target !== undefined) return 'transferring';
    // Always admit one batch, so that a proposal larger than the limit is not rejected forever.
    if (this.#uncommittedBytes === 0) return undefined;
    let bytes = this.#uncommittedBytes + data.length * ENTRY_OVERHEAD_BYTES;
    for (const each of data) bytes += each.length;
    return bytes > settings.uncommittedBytesMax ? 'uncommitted-log-full' : undefined;
  }

  /** Sends one append request. Returns false if the entries were compacted and the peer needs a snapshot. */
  #send(peer: Progress, withEntries: boolean): boolean {
    const { log, snapshots } = this.#raft;
    const prevIndex = peer.next - 1;
    const prevTerm = log.termAt(prevIndex);
    if (prevTerm === undefined) {
      snapshots.offer(peer);
      return false;
    }
    const { request, bytes } = withEntries ? this.#requestFrom(prevIndex, prevTerm) : this.#probe(prevIndex, prevTerm);
    const lastIndex = prevIndex + request.entries.length;
    if (withEntries) peer.sent(lastIndex, bytes);
    peer.commitSent = Math.max(peer.commitSent, Math.min(request.commit, lastIndex));
    this.#raft.send(peer.id, request);
    return true;
  }

  #probe(prevIndex: number, prevTerm: number): BuiltRequest {
    return this.#build(prevIndex, prevTerm, prevIndex);
  }

  #requestFrom(prevIndex: number, prevTerm: number): BuiltRequest {
    const { commitIndex, log, settings } = this.#raft;
    const { request, lastIndex } = this.#lastBuilt ?? {};
    const same = request?.prevIndex === prevIndex && request.commit === commitIndex && lastIndex === log.lastIndex;
    if (!same)
      this.#lastBuilt = this.#build(prevIndex, prevTerm, log.lastWithin(prevIndex + 1, settings.appendBytesMax));
    return this.#lastBuilt!;
  }

  /** Builds a request with the entries after `prevIndex`, up to and including `to`. */
  #build(prevIndex: number, prevTerm: number, to: number): BuiltRequest {
    const { term, commitIndex: commit, log } = this.#raft;
    const entries = log.slice(prevIndex + 1, to);
    const request: AppendRequest = { kind: 'append-request', term, prevIndex, prevTerm, commit, entries };
    return { request, bytes: log.bytesOf(prevIndex + 1, to), lastIndex: log.lastIndex };
  }
}
