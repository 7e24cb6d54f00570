import type { RandomNumber } from '../base/index.ts';
import type { MemberState } from './membership.ts';
import type { MemberUpdate } from './update-queue.ts';

/** Options for `Swim`. The defaults match memberlist's LAN configuration. */
export interface SwimOptions {
  /** This member's id, which is also the address to which its messages are sent. */
  readonly self: string;
  /** The boot epoch, from a durable counter. It must be higher than in any earlier run of this member. */
  readonly epoch: number;
  readonly random: RandomNumber;
  /** The protocol period. One member is probed per period. Default 1,000. */
  readonly periodMs?: number;
  /** How long to wait for a direct ack before probing indirectly. Default 500. */
  readonly directTimeoutMs?: number;
  /** A tick that is later than this indicates a local pause. Default `directTimeoutMs`. */
  readonly stallMs?: number;
  /** The number of members asked to probe indirectly. Default 3. */
  readonly relays?: number;
  /** Multiplier of the suspicion timeout. See `suspicionLimits`. Default 4. */
  readonly multiplier?: number;
  /** Ratio of the longest to the shortest suspicion timeout. 1 disables Lifeguard's dynamic timeout. Default 6. */
  readonly maxMultiplier?: number;
  /** Maximum local health score. 0 disables local health awareness. Default 7. */
  readonly maxHealthScore?: number;
  /** Each update is sent this many times, multiplied by log10 of the cluster size. Default 4. */
  readonly retransmitMultiplier?: number;
  /** Maximum number of piggybacked updates per message, besides those about its sender and receiver. Default 8. */
  readonly maxUpdates?: number;
  /**
   * If set, queued updates are also sent to `relays` members at this interval, and reach the whole cluster in a second
   * or two. Nothing is sent while the queue is empty. By default, updates are only piggybacked on probes and their
   * responses.
   */
  readonly gossipMs?: number;
  /** Interval between full-state syncs. Default 30,000. */
  readonly syncMs?: number;
  /** The number of members notified directly when this member leaves. Default 4. */
  readonly farewells?: number;
  /**
   * Maximum table size, including tombstones. When it is full, a new member evicts the oldest tombstone. Default
   * 100,000.
   */
  readonly maxMembers?: number;
  /** How long to remember members that died or left. It must exceed the longest network partition. Default one day. */
  readonly tombstoneMs?: number;
}

export type SwimMessage = { readonly updates: readonly MemberUpdate[] } & (
  | { readonly kind: 'ping' | 'ping-req'; readonly seq: number; readonly target: string }
  | { readonly kind: 'ack' | 'nack'; readonly seq: number }
  /** The sender's full table. The receiver of `sync` responds with `synced` and its own table. */
  | { readonly kind: 'sync' | 'synced' }
  | { readonly kind: 'news' }
);

export type SwimInput =
  /** Syncs with these seeds. Seeds that are not known to be alive are retried periodically. */
  | { readonly kind: 'join'; readonly seeds: readonly string[] }
  /** Leaves gracefully, so that other members see `left` rather than `dead`. */
  | { readonly kind: 'leave' }
  /**
   * An event-loop monitor measured a pause of `delayMs` that has just ended. Late ticks are detected without this
   * input.
   */
  | { readonly kind: 'stalled'; readonly delayMs: number }
  | { readonly kind: 'message'; readonly from: string; readonly message: SwimMessage }
  | { readonly kind: 'tick' };

export type SwimEffect =
  | { readonly kind: 'send'; readonly to: string; readonly message: SwimMessage }
  /** Another member's state changed. */
  | {
      readonly kind: 'member';
      readonly member: string;
      readonly state: MemberState;
      readonly before: MemberState | undefined;
    }
  /**
   * A higher epoch exists for this member's id: another process has replaced it, or the epoch was not durable. Emitted
   * once.
   */
  | { readonly kind: 'superseded'; readonly epoch: number };
