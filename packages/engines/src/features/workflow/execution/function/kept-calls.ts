/** Handles the kept calls of a redriven run: it records their earlier outcomes again, without executing them. */
import { type ContinuedJournal, type WorkflowEffect, workflowCallKey } from '@quorate/patterns/workflow';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import type { CallEntry, Entry } from '../../storage/format.ts';
import type { ClaimedRun, Journal } from '../journal/journal.ts';

interface Run extends ClaimedRun {
  readonly journal: Journal;
  append(entry: Entry): Promise<void>;
  attempted(entry: CallEntry): void;
}

/**
 * Moves the effects that start children to the end. A kept child's result is recorded immediately, and could otherwise
 * win a race against a receive whose signal is among the effects.
 */
export const spawnsLast = <Effect extends { readonly kind: string }>(effects: readonly Effect[]): Effect[] =>
  effects.toSorted((a, b) => Number(a.kind === 'spawn') - Number(b.kind === 'spawn'));

/** Records the outcome of a kept call again. Returns false if the effect does not begin a kept call. */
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
