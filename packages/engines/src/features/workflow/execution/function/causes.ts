/**
 * Finds the failed calls whose errors are part of the error that a workflow function throws. A redrive runs those calls
 * again.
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
  readonly #outcomes = new Map<Error, number>();

  add(error: Error, outcome: number): Error {
    this.#outcomes.set(error, outcome);
    return error;
  }

  causesOf(thrown: unknown): WorkflowCauses {
    const parts = new Set([thrown]);
    const messages: string[] = [];
    const outcomes: number[] = [];
    let isCollected = false;
    for (const part of parts) {
      const outcome = this.#outcomes.get(part as Error);
      if (outcome !== undefined) outcomes.push(outcome);
      if (outcome !== undefined || parts.size > PARTS_MAX) continue;
      const [errors, message] = [fieldOf(part, 'errors'), fieldOf(part, 'message') ?? part];
      if (typeof message === 'string') messages.push(message);
      isCollected ||= Array.isArray(errors);
      // These are the fields of a wrapping error, of a `SuppressedError`, and of a result of `Promise.allSettled()`.
      for (const field of ['cause', 'error', 'suppressed', 'reason']) parts.add(fieldOf(part, field));
      for (const each of Array.isArray(errors) ? errors : []) parts.add(each);
    }
    const found = outcomes.length > 0 ? outcomes : this.#quotedIn(messages.join('\n'), isCollected);
    return { outcomes: found, isCollected: isCollected || found.length > 1 };
  }

  /**
   * Returns the outcome numbers of the failed calls whose error messages appear in `text`. A workflow function may
   * quote a call's message instead of wrapping its error. If several calls have the same message, only the latest is
   * returned. All are returned if `isCollected` is true, which means that the thrown error has a list of errors, like
   * an `AggregateError`.
   */
  #quotedIn(text: string, isCollected: boolean): number[] {
    const quoted = [...this.#outcomes].filter(
      ([{ message }]) => typeof message === 'string' && message !== '' && text.includes(message),
    );
    const latest = new Map(quoted.map(([{ message }, outcome]) => [message, outcome]));
    return isCollected ? quoted.map(([, outcome]) => outcome) : [...latest.values()];
  }
}
