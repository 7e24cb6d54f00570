/** Decides which partitions a consumer claims. These functions are pure. */
import { SUSPECT_CRASHES } from '../../../ports/queue-store.ts';
import type { Cursor, Versioned } from '../storage/records.ts';

/** A partition with events that its group has not handled. */
export type Candidate = Versioned<Cursor>;

/**
 * When a consumer may claim a cursor, on the store's clock. If the cursor has its own claim, the response to that was
 * lost, because a consumer does not ask about the partitions that it is handling.
 */
export function claimableAtMs({ claim, retryAtMs = 0, isStopped }: Cursor, consumer: string): number {
  if (isStopped) return Number.POSITIVE_INFINITY;
  return claim === undefined || claim.consumer === consumer ? retryAtMs : claim.untilMs;
}

/**
 * Under a steady load, a partition without a full batch is served once in each period of this length. The periods of
 * all partitions coincide, so that they share their requests.
 */
const GATHER_MS = 20;

/** How much longer a partition with `backlog` events should collect more. A clock that went back ends that. */
export function gatheringMs({ servedAtMs = 0 }: Cursor, backlog: number, sizeMax: number, nowMs: number): number {
  return backlog >= sizeMax || nowMs < servedAtMs
    ? 0
    : Math.max(0, servedAtMs - (servedAtMs % GATHER_MS) + GATHER_MS - nowMs);
}

/** Whether a single event is waiting. It is not held back, because its producer may be waiting for its effect. */
export const isLone = (candidates: readonly Candidate[], offsets: readonly number[]): boolean =>
  candidates.length === 1 && offsets[candidates[0]!.slot] === candidates[0]!.value.offset + 1;

/** Sorts partitions so that the least recently served comes first. */
export const inTurn = (candidates: readonly Candidate[]): Candidate[] =>
  candidates.toSorted((a, b) => (a.value.servedAtMs ?? 0) - (b.value.servedAtMs ?? 0));

export interface ClaimTerms {
  readonly consumer: string;
  readonly nowMs: number;
  readonly ttlMs: number;
  /** The last offset of a full batch. */
  readonly through: number;
}

/**
 * Returns the cursor with a new claim. Taking over an expired claim counts a crash. After two, the events of that batch
 * are delivered one at a time.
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
