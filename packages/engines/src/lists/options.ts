import { checkAbove, checkKnown, type Names } from '../arguments.ts';

export interface ListOptions {
  /** How long each answer may take, unless the engine's client gives up sooner. Default 5,000; for outboxes 30,000. */
  readonly timeoutMs?: number;
}

const OPTIONS: Names<ListOptions> = { timeoutMs: true };

export function timeOfList(call: string, options: ListOptions = {}): number | undefined {
  checkKnown(call, options, OPTIONS);
  return options.timeoutMs === undefined ? undefined : checkAbove('timeoutMs', options.timeoutMs, 0);
}
