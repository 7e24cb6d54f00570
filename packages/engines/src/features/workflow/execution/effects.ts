/** Executes the kernel's effects: writes entries, and starts or interrupts steps and child workflows. */
import { type WorkflowEffect, workflowCallKey } from '@quorate/patterns/workflow';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { RELEASE } from '../../queue/worker/attempt.ts';
import type { Children, ParentRun } from './children/children.ts';
import { cancellationOf, type Defect, type FunctionHost } from './function/function-host.ts';
import { recordKept, spawnsLast } from './function/kept-calls.ts';
import type { Journal } from './journal/journal.ts';
import type { PendingWork } from './pending-work.ts';
import { StepAttempt, type StepRun } from './steps/steps.ts';

export type Effect = WorkflowEffect<ErrorDetails>;

/** A run whose function this worker is executing. */
export interface ExecutingRun extends StepRun, ParentRun {
  readonly journal: Journal;
  readonly host: FunctionHost;
  readonly children: Children;
  readonly work: PendingWork;
  /** Reports a defect, and returns the outcome that makes the run stuck. */
  stuck(defect: Defect): QueueOutcome;
}

/**
 * Executes the kernel's effects: writes journal entries, and starts or interrupts steps and child workflows.
 *
 * @param draining Aborts when the worker stops claiming. No further step starts then.
 */
export function executeEffects(run: ExecutingRun, effects: readonly Effect[], draining: AbortSignal): void {
  const { journal, host, children, work } = run;
  if (draining.aborted && effects.some(isAttempt)) work.halt ??= () => RELEASE;
  const spawns = [];
  for (const effect of journal.continued === undefined ? effects : spawnsLast(effects)) {
    if (journal.continued !== undefined && recordKept(run, journal.continued, effect)) continue;
    if (effect.kind === 'record') void run.append(effect.entry);
    else if (effect.kind === 'commit') work.commits.shift()!(work.reserveNow());
    else if (effect.kind === 'interrupt') {
      const step = work.steps.get(workflowCallKey(effect.call));
      step?.interrupt('cancelled', cancellationOf(effect.call, effect.error));
      if (effect.isDetached) step?.detach();
    } else if (work.halt !== undefined) {
      if (effect.kind === 'run') run.leave(effect.call);
    } else if (effect.kind === 'cancel') work.track(children.cancel(effect));
    else if (effect.kind === 'spawn') spawns.push({ ...effect, spec: host.taskOf(effect.call).child! });
    else if (effect.kind === 'run') new StepAttempt(run, host.taskOf(effect.call), effect).start();
  }
  if (spawns.length > 0) work.track(children.start(spawns));
}

const isAttempt = ({ kind }: Effect): boolean => kind === 'run';
