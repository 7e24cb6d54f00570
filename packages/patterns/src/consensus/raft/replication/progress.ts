/**
 * The leader's replication state for one follower or learner.
 *
 *                rejected, unreachable
 *          +--------------------------------+
 *          v            accepted            |
 *        probe ------------------------> replicate     probe: one message at a time, until the logs are known to match
 *        ^   |                              |          replicate: pipelined, `next` runs ahead within the window
 *   sent |   | next entry compacted         |          snapshot: no appends until the driver has streamed a snapshot
 *        |   v                              |
 *       snapshot <--------------------------+
 */
import type { Instant } from '../../../base/index.ts';
import type { Settings } from '../settings.ts';
import type { NodeId } from '../types.ts';
import { InflightWindow } from './inflight-window.ts';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export class Progress {
  readonly id: NodeId;
  readonly inflight: InflightWindow;
  state: ProgressState = 'probe';
  /** The highest index known to be durable in the follower's log. */
  match = 0;
  /** The index of the next entry to send. Invariant: `match < next`. */
  next: number;
  /** In the probe state: send no append requests until the follower responds. */
  paused = false;
  /** The highest commit index sent to the follower. */
  commitSent = 0;
  /** When the follower last responded (check-quorum, thesis 6.2). */
  contactAt: Instant;
  /** The latest heartbeat round that the follower has confirmed, and when that round was sent (thesis 6.4). */
  confirmedRound = 0;
  confirmedSentAt: number = Number.NEGATIVE_INFINITY;
  /** `match` at the last heartbeat response. If it has not advanced by the next one, a message was probably lost. */
  matchAtHeartbeat = -1;
  /** The follower has lost acknowledged entries, so a rejection at or below `match` is not treated as stale. */
  lostEntries = false;
  /** The index that a damaged follower must reach before it takes part in elections again. See `repair.ts`. */
  repairIndex = 0;

  constructor(id: NodeId, next: number, now: Instant, settings: Settings) {
    this.id = id;
    this.next = next;
    this.contactAt = now;
    this.inflight = new InflightWindow(settings.inflightMessagesMax, settings.inflightBytesMax);
  }

  /** Whether the follower has requested a repair and has not caught up yet. */
  get damaged(): boolean {
    return this.match < this.repairIndex;
  }

  /** Whether an append request may be sent now. */
  get ready(): boolean {
    if (this.state === 'replicate') return !this.inflight.full;
    return this.state === 'probe' && !this.paused;
  }

  /** Whether the logs are not yet known to match at `next - 1`. */
  get needsProbe(): boolean {
    return this.state === 'probe' && this.match < this.next - 1;
  }

  sent(lastIndex: number, bytes: number): void {
    if (this.state === 'probe') {
      this.paused = true;
      return;
    }
    this.next = lastIndex + 1;
    this.inflight.add(lastIndex, bytes);
  }

  accepted(index: number): void {
    if (this.state === 'replicate') this.inflight.freeTo(index);
    else this.paused = false;
    this.match = Math.max(this.match, index);
    this.next = Math.max(this.next, this.match + 1);
  }

  /** Enters the probe state at `next`, or at `match + 1` if that is higher. */
  toProbe(next = 0): void {
    this.state = 'probe';
    this.paused = false;
    this.next = Math.max(next, this.match + 1);
    this.inflight.clear();
  }

  toReplicate(): void {
    this.state = 'replicate';
    this.next = this.match + 1;
  }

  toSnapshot(): void {
    this.state = 'snapshot';
    this.inflight.clear();
  }

  /** Resets the progress of a follower that lost acknowledged entries. See `repair.ts`. */
  forget(next: number): void {
    this.lostEntries = true;
    this.match = 0;
    this.confirmedRound = 0;
    this.confirmedSentAt = Number.NEGATIVE_INFINITY;
    this.toProbe(next);
  }
}
