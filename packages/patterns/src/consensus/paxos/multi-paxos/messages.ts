/** The messages between Multi-Paxos replicas. Slots are numbered from 1. */
import type { Ballot } from '../ballot.ts';

/** The content of a log slot. A no-op fills a gap left by an earlier leader. */
export type Entry<Value> = { readonly kind: 'value'; readonly value: Value } | { readonly kind: 'no-op' };

/** What an acceptor has accepted in a slot. */
export interface SlotEntry<Value> {
  readonly slot: number;
  readonly ballot: Ballot;
  readonly entry: Entry<Value>;
}

export type MultiPaxosMessage<Value> =
  /** Phase 1 (a): requests a promise for all slots starting at `from`. */
  | { readonly kind: 'prepare'; readonly ballot: Ballot; readonly from: number }
  /**
   * Phase 1 (b). The sender knows the chosen values up to `chosen`. `accepted` lists what it has accepted after that,
   * starting no earlier than the request's `from`.
   */
  | {
      readonly kind: 'promise';
      readonly ballot: Ballot;
      readonly chosen: number;
      readonly accepted: readonly SlotEntry<Value>[];
    }
  /** Phase 2 (a). Everything up to `chosen` is chosen. */
  | {
      readonly kind: 'accept';
      readonly ballot: Ballot;
      readonly slot: number;
      readonly entry: Entry<Value>;
      readonly chosen: number;
    }
  /** Phase 2 (b). */
  | { readonly kind: 'accepted'; readonly ballot: Ballot; readonly slot: number }
  /** `ballot` is the rejected ballot, and `promised` is the higher one that the sender has promised. */
  | { readonly kind: 'rejected'; readonly ballot: Ballot; readonly promised: Ballot }
  /** The leader is alive, and all slots up to `chosen` are chosen. */
  | { readonly kind: 'heartbeat'; readonly ballot: Ballot; readonly chosen: number }
  /** The response to a heartbeat, by which the leader checks that it still has a quorum. */
  | { readonly kind: 'following'; readonly ballot: Ballot }
  /** Requests the chosen values from slot `from` on. */
  | { readonly kind: 'learn'; readonly from: number }
  /** Consecutive chosen values starting at slot `from`. The sender knows all values up to `chosen`. */
  | {
      readonly kind: 'learned';
      readonly from: number;
      readonly entries: readonly Entry<Value>[];
      readonly chosen: number;
    }
  /** The sender has compacted the slots below `first` into a snapshot. */
  | { readonly kind: 'forgotten'; readonly first: number };
