/**
 * A waiting claim is a key. The write that would make a job ready claims it for one of them instead, and the worker
 * receives the job through its watch. See docs/internals/queues.md#waiting-claims.
 *
 * A waiting claim counts only while `wake` is unchanged since its worker found no job. So a job that is handed over
 * overtakes no other, and a worker that has been woken need not withdraw its claim.
 */
import type { QueueClaimRequest } from '../../../ports/queue-store.ts';
import { type Job, timeKey } from '../../queue-model/job.ts';
import { claimed } from '../../queue-model/transitions.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';
import type { Operation } from '../client.ts';
import { change, type Entry } from './directory.ts';
import type { JobTable } from './job-table.ts';

const WAKE = 'wake';
/**
 * The key of the latest handover. It starts like {@link WAKE}, so that one watch delivers the writes of both in order.
 */
const HANDED = 'wake/handed';
const WAITING = 'waiting/';

/** The most recent claims, of which a producer chooses one. */
const CANDIDATES_MAX = 8;
/** A producer whose clock is further behind a worker's than this hands that worker no job. */
const SKEW_MAX_MS = 1000;
/** A claim that has not been renewed for this long is deleted. */
const ABANDONED_MS = 10_000;
const SWEPT_MAX = 50;

/** The value of `waiting/<time><claim id>`. */
export interface WaitingClaim extends Pick<QueueClaimRequest, 'claimId' | 'ttlMs' | 'versions'> {
  /** The revision of `wake` that its worker has acted on. */
  readonly wake: number;
  /** The time in which it accepts a job, on its worker's clock. */
  readonly from: number;
  readonly until: number;
}

export interface Candidate extends WaitingClaim {
  readonly key: string;
}

/** The value of `wake/handed`. The write of the job has the same revision. */
export interface Handover {
  readonly job: Job;
  /** The payload of a new job. */
  readonly data?: string | undefined;
  /** For a job that a message has woken: the revision of its previous record, and the message. */
  readonly previous?: number | undefined;
  readonly message?: string | undefined;
}

export const waitingKey = (now: number, claimId: string): string => WAITING + timeKey(now) + claimId;

/** Returns the claims that may be able to take a job, the most recent first. */
export async function readCandidates(table: JobTable): Promise<Candidate[]> {
  const { entries } = await table.directory.scan(WAITING, { limit: CANDIDATES_MAX, isReversed: true });
  const all = entries.map(({ key, value }): Candidate => ({ ...parseTagged(value), key }));
  const { now } = table;
  const latestWake = Math.max(...all.map(({ wake }) => wake));
  return all.filter(({ wake, from, until }) => wake === latestWake && from - SKEW_MAX_MS <= now && now < until);
}

export const canTake = ({ versions }: WaitingClaim, { stage, version, dedupe }: Job): boolean =>
  stage === 'ready' && dedupe === undefined && (version === undefined || versions?.includes(version) === true);

/**
 * Returns the write that gives a ready job to a claim. If that has stopped waiting, the job is stored as it is.
 *
 * @param writesOf Returns the writes that store the job in either state.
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

/** Yields the revision of `wake`, and again after its writes. Handovers that precede such a write are reported first. */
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

/** Deletes the claims that workers have left behind, and the last handover, which has a copy of a payload. */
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
