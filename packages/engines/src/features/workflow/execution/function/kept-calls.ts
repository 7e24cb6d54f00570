/** Handles the kept calls of a redriven run: it records their earlier outcomes again, without executing them. */
import { type ContinuedJournal, type WorkflowEffect, workflowCallKey } from '@quorate/patterns/workflow';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import type { CallEntry, Entry } from '../../storage/format/run.ts';
import type { ClaimedRun, Journal } from '../journal/journal.ts';

interface Run extends ClaimedRun {
  readonly journal: Journal;
  append(entry: Entry): Promise<void>;
  attempted(entry: CallEntry): void;
}

/**
 * Returns a copy of `effects` in which the `spawn` effects, which start children, come last. In a redriven run,
 * executing the `spawn` of a kept child records the child's result immediately. Without this order, the child could win
 * a race against a `receive` whose signal is delivered by a later effect in the list.
 */
export const spawnsLast = <Effect extends { readonly kind: string }>(effects: readonly Effect[]): Effect[] =>
  effects.toSorted((a, b) => Number(a.kind === 'spawn') - Number(b.kind === 'spawn'));

/**
 * If `effect` begins a call that a redrive has kept, this records the call's earlier outcome instead of executing it,
 * and returns true. A kept sleep or other wait is recorded as one whose time is already up. Returns false for any other
 * effect.
 */
export function recordKept(
  run: Run,
  { kept }: ContinuedJournal<ErrorDetails>,
  effect: WorkflowEffect<ErrorDetails>,
): boolean {
  const entry = effect.kind === 'record' ? effect.entry : undefined;
  const wait = entry?.kind === 'waiting' ? entry : undefined;
  const call = effect.kind === 'run' || effect.kind === 'spawn' ? effect.call : wait?.call;
  const outcome = call && kept.get(workflowCallKey(call));
  if (call === undefined || outcome === undefined) return false;
  const atMs = Math.floor(run.definition.context.serverClock.now());
  const again = { ...outcome, atMs, tookMs: 0, message: undefined, after: undefined, isConcurrent: undefined };
  if (wait !== undefined) void run.append({ ...wait, untilMs: wait.atMs });
  else if (effect.kind === 'spawn') {
    void run.append({ kind: 'waiting', call, workflow: effect.workflow, epoch: run.journal.epochOf(call), atMs });
    void run.append(again);
  } else run.attempted(again);
  return true;
}
