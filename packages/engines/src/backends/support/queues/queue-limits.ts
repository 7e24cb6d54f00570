/** The bounds that all queue stores put on one request. */
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';

/** The most jobs in one claim. */
export const CLAIM_MAX = 1000;
/**
 * The limit on the total size of the jobs in one claim, or in one page of a listing. The first job is always included,
 * even if it alone exceeds the limit.
 */
export const CLAIM_MAX_BYTES: number = 16 * 2 ** 20;
/** The most jobs that one call of `QueueStore.maintain` handles per task, such as promoting due jobs. */
export const MAINTAIN_MAX = 1000;

/**
 * One call of `maintain` or `purge` stops deleting jobs once their journals, inboxes and outputs add up to this many
 * records.
 */
export const DELETED_RECORDS_MAX = 5000;
/** Like `DELETED_RECORDS_MAX`, for the SQL stores. It is higher, because a deletion does not block other clients. */
export const DELETED_ROWS_MAX = 50_000;

export const jobStopping = (): EngineError =>
  new EngineError(
    'refused',
    'a job with this id has been cancelled, but its handler is still running: add it again when that has stopped',
    { reason: 'job-stopping', outcome: 'not-applied' },
  );

export const invalidCursor = (cursor: string | undefined): EngineError =>
  invalid(`cursor must be the "next" value that list() returned, not ${shown(cursor)}`);

export function checkCursor(cursor: string | undefined, form: RegExp): string | undefined {
  if (cursor === undefined || form.test(cursor)) return cursor;
  throw invalidCursor(cursor);
}
