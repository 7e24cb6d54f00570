import { setTimeout as pause } from 'node:timers/promises';
import { EngineError } from '@quorate/engines';
import type { DataChange, DataRevision } from '@quorate/engines/etcd';
import { Batches } from './batches.ts';
import type { CopyParts } from './copy.ts';
import type { LeaseCopies } from './lease-copies.ts';

const RETRY_MS = 500;
/** For a change that is past to be told. */
const TOLD_MS = 3000;

/**
 * Repeats in the target what happens in the source after `revision`, each revision as one, until the signal aborts. `seen` hears how far it is. Resolves with
 * the last revision repeated and whether the history behind it is gone, so that the states have to be compared.
 */
export async function follow(
  { source, target, range, signal }: CopyParts,
  leases: LeaseCopies,
  revision: bigint,
  seen: (revision: bigint, changes: readonly DataChange[]) => void,
): Promise<{ readonly revision: bigint; readonly isCompacted: boolean }> {
  let last = revision;
  // What has begun is finished: the target is never left with a part of a revision.
  const whole = new AbortController().signal;
  while (!signal.aborted) {
    try {
      for await (const next of source.changes(range, last + 1n, signal)) {
        if (next === undefined) return { revision: last, isCompacted: true };
        const batches = new Batches(target, whole);
        const changes = await translated(next, leases);
        for (const change of changes) await batches.add(change);
        await batches.finish();
        last = next.revision;
        seen(last, changes);
        if (signal.aborted) break;
      }
    } catch (error) {
      if (signal.aborted) break;
      if (!isLost(error)) throw error;
    }
    await pause(RETRY_MS, undefined, { signal }).catch(() => {});
  }
  return { revision: last, isCompacted: false };
}

/** Whether a key of the range has changed after `revision`. Undefined when the source does not say. */
export async function hasChanged({ source, range }: CopyParts, revision: bigint): Promise<boolean | undefined> {
  const present = await source.page(range, 0n, 0).catch(() => undefined);
  if (present === undefined) return undefined;
  if (present.revision <= revision) return false;
  // Those may be revisions of other keys.
  const patience = AbortSignal.timeout(TOLD_MS);
  try {
    for await (const next of source.changes(range, revision + 1n, patience)) return next && true;
  } catch {
    // It ends so when the time is up, too.
  }
  return patience.aborted ? false : undefined;
}

/** With the target's leases. A key whose lease has ended is deleted by one of the next revisions. */
async function translated({ changes }: DataRevision, leases: LeaseCopies): Promise<readonly DataChange[]> {
  const own: DataChange[] = [];
  for (const change of changes) {
    if (change.kind === 'delete') own.push(change);
    else {
      const lease = await leases.idOf(change.lease);
      if (lease !== undefined) own.push({ ...change, lease });
    }
  }
  return own;
}

/** A connection that has ended, and not a refusal or a fault of ours. */
const isLost = (error: unknown): boolean =>
  error instanceof EngineError ? error.retryable : (error as NodeJS.ErrnoException).code !== undefined;
