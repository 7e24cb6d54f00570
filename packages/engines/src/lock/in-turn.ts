import { withBreath } from '../breath.ts';
import type { Place } from './place.ts';

/** The work of a `run`, begun when what computes before it has left room for renewals. */
export function inTurn<Tx, H extends { readonly signal: AbortSignal }, T>(
  { env, engine }: Place<Tx>,
  fn: (held: H) => T | Promise<T>,
  options: { readonly signal?: AbortSignal | undefined } | undefined,
): (held: H) => Promise<T> {
  return (held) => withBreath(env, engine.name, async () => fn(held), held, options);
}
