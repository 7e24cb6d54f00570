import { setTimeout as pause } from 'node:timers/promises';
import { EngineError } from '@quorate/engines';
import type { DataChange, DataRevision } from '@quorate/engines/etcd';
import { Batches } from './batches.ts';
import type { CopyParts } from './copy.ts';
import type { LeaseCopies } from './lease-copies.ts';
import { isUnanswered } from './retry.ts';

const RETRY_MS = 500;

/**
 * Repeats in the target what happens in the source after `revision`, each revision as one, until the signal aborts. `seen` hears how far it is. Resolves with
 * the last revision repeated; before the signal aborts, when the history behind it is gone, so that the states have to be compared.
 */
export async function follow(
  { source, target, range, signal, onUnknown }: CopyParts,
  leases: LeaseCopies,
  revision: bigint,
  seen: (revision: bigint, changes: readonly DataChange[]) => void,
): Promise<bigint> {
  let last = revision;
  // What has begun is finished: the target is never left with a part of a revision.
  const whole = new AbortController().signal;
  while (!signal.aborted) {
    try {
      // Unlike a watch, a question logs in again, and finds a member that answers.
      await source.page({ key: range.key, end: new Uint8Array() }, 0n, 0);
      for await (const next of source.changes(range, last + 1n, signal)) {
        if (next === undefined) return last;
        // Without its lease, the revision is read again: that may have ended in the source too.
        const batches = new Batches(
          { target, signal: whole, onUnknown },
          (error) => isUnanswered(error) && !lacksLease(error),
        );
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
  return last;
}

/** Whether the target, which has followed up to `revision`, lacks a change. */
export async function lacksChanges({ source, target, range }: CopyParts, revision: bigint): Promise<boolean> {
  const present = (await source.page(range, 0n, 0))!;
  // A lower one: the source was put back to a backup.
  if (present.revision <= revision) return present.revision < revision;
  // Those may be revisions of other keys. Without a later write, a deletion shows in the count.
  return present.count !== (await target.page(range, 0n, 0))!.count || source.hasLater(range, revision);
}

/** With the target's leases. A key whose lease has ended is deleted by one of the next revisions. */
async function translated({ changes }: DataRevision, leases: LeaseCopies): Promise<readonly DataChange[]> {
  const own: DataChange[] = [];
  // One transaction may delete a range and write a key of it.
  const latest = new Map(changes.map((change) => [Buffer.from(change.key).toString('latin1'), change]));
  for (const change of latest.values()) {
    if (change.kind === 'delete') own.push(change);
    else {
      const lease = await leases.idOf(change.lease);
      if (lease !== undefined) own.push({ ...change, lease });
    }
  }
  return own;
}

const lacksLease = (error: unknown): boolean => /lease not found/.test(String(error));

/** A connection that has ended, and not a refusal or a fault of ours. */
const isLost = (error: unknown): boolean =>
  error instanceof EngineError ? error.retryable : (error as NodeJS.ErrnoException).code !== undefined;
