/** The options, inputs and effects of `HintedHandoff`. */
import type { Instant } from '../../base/index.ts';
import type { HandoffThrottleOptions } from './handoff-throttle.ts';

export interface HintedHandoffOptions {
  readonly countMax: number;
  readonly sizeBytesMax: number;
  /** A limit per target, so that one dead target cannot use up the space of all others. */
  readonly targetCountMax: number;
  readonly targetSizeBytesMax: number;
  /**
   * How long after a write its hint may be delivered, including transit time. Must be below `tombstoneGraceMs`, unless
   * that is `Infinity`.
   */
  readonly ttlMs: number;
  /** The minimum time for which replicas keep tombstones. */
  readonly tombstoneGraceMs: number;
  /** The hint window. New hints for a target are refused while its oldest hint is older than this. At most `ttlMs`. */
  readonly windowMs: number;
  /** The timeout for delivering one hint. */
  readonly answerMs: number;
  /** The initial backoff after a failed delivery. It doubles with each failure, up to 64 times this value. */
  readonly backoffMs: number;
  /** Maximum number of hints in flight to one target. Default 64. */
  readonly inFlightMax?: number;
  /** Maximum number of targets with stored hints. Default 1024. */
  readonly targetsMax?: number;
  /** Maximum number of pending sync points. Default 16. */
  readonly syncPointsMax?: number;
  readonly pace?: HandoffThrottleOptions;
}

export type HintRefusal = 'full' | 'target-full' | 'window' | 'too-many-targets' | 'too-old';

export type HintedHandoffInput =
  /**
   * Stores a hint for `target`, for a write made `ageMs` ago (default 0). After a restart, store the hints from disk
   * oldest first. Ids must be unique.
   */
  | {
      readonly kind: 'store';
      readonly id: number;
      readonly target: string;
      readonly sizeBytes: number;
      readonly ageMs?: number;
    }
  /** A report from the failure detector. All targets start as down. */
  | { readonly kind: 'up' | 'down'; readonly target: string }
  /** The target applied the hint. Accepted even after the delivery has timed out. */
  | { readonly kind: 'delivered'; readonly id: number }
  /** The delivery failed, or the target reported overload. */
  | { readonly kind: 'failed'; readonly id: number }
  /** The hint is obsolete because its key has a new owner. It is discarded as `removed`. */
  | { readonly kind: 'withdrawn'; readonly id: number }
  /** The target has left permanently. The new owners of its keys must get them by anti-entropy. */
  | { readonly kind: 'removed'; readonly target: string }
  /** An anti-entropy run with this target, started at `begunAt`, has completed. It covers all earlier missed writes. */
  | { readonly kind: 'repaired'; readonly target: string; readonly begunAt: Instant }
  /** Requests `sync-point-reached` once all currently stored hints are delivered or discarded. */
  | { readonly kind: 'sync-point'; readonly id: number }
  | { readonly kind: 'tick' };

export type HintedHandoffEffect =
  /** Write the hint to disk. It counts as stored only once it is durable. */
  | { readonly kind: 'keep'; readonly id: number; readonly target: string }
  /** The hint was not stored, and must not count towards the write quorum. */
  | { readonly kind: 'refused'; readonly id: number; readonly target: string; readonly why: HintRefusal }
  /** Send the hint. The target must reject it if it arrives more than `remainingMs` from now. */
  | { readonly kind: 'deliver'; readonly id: number; readonly target: string; readonly remainingMs: number }
  /** Delete the stored hint. `why` is `delivered` in the normal case. */
  | {
      readonly kind: 'discard';
      readonly id: number;
      readonly target: string;
      readonly why: 'delivered' | 'expired' | 'removed';
    }
  /**
   * The target has missed writes that no hint covers, so start anti-entropy. Emitted once until `repaired`;
   * `HintedHandoff.gaps` has the details.
   */
  | { readonly kind: 'gap'; readonly target: string }
  /** No hints remain for this target. */
  | { readonly kind: 'drained'; readonly target: string }
  /** All hints covered by the sync point are settled. `missed` of them were discarded without being delivered. */
  | { readonly kind: 'sync-point-reached'; readonly id: number; readonly missed: number };

export interface HintGap {
  readonly target: string;
  readonly count: number;
  readonly sizeBytes: number;
  readonly since: Instant;
  /** The time of the most recent missed write. */
  readonly until: Instant;
}
