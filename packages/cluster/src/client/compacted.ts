import { CompactedError, CoreError } from '../protocol/errors.ts';
import type { TxnOperation } from '../protocol/requests.ts';
import { firstKeptFrom } from '../protocol/revision-gaps.ts';
import type { CoreStatus } from '../protocol/statuses.ts';

/**
 * Turns a `compacted` rejection into a {@link CompactedError} that names the oldest available revision.
 *
 * The server's error has etcd's fixed text and no revision, so this requests the status. The status may come from a
 * member that has not applied the latest compaction yet.
 */
export async function withCompactRevision<T>(
  answer: Promise<T>,
  revision: number,
  status: () => Promise<Pick<CoreStatus, 'compactRevision' | 'revisionGaps'>>,
): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (!(error instanceof CoreError) || error.code !== 'compacted') throw error;
    const left = await status().catch(() => undefined);
    if (left === undefined) throw error;
    throw new CompactedError(revision, firstKeptFrom(revision, left.compactRevision, left.revisionGaps ?? []));
  }
}

/** The earliest revision that these operations read, or 0 if they only read the latest. */
export function earliestRead(operations: readonly TxnOperation[], soFar: number = 0): number {
  let earliest = soFar;
  for (const operation of operations) {
    if (operation.kind === 'txn') earliest = earliestRead(operation.failure, earliestRead(operation.success, earliest));
    const revision = operation.kind === 'range' ? (operation.revision ?? 0) : 0;
    if (revision > 0 && (earliest === 0 || revision < earliest)) earliest = revision;
  }
  return earliest;
}
