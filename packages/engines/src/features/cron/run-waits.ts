import { allInScope } from '../lock/scopes.ts';

/** Work within `around` waits for the end of `run`. */
interface Wait {
  readonly around: readonly object[];
  readonly run: object;
}

const waits = new Set<Wait>();

/** Waits for `ended`, unless that could never come: this code is within `run`, or within work for which `run` waits, also through others. */
export async function awaitRun(run: object, ended: Promise<void>): Promise<void> {
  const own = { around: allInScope(), run };
  const needed = new Set([run]);
  for (const each of needed) {
    if (own.around.includes(each)) return;
    for (const wait of waits) if (wait.around.includes(each)) needed.add(wait.run);
  }
  if (own.around.length > 0) waits.add(own);
  await ended.finally(() => waits.delete(own));
}
