import type { Context } from '../../runtime/context.ts';

interface Hold {
  readonly signal: AbortSignal;
  readonly isReentrant?: boolean;
  assertHeld(): void;
}

/**
 * Wraps the callback of `run()` or `once()`. It starts after earlier callbacks have left the event loop time for
 * renewals, and only if the lock is still held then.
 */
export function criticalSection<Tx, H extends Hold, T>(
  context: Context<Tx>,
  fn: (held: H) => T | Promise<T>,
  options?: { readonly signal?: AbortSignal | undefined } | undefined,
): (held: H) => Promise<T> {
  return (held) => {
    const work = async (): Promise<T> => {
      held.assertHeld();
      return fn(held);
    };
    // A holder that was asked to stop may still re-enter the lock to clean up.
    return context.runCallback(work, held.isReentrant === true ? undefined : held, options);
  };
}
