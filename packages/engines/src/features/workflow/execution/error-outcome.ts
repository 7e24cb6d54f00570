import { reasonOf } from '@quorate/patterns/base';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { isCallbackFailure } from '../../../runtime/errors/classify.ts';
import { isEngineError } from '../../../runtime/errors/engine-error.ts';
import { errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { type HeldJob, RELEASE } from '../../queue/worker/attempt.ts';
import { KeyDeadlock } from './children/children.ts';
import { Orphaned, OrphanInTheWay, orphanOutcome } from './children/family-writes.ts';
import type { ExecutingRun } from './effects.ts';
import { callbackOutcome, postponedOutcome } from './endings.ts';
import { Terminated } from './journal/messages.ts';
import { isLasting, Postponed } from './journal/persist.ts';

/**
 * Returns the outcome of a claim whose activation has thrown `error`, or undefined if the claim should be left to
 * expire.
 */
export function errorOutcome(
  run: ExecutingRun,
  claim: HeldJob,
  error: unknown,
  pollMs: number,
): QueueOutcome | undefined {
  const { context } = run.definition;
  if (error instanceof Orphaned) return orphanOutcome(run);
  if (error instanceof OrphanInTheWay) return { kind: 'release', delayMs: pollMs, yieldsSlot: true };
  if (error instanceof Terminated) return { kind: 'fail', error: 'terminate() has not finished: call it again' };
  // Check for a cancelled job before calling `isLasting`. The error of a cancelled job has the code `refused`, so
  // `isLasting` would mistake it for an oversized write, and the run would get stuck.
  if (claim.interruption === 'cancelled') return RELEASE;
  if (error instanceof Postponed) return postponedOutcome(run, error);
  if (isCallbackFailure(error)) return { ...callbackOutcome(run, claim.job, error), follows: run.journal?.follows };
  const isHandedBack = run.work.failure?.error === error || context.shutdown.closing.aborted;
  if (isLasting(error) || error instanceof KeyDeadlock || !(isHandedBack || isEngineError(error)))
    return run.stuck({ why: reasonOf(error), error: errorDetailsOf(error) });
  return claim.interruption === 'lost' ? undefined : RELEASE;
}
