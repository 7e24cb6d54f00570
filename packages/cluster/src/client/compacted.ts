import { CompactedError, CoreError } from '../protocol/errors.ts';
import type { TxnOperation } from '../protocol/requests.ts';

/**
 * Turns a `compacted` rejection into a {@link CompactedError} that names the oldest available revision.
 *
 * The server's error has etcd's fixed text and no revision, so this requests the status. The status may come from a
 * member that has not applied the latest compaction yet.
 */
export async function withCompactRevision<T>(
  answer: Promise<T>,
  revision: number,
  status: () => Promise<{ readonly compactRevision: number }>,
): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (!(error instanceof CoreError) || error.code !== 'compacted') throw error;
    const left = await status().catch(() => undefined);
    throw left === undefined ? error : new CompactedError(revision, Math.max(left.compactRevision, revision));
  }
}

/** The earliest revision that these operations read, or 0 if they only read the latest. */
export function earliestRead(operations: readonly TxnOperation[]): number {
  let earliest = 0;
  for (const operation of operations) {
    let revision = 0;
    if (operation.kind === 'range') revision = operation.revision ?? 0;
    else if (operation.kind === 'txn') revision = earliestRead([...operation.success, ...operation.failure]);
    if (revision > 0 && (earliest === 0 || revision < earliest)) earliest = revision;
  }
  return earliest;
}
