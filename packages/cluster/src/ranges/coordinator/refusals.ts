/**
 * Combines the refusals of several ranges into the one that a single range would give, so that a result does not depend
 * on the boundaries. A range validates reads first, then checks, and then the types of the values that it changes.
 */
import { type Reply, retry } from '../protocol/messages.ts';
import type { Transaction } from '../protocol/transactions.ts';

const NO_ANSWER = retry('a range did not respond');

const isMismatch = (reply: Reply): boolean => reply.kind === 'failed' && reply.code === 'type-mismatch';
const isUndecided = ({ kind }: Reply): boolean => kind === 'retry' || kind === 'unknown';
/** Whether a range gives this refusal only after it has validated its reads. */
const isLate = (reply: Reply): boolean => reply.kind === 'check-failed' || isMismatch(reply);

/** Returns undefined if there is no refusal. */
export function refusalOf(refusals: readonly Reply[]): Reply | undefined {
  if (refusals.length === 0) return undefined;
  const early = refusals.find((reply) => !isUndecided(reply) && !isLate(reply));
  if (early !== undefined) return early;
  // The commit is never sent, so even an unknown outcome of a `prepare` is a definite abort.
  if (refusals.some(isUndecided)) return refusals.find(({ kind }) => kind === 'retry') ?? NO_ANSWER;
  const checks = refusals.flatMap((reply) => (reply.kind === 'check-failed' ? reply.checks : []));
  return checks.length > 0 ? { kind: 'check-failed', checks: checks.sort((a, b) => a - b) } : refusals[0];
}

/** Whether validating `part` could replace the refusal, or add a failed check to it. */
export const isOutrankedBy = ({ reads, checks }: Transaction, refusal: Reply): boolean =>
  isLate(refusal) && reads.length + checks.length > 0;
