import { withBreath } from '../../runtime/process/event-loop.ts';
import type { Place } from '../../runtime/context.ts';

interface Hold {
  readonly signal: AbortSignal;
  readonly isGuest?: boolean;
  checkHad(): void;
}

/** The work of a `run` or a `once`, begun when what computes before it has left room for renewals, and only while it has its lease. */
export function inTurn<Tx, H extends Hold, T>(
  { env, engine }: Place<Tx>,
  fn: (held: H) => T | Promise<T>,
  options?: { readonly signal?: AbortSignal | undefined } | undefined,
): (held: H) => Promise<T> {
  return (held) => {
    const work = async (): Promise<T> => {
      held.checkHad();
      return fn(held);
    };
    // A holder who was asked to stop may enter by his token, to clear up.
    return withBreath(env, engine.name, work, held.isGuest === true ? undefined : held, options);
  };
}
