/** Decides which partitions a consumer claims. These functions are pure. */
import { SUSPECT_CRASHES } from '../../../ports/queue-store.ts';
import type { Cursor, Versioned } from '../storage/records.ts';

/** A partition with events that its group has not handled. */
export type Candidate = Versioned<Cursor>;

/**
 * Returns the time from which `consumer` may claim a cursor's partition, on the store's clock. That is the end of
 * another consumer's claim, or else of the retry delay. Returns infinity if the partition is stopped.
 *
 * A claim of `consumer` itself is ignored. Callers pass only partitions for which that consumer runs no batch, so such
 * a claim is unused.
 */
export function claimableAtMs({ claim, retryAtMs = 0, isStopped }: Cursor, consumer: string): number {
  if (isStopped) return Number.POSITIVE_INFINITY;
  return claim === undefined || claim.consumer === consumer ? retryAtMs : claim.untilMs;
}

/**
 * A partition with less than a full batch of unread events is claimed at most once in each period of this length. The
 * periods begin at the same times for all partitions, so that one request can claim several.
 */
const GATHER_MS = 20;

/**
 * Returns how many more milliseconds a partition with `backlog` unread events should collect events before it is
 * claimed. Returns 0 if it has a full batch, or if the store's clock has gone back since its last claim.
 */
export function gatheringMs({ servedAtMs = 0 }: Cursor, backlog: number, sizeMax: number, nowMs: number): number {
  return backlog >= sizeMax || nowMs < servedAtMs
    ? 0
    : Math.max(0, servedAtMs - (servedAtMs % GATHER_MS) + GATHER_MS - nowMs);
}

/**
 * Whether the candidate partitions together have exactly one unread event. That event is claimed without waiting for
 * more, because its producer may be waiting for it to be handled.
 */
export const isLone = (candidates: readonly Candidate[], offsets: readonly number[]): boolean =>
  candidates.length === 1 && offsets[candidates[0]!.slot] === candidates[0]!.value.offset + 1;

/** Sorts partitions so that the least recently served comes first. */
export const byLastServed = (candidates: readonly Candidate[]): Candidate[] =>
  candidates.toSorted((a, b) => (a.value.servedAtMs ?? 0) - (b.value.servedAtMs ?? 0));

export interface ClaimTerms {
  readonly consumer: string;
  readonly nowMs: number;
  readonly ttlMs: number;
  /** The offset of the last event that the claim would cover with a full batch. */
  readonly through: number;
}

/**
 * Returns the cursor with a new claim. Taking over another consumer's expired claim counts as a crash. After two
 * crashes, the events up to `through` are delivered one at a time, to find the one that causes them.
 */
export function claimed(cursor: Cursor, { consumer, nowMs, ttlMs, through }: ClaimTerms): Cursor {
  const hasCrashed = cursor.claim !== undefined && cursor.claim.consumer !== consumer;
  const crashes = (cursor.crashes ?? 0) + Number(hasCrashed);
  return {
    ...cursor,
    claim: { consumer, untilMs: nowMs + ttlMs },
    servedAtMs: nowMs,
    retryAtMs: undefined,
    crashes: crashes || undefined,
    singleThrough: cursor.singleThrough ?? (crashes >= SUSPECT_CRASHES ? through : undefined),
  };
}
