/** Waits until no promise callback is left to run, however long the chains are, and even under fake timers. */
import { onNextIteration } from './next-iteration.ts';

/**
 * Node.js empties the microtask queue before it returns to the `nextTick` queue. Other runtimes only imitate
 * `nextTick`, and need a whole event-loop iteration.
 */
const isNode =
  globalThis.process?.release?.name === 'node' &&
  (globalThis.navigator?.userAgent?.startsWith('Node.js') ?? !('Deno' in globalThis || 'Bun' in globalThis));

/** Bound now, because a test may replace it. Jest's fake has a `clock`. */
const nextTick = isNode && !('clock' in process.nextTick) ? process.nextTick : undefined;

export function afterMicrotasks(callback: () => void): void {
  if (nextTick === undefined) onNextIteration(callback);
  // Outside a microtask, a tick would run before the microtasks that are pending.
  else void Promise.resolve(callback).then(nextTick);
}

export const microtasksDrained = (): Promise<void> => new Promise(afterMicrotasks);
