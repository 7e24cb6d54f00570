/**
 * A call chain lists the turns that are waiting for a request, starting with the original caller. It travels with the
 * request as plain data, so a call back into a waiting actor is detected locally, as in Orleans and Dapr.
 */

/** A turn that is waiting for a reply. */
export interface Call {
  /** The name of the turn's scheduler, unique across all schedulers and their restarts. */
  readonly scheduler: string;
  readonly actor: string;
  /** Unique within the scheduler. */
  readonly turn: number;
}

export type CallChain = readonly Call[];

/** Returns the cycle of actors that results from calling the actor at index `from` again. O(length). */
export function cycleOf(chain: CallChain, from: number): readonly string[] {
  const circle = chain.slice(from).map(({ actor }) => actor);
  return [...circle, circle[0]!];
}
