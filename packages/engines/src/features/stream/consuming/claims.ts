/** Decides which partitions a consumer claims. These functions are pure. */
import { SUSPECT_CRASHES } from '../../../ports/queue-store.ts';
import type { Cursor, Request, Versioned } from '../storage/records.ts';

/** A partition with events that its group has not handled. */
export type Candidate = Versioned<Cursor>;

/**
 * When a consumer may claim a cursor, on the store's clock. Its own claim is one whose response was lost, because it
 * does not ask about the partitions that it is handling.
 */
export function claimableAtMs({ claim, retryAtMs = 0, isStopped }: Cursor, consumer: string): number {
  if (isStopped) return Number.POSITIVE_INFINITY;
  return claim === undefined || claim.consumer === consumer ? retryAtMs : claim.untilMs;
}

/** Under a steady load, a partition without a full batch collects events for this long between two batches. */
const GATHER_MS = 10;

/** How much longer a partition with `backlog` events should collect more. A clock that went back ends that. */
export function gatheringMs({ servedAtMs = 0 }: Cursor, backlog: number, sizeMax: number, nowMs: number): number {
  return backlog >= sizeMax || nowMs < servedAtMs ? 0 : Math.max(0, servedAtMs + GATHER_MS - nowMs);
}

/** The least recently served partition comes first. */
export const inTurn = (candidates: readonly Candidate[]): Candidate[] =>
  candidates.toSorted((a, b) => (a.value.servedAtMs ?? 0) - (b.value.servedAtMs ?? 0));

export interface ClaimTerms {
  readonly consumer: string;
  readonly nowMs: number;
  readonly ttlMs: number;
  /** The last offset of a full batch. */
  readonly through: number;
}

/** Taking over an expired claim counts a crash. After two, the events of that batch are delivered one at a time. */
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

/** Whether another consumer holds at least two partitions more than `held`. One could then move without harm. */
export function isOutnumbered(candidates: readonly Candidate[], consumer: string, held: number): boolean {
  const counts = new Map<string, number>();
  for (const { value } of candidates)
    if (value.claim !== undefined && value.claim.consumer !== consumer)
      counts.set(value.claim.consumer, (counts.get(value.claim.consumer) ?? 0) + 1);
  return Math.max(0, ...counts.values()) >= held + 2;
}

/** Whether a consumer that could hold `count` partitions must leave one of them to the author of `request`. */
export const mustShare = (request: Request | undefined, consumer: string, count: number, nowMs: number): boolean =>
  request !== undefined && request.consumer !== consumer && request.untilMs > nowMs && count >= request.held + 2;
