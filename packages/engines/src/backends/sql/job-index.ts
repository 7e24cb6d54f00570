/**
 * The index of jobs in the SQL stores. Phases are an index of the job table. Each term is a record of the list `term`,
 * so it is deleted with its job.
 *
 * A position consists of the milliseconds and the microseconds at which the job was added, its `seq`, and its id.
 */
import type { JobIndexSearch } from '../../ports/job-index.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { type KeyRange, keyRangeOf } from '../support/queues/job-index.ts';

/** Far in the future, and within the range of a timestamp. */
const TIME_MAX_MS = 2 ** 47;

/** The keys of a queue's terms start with this. */
export const termPrefixOf = (queue: string): string => fingerprintOf([queue]).slice(0, 16);

export function termRangeOf(queue: string, search: JobIndexSearch): KeyRange {
  const { from, to, isReversed } = keyRangeOf(search);
  const prefix = termPrefixOf(queue);
  return { from: prefix + from, to: prefix + to, isReversed };
}

/** Returns the columns of a position, or of its first digits. The time is in microseconds since the Unix epoch. */
export function columnsOf(position: string): { readonly addedAt: bigint; readonly seq: bigint } {
  const part = (start: number, end: number): bigint => BigInt(`0x${position.padEnd(end, '0').slice(start, end)}`);
  const ms = Math.min(Number(part(0, 14)), TIME_MAX_MS);
  return { addedAt: BigInt(ms) * 1000n + part(14, 17), seq: part(17, 31) };
}
