import { checkAbove, checkKnown, type Names } from '../../runtime/validation/arguments.ts';

/** Options of the calls that list locks, jobs, outboxes and sagas. */
export interface ListOptions {
  /**
   * Timeout of each request, in milliseconds. The driver may time out sooner. Default 5,000, or 30,000 for outboxes.
   */
  readonly timeoutMs?: number;
}

const OPTIONS: Names<ListOptions> = { timeoutMs: true };

export function timeOfList(call: string, options?: ListOptions): number | undefined {
  checkKnown(call, options, OPTIONS);
  return timeoutIn(options);
}

/** Returns the valid timeout of a method whose signature is declared. */
export function timeoutIn(options: ListOptions = {}): number | undefined {
  return options.timeoutMs === undefined ? undefined : checkAbove('timeoutMs', options.timeoutMs, 0);
}
