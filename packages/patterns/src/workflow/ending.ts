/** How far a run has got towards its end: the outcome of its function, a cancellation, and what makes it stuck. */
import type { Calls } from './calls.ts';
import type { WorkflowDefect } from './effects.ts';
import type { WorkflowOutcome } from './journal.ts';

export const FOREIGN_AWAIT = 'awaits something that is not a workflow call';

export class Ending<E> {
  /** How the function has ended, and why that is a defect. */
  outcome: WorkflowOutcome<E> | undefined;
  outcomeDefect: WorkflowDefect<E> | undefined;
  defect: WorkflowDefect<E> | undefined;
  /** Set once the function gets no more outcomes. */
  isFrozen = false;
  /** The entry with which a cancellation took effect, and the one that confirms the end of the function. */
  cancelled: { readonly kind: string; readonly error: E } | undefined;
  closed: { readonly kind: 'returned' } | { readonly kind: 'aborted'; readonly error: E } | undefined;
  stuck: WorkflowDefect<E> | undefined;
  readonly #calls: Calls<E>;

  constructor(calls: Calls<E>) {
    this.#calls = calls;
  }

  /** Why the run will be compensated, once its function has ended. A function cannot overrule a cancellation. */
  get failure(): { readonly error: E } | undefined {
    if (this.outcome === undefined) return undefined;
    return this.cancelled ?? (this.outcome.kind === 'failed' ? this.outcome : undefined);
  }

  cancelAll(includesCleanup = false): void {
    for (const call of this.#calls.open.values())
      if (includesCleanup || call.isCleanup !== true) this.#calls.cancel(call, this.cancelled?.error);
  }

  /** Gives up on the function of a cancelled run, so that the run can be compensated. */
  drop(): void {
    this.isFrozen = true;
    this.defect = undefined;
    this.outcome ??= { kind: 'failed', error: this.cancelled!.error };
    this.cancelAll(true);
  }
}
