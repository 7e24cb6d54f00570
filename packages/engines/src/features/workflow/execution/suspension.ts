/** Suspends a run that is only waiting: releases its claim, and caches its paused function for the next claim. */
import { type WorkflowEffect, workflowTraitsOf } from '@quorate/patterns/workflow';
import type { JournalWrite } from '../../../ports/journal-store.ts';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { clampDuration } from '../../../runtime/validation/arguments.ts';
import type { Entry } from '../storage/format/run.ts';
import type { Children } from './children/children.ts';
import { reportDefect } from './endings.ts';
import type { Defect } from './function/function-host.ts';
import type { ClaimedRun } from './journal/journal.ts';
import type { RunCache, SuspendedRun } from './run-cache.ts';

/** A suspended parent wakes this often to check its children, in case one has ended without sending its result. */
const CHILD_CHECK_MS = 86_400_000;

/**
 * The longest new sleep or timeout for which a worker does not suspend the run immediately. For such a short wait, the
 * worker keeps the claim while it writes the call's journal entry, because the wait may be over when that write
 * finishes.
 */
export const SHORT_WAIT_MS = 100;

export interface Suspension extends SuspendedRun {
  readonly cache: RunCache;
  readonly children: Children;
  /** How many inbox records the run had read when it was last suspended. Infinity if that is not known. */
  readonly seenBefore: number;
  readonly untilMs: number | undefined;
  /** A journal write that has not been sent yet. The request that releases the claim stores it too. */
  readonly unsent: JournalWrite | undefined;
}

/**
 * Returns the journal entries of `effects`, if every effect only records that a wait has begun, such as a sleep or a
 * `receive`. Otherwise returns undefined.
 */
export function waitsBegunBy(effects: readonly WorkflowEffect<ErrorDetails>[]): Entry[] | undefined {
  const entries: Entry[] = [];
  for (const effect of effects) {
    if (effect.kind !== 'record' || effect.entry.kind !== 'waiting') return undefined;
    if (workflowTraitsOf(effect.entry.call).work !== 'wait') return undefined;
    entries.push(effect.entry);
  }
  return entries;
}

export async function suspend({ definition, store, jobId }: ClaimedRun, suspension: Suspension): Promise<QueueOutcome> {
  const { data, host, journal, cache, children, seenBefore, untilMs = Infinity, unsent } = suspension;
  host.onDefect = defectReporter({ definition, store }, cache, jobId, journal.count);
  // If the run has written no entry and read no new message under this claim, it probably woke only because
  // `CHILD_CHECK_MS` has passed. In that case, the state of every child is checked below.
  const isRoutine = !journal.hasWritten && journal.seen <= seenBefore;
  const all = isRoutine || journal.lostSenders.needsCheck ? host.kernel.children : undefined;
  journal.lostSenders.needsCheck = false;
  await children.reconcile((call) => host.kernel.isOpen(call), all);
  const follows = unsent === undefined ? await journal.suspend() : { journal: unsent.position };
  // It is safe to cache the paused function even if the journal write `unsent` is never stored. In that case, the
  // worker finds at the next claim that the stored journal differs from the cached one, and replays the run.
  if (definition.context.sandbox?.repeats !== true) cache.add(jobId, { data, host, journal });
  const leftMs = Math.max(0, Math.ceil(untilMs - definition.context.serverClock.now()));
  const delayMs = clampDuration(Math.min(leftMs, host.kernel.hasChildren ? CHILD_CHECK_MS : Infinity));
  return { kind: 'release', delayMs, yieldsSlot: true, inboxSeen: journal.seen, follows, record: unsent?.record };
}

/**
 * Returns the handler for a defect that occurs while a workflow function is suspended. The handler removes the function
 * from the cache, and makes the run stuck. Such a defect is possible only if the function has awaited something other
 * than a `wf` call, such as a timer, and so continues to run during the suspension.
 */
function defectReporter(
  run: Pick<ClaimedRun, 'definition' | 'store'>,
  cache: RunCache,
  jobId: string,
  position: number,
): (defect: Defect) => void {
  return (defect) => {
    cache.take(jobId);
    reportDefect(run, jobId, position, defect);
  };
}
