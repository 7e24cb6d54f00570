/**
 * The stored format of a queue in a Quorate cluster, under `<prefix>/queue/<layout>/<name>/`. Names and keys are
 * percent-encoded. Times are milliseconds since the Unix epoch, on the wall clock of the process that wrote them.
 *
 * - `job/<id>`, `data/<id>`, `result/<id>`: a {@link Job} as JSON, its payload and its result. An expired job has only
 *   `job/<id>`.
 * - `bundle/<id>`, `bundled/<index key>`: the record and the index key of a bundle, which `bundles.ts` describes. They
 *   replace the records and index keys of its jobs, and each `job/<id>` has only the id of the bundle.
 * - `list/<id>/`: the records of a job's journal, inbox and output.
 * - The index keys of {@link indexOf}. They change in the same transaction as their job. The index entry of a new ready
 *   job may hold a copy of the job, which `copies.ts` describes.
 * - `hint/<rank of priority><position><id>`: its value is a job key, whose slots `maintain` should reassign.
 * - `epoch`: written with each assignment of slots, so that only one succeeds at a time.
 * - `claims`: written with each claim that has a `runningMax`, for the same reason.
 * - `reserved/<claim id>`: the ready jobs that a worker is about to claim. The key `reserved/` itself is written with
 *   each reservation. Reservations are only advice. See `reservations.ts`.
 * - `ended`: written when jobs may have finished. Its value lists their ids, or is empty if there are too many.
 *   Callers of `result()` watch it.
 * - `ended/<id>`: announces the small result of a run to those callers. It is written and deleted with the result.
 * - `emitted`: written with each record of an output. Readers watch it.
 * - `wake`: written when jobs may have become claimable. Idle workers watch it.
 * - `waiting/<time><claim id>`, `wake/handed`: the claims of idle workers, and the last job that was handed to such a
 *   claim. See `handovers.ts`.
 * - `paused`: exists while the queue is paused.
 * - `batch/<id>`, `chunk/<id>/<position>`: an `add` that needs several requests.
 */
import {
  claimOrder,
  hex,
  isIdle,
  type Job,
  rankKey,
  TIME_DIGITS,
  termKeys,
  timeKey,
  withoutVersion,
} from '../../queue-model/job.ts';
import type { JobStage } from '../../support/queues/queue-stages.ts';

/** The version of the key layout. The format of the values has its own version, in `../formats.ts`. */
export const LAYOUT = 1;

export const ID_LENGTH = 24;
export const POSITION_LENGTH = 18;

/**
 * The longest payload or inbox message that is sent along when a job is handed to an idle worker. It is limited because
 * all idle workers receive every handover. The worker that gets the job reads a longer value separately.
 */
const HANDED_MAX_LENGTH = 2048;

export const ifShort = (text: string): string | undefined => (text.length <= HANDED_MAX_LENGTH ? text : undefined);

/**
 * Returns a job's sort position. `revision` is a cluster revision that the caller read before storing the job, and
 * `index` orders the jobs of one request. The job therefore sorts after all jobs whose writes were acknowledged before
 * that read. Positions do not come from a shared counter, because all writers would conflict on it.
 */
export const positionOf = (revision: number, index: number): string => hex(revision, 14) + hex(index, 4);

/** Returns the time in an index key of a stage that is ordered by time. */
export const timeIn = (key: string): number =>
  Number.parseInt(key.slice(key.lastIndexOf('/') + 1).slice(0, TIME_DIGITS), 16);

export const idIn = (key: string): string => key.slice(-ID_LENGTH);

/**
 * Returns a claimable job's index key without its prefix and its version. The result starts with the job's priority and
 * place, so it can be used to sort jobs of different versions together.
 */
export const urgencyIn = (key: string): string => withoutVersion(key.slice(key.lastIndexOf('/') + 1));

/** Returns the job's sort position within its rank, from the index key of a claimable job. */
export const placeIn = (key: string): string => urgencyIn(key).slice(rankKey(0).length, -ID_LENGTH);

/** The index keys of the stages that count towards `queueBacklogMax` are under this prefix. */
export const BACKLOG = 'open/';

export const stagePrefix = (stage: JobStage): string =>
  `${stage === 'completed' || stage === 'cancelled' || stage === 'expired' ? 'done/' : BACKLOG}${stage}/`;

export const listsPrefix = (id: string): string => `list/${id}/`;

/** The prefix of the index by which workflow runs are searched. See `job-index.ts`. */
export const TERMS = 'term/';

export const linePrefix = (key: string): string => `line/${encodeURIComponent(key)}/`;
/**
 * The prefix of an index that sorts the jobs waiting for a slot of `key` by priority. Only keys with several slots use
 * it. Earlier releases did not maintain it, so a waiting job may lack its entry, and an entry may be stale.
 */
export const rankPrefix = (key: string): string => `rank/${encodeURIComponent(key)}/`;
export const slotPrefix = (key: string): string => `slot/${encodeURIComponent(key)}/`;
/** The prefix of the index of an unordered key's idle jobs: delayed jobs that are not in its line and have no slot. */
export const idlePrefix = (key: string): string => `idle/${encodeURIComponent(key)}/`;
/** A marker key. It exists once the idle jobs from earlier releases have been indexed under {@link idlePrefix}. */
export const IDLE_INDEXED = 'idle';
/** The prefix of the index of a key's dead letters. */
export const deadPrefix = (key: string): string => `dead/${encodeURIComponent(key)}/`;
/** A marker key. It exists once the dead letters from earlier releases have been indexed under {@link deadPrefix}. */
export const DEAD_INDEXED = 'dead';
export const dedupeKey = (key: string): string => `dedupe/${encodeURIComponent(key)}`;

function orderOf(job: Job): string {
  const { stage, seq, due } = job;
  if (stage === 'ready' || stage === 'suspect') return claimOrder(job);
  return stage === 'blocked' ? seq : timeKey(due) + seq;
}

/** Returns the key of a job in the index of its stage. */
export const stageKey = (job: Job): string => stagePrefix(job.stage) + orderOf(job) + job.id;

/** Whether {@link stageKey} is the job's only index key, apart from its search keys under {@link TERMS}. */
export const hasOneIndexKey = (job: Job): boolean => job.key === undefined && job.dedupe === undefined;

/** Returns the index keys of a job, with their values. */
export function indexOf(job: Job, withTerms: boolean = true): Map<string, string> {
  const { id, key, turn, dedupe } = job;
  const index = new Map<string, string>().set(stageKey(job), job.claim ?? '');
  if (turn === 'line') index.set(linePrefix(key!) + job.seq + id, String(job.limit));
  if (turn === 'line' && job.limit > 1) index.set(rankPrefix(key!) + rankKey(job.priority) + job.seq + id, '');
  if (turn === 'slot') index.set(slotPrefix(key!) + id, '');
  if (isIdle(job)) index.set(idlePrefix(key!) + id, '');
  if (key !== undefined && job.stage === 'dead') index.set(deadPrefix(key) + job.seq + id, '');
  if (dedupe !== undefined) index.set(dedupeKey(dedupe), id);
  if (withTerms) for (const term of termKeys(job)) index.set(TERMS + term, '');
  return index;
}
