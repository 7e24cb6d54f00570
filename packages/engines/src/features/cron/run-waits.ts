import { allInScope } from '../../runtime/process/lock-scopes.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';

/** Code that runs under the leases in `holding` is waiting for `run` to end. */
interface Wait {
  readonly holding: readonly object[];
  readonly run: object;
}

/** The wait-for graph of the process. Jobs of different coordinators can stop each other. */
class Waits extends Set<Wait> {}

/**
 * Waits for `ended`, unless that would deadlock: when the caller is part of `run`, or of work that `run` is waiting
 * for, directly or indirectly.
 */
export async function awaitRun(run: object, ended: Promise<void>): Promise<void> {
  const waits = stateOf(globalThis, Waits);
  const own = { holding: allInScope(), run };
  const awaited = new Set([run]);
  for (const each of awaited) {
    if (own.holding.includes(each)) return;
    for (const wait of waits) if (wait.holding.includes(each)) awaited.add(wait.run);
  }
  if (own.holding.length > 0) waits.add(own);
  await ended.finally(() => waits.delete(own));
}
