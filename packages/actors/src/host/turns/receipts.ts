/**
 * Makes retries exactly-once. The outcome of a call is stored with the state that it produced, and a retry receives
 * that outcome. See Lee et al., "Implementing Linearizability at Large Scale and Low Latency", SOSP 2015.
 *
 * Each request says which of its caller's calls are still pending. The receipts of the others are dropped, and late
 * copies of them are refused. A caller's last receipts are dropped after its deadline, which then refuses late copies.
 */
import type { CallId, Outcome } from '../../runtime/messages.ts';

export interface CallerReceipts {
  readonly caller: string;
  floor: number;
  until: number;
  /** The latest call that was applied in order. All earlier ones have finished, or the caller has given them up. */
  last?: number | undefined;
  /** In sequence order. An outcome is `IN_SIDE_ROW` if it was too large. */
  outcomes: [sequence: number, outcome: Outcome][];
}

export const IN_SIDE_ROW = '';

/** The clocks of two processes may differ by this much, on a backend that has no clock of its own. */
const SKEW_MAX_MS = 30_000;
/** An outcome of this size is always stored with the state. */
const SMALL_BYTES = 64;
/** Larger ones are, up to this total. */
const INLINE_BYTES_MAX = 128 * 1024;

export const keptUntil = ({ expiresAt }: Pick<CallId, 'expiresAt'>): number => expiresAt + 2 * SKEW_MAX_MS;

/** Whether the caller has stopped waiting, so that the call's receipt may be gone. */
export function isObsolete(receipts: readonly CallerReceipts[], id: CallId, now: number): boolean {
  return now > id.expiresAt + SKEW_MAX_MS || id.sequence < (receiptsOf(receipts, id)?.floor ?? 0);
}

export function findOutcome(receipts: readonly CallerReceipts[], id: CallId): Outcome | undefined {
  const outcomes = receiptsOf(receipts, id)?.outcomes;
  if (outcomes === undefined || id.sequence > (outcomes.at(-1)?.[0] ?? 0)) return undefined;
  return outcomes.find(([sequence]) => sequence === id.sequence)?.[1];
}

export function fitsInline(receipts: readonly CallerReceipts[], outcome: Outcome): boolean {
  if (outcome.length <= SMALL_BYTES) return true;
  let sizeBytes = outcome.length;
  for (const { outcomes } of receipts) for (const [, other] of outcomes) sizeBytes += other.length;
  return sizeBytes <= INLINE_BYTES_MAX;
}

export const lastSequence = (receipts: readonly CallerReceipts[], id: CallId): number =>
  receiptsOf(receipts, id)?.last ?? 0;

/** @param outcome Undefined for a call with a key, whose outcome has a row of its own. */
export function withReceipt(
  receipts: readonly CallerReceipts[],
  id: CallId,
  outcome: Outcome | undefined,
): readonly CallerReceipts[] {
  const { caller, sequence, floor } = id;
  const known = receiptsOf(receipts, id);
  const own = known ?? { caller, floor, until: 0, last: undefined, outcomes: [] };
  if (floor > own.floor) own.outcomes = own.outcomes.filter(([other]) => other >= floor);
  if (outcome !== undefined) {
    const isInOrder = sequence > (own.outcomes.at(-1)?.[0] ?? 0);
    own.outcomes.push([sequence, outcome]);
    if (!isInOrder) own.outcomes.sort(([a], [b]) => a - b);
  }
  if (id.after !== undefined) own.last = Math.max(own.last ?? 0, sequence);
  own.floor = Math.max(own.floor, floor);
  own.until = Math.max(own.until, keptUntil(id));
  return known === undefined ? receipts.concat(own) : receipts;
}

export const withoutExpired = (receipts: readonly CallerReceipts[], now: number): readonly CallerReceipts[] =>
  receipts.some(({ until }) => until <= now) ? receipts.filter(({ until }) => until > now) : receipts;

const receiptsOf = (receipts: readonly CallerReceipts[], id: CallId): CallerReceipts | undefined =>
  receipts.find(({ caller }) => caller === id.caller);
