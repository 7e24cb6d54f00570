import type { Queue, QueueJobInfo, QueueJobState, QueueListFilter } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';

/** A payload can have a mebibyte, so the first request is small and shows how large they are. */
const FIRST_REQUEST_JOBS = 5;
const FIRST_ABRIDGED_JOBS = 100;
const REQUEST_JOBS_MAX = 500;
const SCAN_CHARACTERS_MAX = 8 * 1024 ** 2;

export interface Scan {
  readonly cursor?: string | undefined;
  readonly filter?: QueueListFilter;
  readonly jobsMax: number;
  /** No further request is made after this time. */
  readonly msMax: number;
  /** Larger payloads and results are not read. */
  readonly valueMaxBytes?: number | undefined;
  /** Receives each batch, and returns false to stop. */
  visit(jobs: readonly QueueJobInfo[]): boolean;
}

/**
 * Reads the jobs of one state in batches, within limits on their number, their size and the time taken. Returns the
 * cursor from which to continue, or undefined if there are no more jobs.
 */
export async function scan(
  queue: Pick<Queue, 'list'>,
  state: QueueJobState,
  { cursor, filter, jobsMax, msMax, valueMaxBytes, visit }: Scan,
): Promise<string | undefined> {
  const deadline = performance.now() + msMax;
  let [read, characters] = [0, 0];
  for (let limit = Math.min(valueMaxBytes === undefined ? FIRST_REQUEST_JOBS : FIRST_ABRIDGED_JOBS, jobsMax); ;) {
    const { jobs, next } = await queue.list(state, { ...filter, limit, cursor, valueMaxBytes });
    read += jobs.length;
    for (const { data, result, log, errors } of jobs) characters += toJsonText([data, result, log, errors]).length;
    const affordable = Math.floor(((SCAN_CHARACTERS_MAX - characters) * Math.max(1, read)) / Math.max(1, characters));
    limit = Math.min(4 * limit, REQUEST_JOBS_MAX, jobsMax - read, affordable);
    cursor = next;
    if (!visit(jobs) || cursor === undefined || limit < 1 || performance.now() > deadline) return cursor;
  }
}
