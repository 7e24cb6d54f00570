/**
 * Finds the failed calls whose errors are part of the error that a workflow function throws, by the identity of those
 * errors. A redrive runs those calls again.
 */
import { fieldOf } from '@quorate/patterns/base';
import type { WorkflowCauses } from '@quorate/patterns/workflow';

/**
 * The most values that `causesOf` inspects inside one thrown error. An error's getters could return new errors forever.
 */
const PARTS_MAX = 1_000_000;

export class CallErrors {
  /**
   * Maps each error that a call has thrown into the function to the call's outcome number, which is its place in the
   * order in which the run's calls have ended.
   */
  readonly #outcomes = new WeakMap<Error, number>();

  add(error: Error, outcome: number): Error {
    this.#outcomes.set(error, outcome);
    return error;
  }

  causesOf(thrown: unknown): WorkflowCauses {
    const parts = new Set([thrown]);
    const outcomes: number[] = [];
    let isCollected = false;
    for (const part of parts) {
      const outcome = this.#outcomes.get(part as Error);
      if (outcome !== undefined) outcomes.push(outcome);
      if (outcome !== undefined || parts.size > PARTS_MAX) continue;
      const errors = fieldOf(part, 'errors');
      isCollected ||= Array.isArray(errors);
      // These are the fields of a wrapping error, of a `SuppressedError`, and of a result of `Promise.allSettled()`.
      for (const field of ['cause', 'error', 'suppressed', 'reason']) parts.add(fieldOf(part, field));
      for (const each of Array.isArray(errors) ? errors : []) parts.add(each);
    }
    return { outcomes, isCollected: isCollected || outcomes.length > 1 };
  }
}
