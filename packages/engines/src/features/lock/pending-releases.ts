/**
 * Releases that have failed. Each would keep everybody out until its lease ends, so they are tried again whenever the engine has answered something else. By no timer:
 * that would keep a program from its end.
 */
import type { LeaseStore } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';

const OWED_MAX = 1000;

export interface Owed {
  readonly name: string;
  readonly attempt: string;
  /** By the monotonic clock. Later it is tried only once more: it is free, unless the engine has begun its time anew after an outage. */
  readonly until: number;
}

const owed = new WeakMap<LeaseStore, Owed[]>();

export function owe(leases: LeaseStore, release: Owed): void {
  owed.set(leases, [...(owed.get(leases) ?? []).slice(1 - OWED_MAX), release]);
}

/** Never rejects. */
export async function releaseOrOwe(leases: LeaseStore, release: Owed): Promise<void> {
  await leases.release(release.name, release.attempt).catch(() => owe(leases, release));
}

export function releaseOwed(env: EngineEnv, leases: LeaseStore): void {
  const all = owed.get(leases);
  if (all === undefined) return;
  owed.delete(leases);
  for (const release of all) {
    if (env.clock.monotonic() < release.until) void releaseOrOwe(leases, release);
    else leases.release(release.name, release.attempt).catch(() => {});
  }
}

/** For the last time, when nothing else is going to be asked. Undefined: nothing is owed. */
export function settleOwed(leases: LeaseStore): Promise<unknown> | undefined {
  const all = owed.get(leases);
  owed.delete(leases);
  return all && Promise.allSettled(all.map(({ name, attempt }) => leases.release(name, attempt)));
}
