/**
 * Quiescence lets a node host a large number of idle groups. When nothing is outstanding, the leader announces this in
 * a final heartbeat and stops sending, and its followers stop their election timers. This is not in the paper; it
 * follows CockroachDB's quiescent ranges.
 *
 *            idle for quiesceAfterMs                   any activity
 *     awake -----------------------------> quiet ---------------------> awake
 *
 * The cost is that a quiescent group does not notice its leader's death until a request, a message, or the driver's
 * `unreachable` input for the leader wakes it. Safety is unaffected: a follower wakes with a full election timeout and
 * full stickiness, and a quiescent leader's lease expires by the clock as usual.
 */
import type { Instant } from '../../../base/index.ts';
import type { RaftState } from '../raft-state.ts';
import type { RaftInput } from '../types.ts';

export class Quiescence {
  readonly #raft: RaftState;
  #quiet = false;
  /** On the leader: when the group became idle. */
  #settledSince: Instant | undefined;

  constructor(raft: RaftState) {
    this.#raft = raft;
  }

  get quiet(): boolean {
    return this.#quiet;
  }

  /** Wakes the group if `input` counts as activity. Called before every input is handled. */
  wakeOnActivity(input: RaftInput): void {
    if (this.#raft.settings.quiesceAfterMs === undefined && !this.#quiet) return;
    if (!this.#isActivity(input)) return;
    this.#settledSince = undefined;
    if (this.#quiet) this.#wake();
  }

  /** Called on the leader when a heartbeat is due. Returns true if the group quiesced, so that none is needed. */
  tick(): boolean {
    const { settings, now, heartbeats } = this.#raft;
    if (settings.quiesceAfterMs === undefined) return false;
    if (!this.#settled) return false;
    this.#settledSince ??= now;
    if (now - this.#settledSince < settings.quiesceAfterMs) return false;
    heartbeats.sendQuiesce();
    this.#quiet = true;
    return true;
  }

  /** Handles the leader's final heartbeat. The follower quiesces only if its whole log is committed at `commit`. */
  agree(commit: number): void {
    const { log, commitIndex } = this.#raft;
    this.#quiet = log.lastIndex === commit && commitIndex === commit;
  }

  #isActivity(input: RaftInput): boolean {
    switch (input.kind) {
      case 'tick':
      case 'persisted':
      case 'applied':
      case 'compact':
        return false;
      case 'unreachable':
        return input.peer === this.#raft.leader;
      case 'message':
        // Responses to the final heartbeat must not wake the leader again.
        return input.message.kind !== 'heartbeat-response' || input.message.term > this.#raft.term;
      default:
        return true;
    }
  }

  #wake(): void {
    const { isLeader, replication, heartbeats, election, now } = this.#raft;
    this.#quiet = false;
    if (!isLeader) return election.heardLeader();
    for (const peer of replication.peers) peer.contactAt = now;
    heartbeats.resume();
  }

  /**
   * Whether there is nothing to send or wait for. Every member then has the whole log, so all of it is committed and
   * any joint configuration has ended. The final heartbeat carries the commit index to the followers.
   */
  get #settled(): boolean {
    const { log, durability, transfer, reads, replication } = this.#raft;
    if (durability.barrier !== 0 || transfer.target !== undefined || !reads.idle) return false;
    return replication.peers.every((peer) => peer.match === log.lastIndex);
  }
}
