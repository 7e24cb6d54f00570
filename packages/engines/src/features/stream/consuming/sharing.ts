/**
 * Balances partitions between the consumers of a group. A busy consumer claims a partition again in the write that ends
 * its previous claim, so other consumers never find that partition free. A consumer with too few partitions therefore
 * stores a `Request`. A consumer with more partitions then leaves one of them unclaimed.
 */
import type { StreamWrite } from '../../../ports/stream-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { ConsumeSettings } from '../options.ts';
import { type Request, type Versioned, writeOf } from '../storage/records.ts';
import type { Candidate } from './claims.ts';

/**
 * Whether another consumer has claimed at least `held + 2` of the `candidates`, where `held` is the number of
 * partitions that `consumer` holds. Only then does moving a partition to `consumer` even out the load.
 */
function isOutnumbered(candidates: readonly Candidate[], consumer: string, held: number): boolean {
  const counts = new Map<string, number>();
  for (const { value } of candidates)
    if (value.claim !== undefined && value.claim.consumer !== consumer)
      counts.set(value.claim.consumer, (counts.get(value.claim.consumer) ?? 0) + 1);
  return Math.max(0, ...counts.values()) >= held + 2;
}

/**
 * Whether `consumer` must leave one partition unclaimed for the consumer that stored `request`. `count` is the number
 * of partitions that `consumer` would hold otherwise.
 */
export const mustShare = (request: Request | undefined, consumer: string, count: number, nowMs: number): boolean =>
  request !== undefined && request.consumer !== consumer && request.untilMs > nowMs && count >= request.held + 2;

/** How many partitions a consumer holds, and the partitions with unread events that it would like to claim. */
interface Demand {
  readonly consumer: string;
  readonly held: number;
  readonly wanted: readonly Candidate[];
  readonly nowMs: number;
}

/** Returns the write, if any is needed, that stores, updates or deletes this consumer's request for a partition. */
export function requestWrites(
  env: EngineEnv,
  { pollMs, ttlMs }: ConsumeSettings,
  request: Versioned<Request | undefined>,
  { consumer, held, wanted, nowMs }: Demand,
): StreamWrite[] {
  const current = request.value !== undefined && request.value.untilMs > nowMs ? request.value : undefined;
  const isOwn = current?.consumer === consumer;
  if (!isOutnumbered(wanted, consumer, held)) return isOwn ? [writeOf(env, request, undefined)] : [];
  if (current !== undefined && (isOwn ? current.held === held : current.held <= held)) return [];
  const untilMs = nowMs + 2 * Math.max(1000, Math.min(pollMs, ttlMs));
  return [writeOf(env, request, { consumer, held, untilMs })];
}
