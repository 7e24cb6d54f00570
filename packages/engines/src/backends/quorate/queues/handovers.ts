/**
 * Hands jobs directly to idle workers. Each waiting claim is stored as a key. A write that would make a job ready
 * instead claims the job for a waiting claim, and the worker receives the job through its watch. See
 * docs/internals/queues.md#waiting-claims.
 *
 * The key `wake` is written when jobs may have become claimable. A waiting claim is valid only while `wake` is
 * unchanged since its worker found no job. So a job that is handed over overtakes no other job, and a worker that has
 * been woken need not withdraw its claim.
 */
import type { QueueClaimRequest } from '../../../ports/queue-store.ts';
import { type Job, timeKey } from '../../queue-model/job.ts';
import { claimed } from '../../queue-model/transitions.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';
import type { Compare, Operation } from '../client.ts';
import { change, type Entry } from './directory.ts';
import type { JobTable } from './job-table.ts';

const WAKE = 'wake';
/**
 * The key of the latest handover. It has {@link WAKE} as a prefix, so that one watch delivers the writes of both keys
 * in order.
 */
const HANDED = 'wake/handed';
const WAITING = 'waiting/';

/** A producer reads at most this many of the most recent waiting claims, and chooses one of them. */
const CANDIDATES_MAX = 8;
/**
 * The tolerated clock skew. A producer ignores a waiting claim that, by the producer's clock, was written more than
 * this far in the future.
 */
const SKEW_MAX_MS = 1000;
/** Maintenance deletes a waiting claim that has been expired for this long. */
const ABANDONED_MS = 10_000;
const SWEPT_MAX = 50;

/** The value of `waiting/<time><claim id>`. */
export interface WaitingClaim extends Pick<QueueClaimRequest, 'claimId' | 'ttlMs' | 'versions'> {
  /** The latest revision of the key `wake` that the worker had seen when it found no job. */
  readonly wake: number;
  /** The claim accepts a job between the times `from` and `until`, on its worker's wall clock. */
  readonly from: number;
  readonly until: number;
}

export interface Candidate extends WaitingClaim {
  readonly key: string;
}

/**
 * The value of `wake/handed`. It is written in the same request as the job's record, so both have the same revision.
 */
export interface Handover {
  readonly job: Job;
  /** The payload of a new job. */
  readonly data?: string | undefined;
  /**
   * The revision of the job's record before the handover. Set if an inbox message has woken a suspended workflow run.
   */
  readonly previous?: number | undefined;
  /** The inbox message that has woken the run, unless it is too long to include. */
  readonly message?: string | undefined;
}

export const waitingKey = (now: number, claimId: string): string => WAITING + timeKey(now) + claimId;

/**
 * Reads the waiting claims of idle workers, the most recent first. It omits expired claims. It also omits a claim whose
 * `wake` revision is lower than another claim's, because a write of the key `wake` has invalidated it.
 */
export async function readCandidates(table: JobTable): Promise<Candidate[]> {
  const { entries } = await table.directory.scan(WAITING, { limit: CANDIDATES_MAX, isReversed: true });
  const all = entries.map(({ key, value }): Candidate => ({ ...parseTagged(value), key }));
  const { now } = table;
  const latestWake = Math.max(...all.map(({ wake }) => wake));
  return all.filter(({ wake, from, until }) => wake === latestWake && from - SKEW_MAX_MS <= now && now < until);
}

/**
 * Returns comparisons that succeed if the queue was last woken at `revision`, which voided all waiting claims, and no
 * claim has begun to wait or received a job since.
 */
export const isQuietSince = ({ directory }: JobTable, revision: number): Compare[] => [
  directory.isAt(WAKE, revision),
  directory.noneAfter(HANDED, revision),
  directory.noneAfter(WAITING, revision),
];

export const canTake = ({ versions }: WaitingClaim, { stage, version, dedupe }: Job): boolean =>
  stage === 'ready' && dedupe === undefined && (version === undefined || versions?.includes(version) === true);

/**
 * Returns the write that hands a ready job to a waiting claim. If the claim is no longer valid, or the queue is paused,
 * the write stores the job as ready instead.
 *
 * @param writesOf Returns the writes that store the job, whether it is claimed or ready.
 */
export function handingOver(
  table: JobTable,
  candidate: Candidate,
  handover: Handover,
  writesOf: (job: Job) => Operation[],
): Operation {
  const { directory } = table;
  const { key, wake, from } = candidate;
  const job = claimed(handover.job, candidate, { now: Math.max(table.now, from), position: handover.job.place })!;
  return change(
    [directory.exists(key), directory.isAt(WAKE, wake), directory.isAt('paused', 0)],
    [...writesOf(job), directory.delete(key), directory.put(HANDED, taggedJson({ ...handover, job }))],
    [...writesOf(handover.job), table.wakeUp],
  );
}

/**
 * Yields the current revision of the key `wake`, and then its new revision whenever it is written. Handovers that
 * precede a write of `wake` are passed to `onHandover` before that write is yielded.
 */
export async function* wakeRevisions(
  { directory }: JobTable,
  signal: AbortSignal,
  onHandover?: (entry: Entry) => void,
): AsyncGenerator<number, void> {
  const { revision, entries } = await directory.scan(WAKE, { limit: 1, to: '\0' });
  yield entries[0]?.revision ?? 0;
  for await (const written of directory.entries(WAKE, revision, signal)) {
    for (const entry of written) if (entry.key === HANDED && entry.revision > 0) onHandover?.(entry);
    const wake = written.findLast(({ key }) => key === WAKE);
    if (wake !== undefined) yield wake.revision;
  }
}

/**
 * Deletes waiting claims that expired long ago. Also deletes the key that holds the latest handover, so that the
 * payload in it does not outlive its job.
 */
export async function sweepHandovers({ directory, now }: JobTable): Promise<void> {
  const [waiting, handed] = await Promise.all([
    directory.scan(WAITING, { limit: SWEPT_MAX, to: timeKey(now - ABANDONED_MS) }),
    directory.scan(HANDED, { limit: 0 }),
  ]);
  const abandoned = waiting.entries.filter(({ value }) => parseTagged(value).until < now - ABANDONED_MS);
  const keys = [...abandoned.map(({ key }) => key), ...(handed.count > 0 ? [HANDED] : [])];
  if (keys.length === 0) return;
  await directory.commit(
    [],
    [],
    keys.map((key) => directory.delete(key)),
  );
}
