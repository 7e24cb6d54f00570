import type { Context } from '../../runtime/context.ts';

interface Hold {
  readonly signal: AbortSignal;
  readonly isReentrant?: boolean;
  assertHeld(): void;
}

/** The work of a `run` or a `once`, begun when what computes before it has left room for renewals, and only while it has its lease. */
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
    // A holder who was asked to stop may enter by his token, to clear up.
    return context.runCallback(work, held.isReentrant === true ? undefined : held, options);
  };
}
