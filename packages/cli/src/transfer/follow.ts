import { setTimeout as pause } from 'node:timers/promises';
import { EngineError } from '@quorate/engines';
import type { DataChange, DataRevision } from '@quorate/engines/etcd';
import { Batches } from './batches.ts';
import type { CopyParts } from './copy.ts';
import type { LeaseCopies } from './lease-copies.ts';
import { isRetryableEngineError } from './retry.ts';

const RETRY_MS = 500;

/**
 * Replicates the source's changes after `revision` to the target, one revision at a time, and reports each to `seen`.
 *
 * Resolves with the last replicated revision when the signal aborts. Resolves early if the next revision has been
 * compacted, in which case the caller must compare the full states.
 */
export async function follow(
  { source, target, range, signal, onUnknown }: CopyParts,
  leases: LeaseCopies,
  revision: bigint,
  seen: (revision: bigint, changes: readonly DataChange[]) => void,
): Promise<bigint> {
  let last = revision;
  // This signal never aborts, so that a revision is never left partly applied in the target.
  const whole = new AbortController().signal;
  while (!signal.aborted) {
    try {
      // Unlike a watch, a read logs in again and finds a responsive member.
      await source.page({ key: range.key, end: new Uint8Array() }, 0n, 0);
      for await (const next of source.changes(range, last + 1n, signal)) {
        if (next === undefined) return last;
        // If the target lacks a lease, read the revision again instead of retrying. The lease may have expired in the
        // source too.
        const batches = new Batches(
          { target, signal: whole, onUnknown },
          (error) => isRetryableEngineError(error) && !lacksLease(error),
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

/** Whether the source has changes that the target, which is at `revision`, lacks. */
export async function lacksChanges({ source, target, range }: CopyParts, revision: bigint): Promise<boolean> {
  const present = (await source.page(range, 0n, 0))!;
  // A lower revision means that the source was restored from a backup.
  if (present.revision <= revision) return present.revision < revision;
  // The newer revisions may concern keys outside the range. Look for later writes, and detect deletions by the key
  // count.
  return present.count !== (await target.page(range, 0n, 0))!.count || source.hasLater(range, revision);
}

/** Maps the changes to the target's lease IDs. Skips keys whose lease has expired, as a later revision deletes them. */
async function translated({ changes }: DataRevision, leases: LeaseCopies): Promise<readonly DataChange[]> {
  const own: DataChange[] = [];
  // A transaction may delete a range and then write a key in it, so keep only the last change per key.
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

/** Whether the error is a lost connection, as opposed to a rejected request or a bug. */
const isLost = (error: unknown): boolean =>
  error instanceof EngineError ? error.retryable : (error as NodeJS.ErrnoException).code !== undefined;
