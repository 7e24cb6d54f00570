/** Translates the inputs of a plan into the arguments of Quorate's calls. */
import type { Input, Target } from './plan.fixture.ts';

const DEBOUNCE_MS = 100;

export const targetOf = ({ kind }: Input): Target =>
  (
    ({
      job: 'jobs',
      start: 'orders',
      signal: 'orders',
      cancel: 'orders',
      payment: 'orders',
      item: 'digests',
      note: 'digests',
      event: 'audit',
      message: 'outbox',
    }) as const
  )[kind];

/** Returns the options that the direct call and the trigger's action both take. */
export function optionsOf(input: Input): Record<string, unknown> {
  const whenUsed = 'ignoresUsed' in input && input.ignoresUsed ? { whenUsed: 'ignore' } : {};
  switch (input.kind) {
    case 'job':
      if (input.debounce !== undefined) return { dedupeKey: input.debounce, delayMs: DEBOUNCE_MS, debounce: true };
      return { id: input.id, key: input.key, ...whenUsed };
    case 'start':
      return { deadlineMs: input.deadlineMs, ...whenUsed };
    case 'signal':
      return input.ifRunning ? { ifRunning: true } : {};
    case 'item':
      return { startWith: 'digest' };
    default:
      return {};
  }
}

/** Returns what a trigger's `decide` returns for the input. */
export function actionOf(input: Input): object | undefined {
  const options = optionsOf(input);
  if (input.kind === 'job') return { data: input.token, ...options };
  if (input.kind === 'start') return { start: input.id, input: input.token, ...options };
  if (input.kind === 'cancel') return { cancel: input.id };
  return 'id' in input ? { signal: input.id, name: input.kind, value: input.token, ...options } : undefined;
}
