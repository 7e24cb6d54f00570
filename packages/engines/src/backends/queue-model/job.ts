/** The record of a job in the queue model. Stores keep it as JSON, so a field can be added, but not changed. */
import type { JobIndexEntry } from '../../ports/job-index.ts';
import { PRIORITY_MAX, type StoredQueueJob } from '../../ports/queue-store.ts';
import { entryOf, type JobEnding, keysOf, phaseOf } from '../support/queues/job-index.ts';
import { isFinished, type JobStage, publicState } from '../support/queues/queue-stages.ts';

/**
 * A job's record, without its payload and result, which are stored separately. The positions `seq` and `place` are
 * hexadecimal numbers of a fixed length, so they sort as strings.
 */
export interface Job {
  readonly id: string;
  /** Orders the jobs of a queue by when they were added. */
  readonly seq: string;
  /** The job's position among the claimable jobs of its priority, or among the finished ones. */
  readonly place: string;
  readonly stage: JobStage;
  readonly added: number;
  /** When a waiting job may run, when a running job's claim expires, or when a finished job finished. */
  readonly due: number;
  /** The length of the payload's string. */
  readonly size: number;
  /** The length of the result, once the job has one. */
  readonly resultSize?: number | undefined;
  readonly priority: number;
  readonly attempt: number;
  readonly crashes: number;
  readonly options?: string | undefined;
  readonly key?: string | undefined;
  /** The number of slots of its key. */
  readonly limit: number;
  /** The key state: `line` if the job waits for a slot of its key, and `slot` if it has one. */
  readonly turn?: 'line' | 'slot' | undefined;
  readonly dedupe?: string | undefined;
  readonly claim?: string | undefined;
  readonly cancelling?: true | undefined;
  readonly started?: number | undefined;
  readonly progress?: string | undefined;
  readonly error?: string | undefined;
  /** `journal` and `inbox` are the numbers of records in those two lists of the job. */
  readonly journal?: number | undefined;
  readonly inbox?: number | undefined;
  readonly version?: number | undefined;
  /** Set if the application chose the job's id. */
  readonly named?: true | undefined;
  readonly fingerprint?: string | undefined;
  /**
   * `signals` and `signalBytes` are the number and total size of the signals in the job's inbox. `closed` is set if the
   * inbox refuses further signals.
   */
  readonly signals?: number | undefined;
  readonly signalBytes?: number | undefined;
  readonly closed?: true | undefined;
  /** The number of records ever appended to the job's output, including those that have been dropped. */
  readonly output?: number | undefined;
  /** For each list, the position of the first record that has not been dropped. */
  readonly journalFrom?: number | undefined;
  readonly inboxFrom?: number | undefined;
  readonly outputFrom?: number | undefined;
  /** The job's terms in the index, separated by spaces. */
  readonly terms?: string | undefined;
  readonly ending?: JobEnding | undefined;
}

export const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

export const TIME_DIGITS = 14;
export const timeKey = (ms: number): string => hex(Math.max(0, Math.floor(ms)), TIME_DIGITS);

export const indexEntryOf = ({ id, seq, added, stage, terms, ending }: Job): JobIndexEntry =>
  entryOf(terms!, phaseOf(stage, ending), timeKey(added) + seq + id);

const NO_KEYS: readonly string[] = [];

/**
 * Returns the job's keys in the search index of workflow runs: one for its phase, and one for each search term, such as
 * a tag. A job that is not indexed has none.
 */
export const termKeys = (job: Job | undefined): readonly string[] =>
  job?.terms === undefined ? NO_KEYS : keysOf(indexEntryOf(job));

/** Whether `a` and `b`, the records of one job before and after a change, have the same {@link termKeys}. */
export const haveSameTerms = (a: Job | undefined, b: Job | undefined): boolean =>
  a?.terms === b?.terms && (a?.terms === undefined || phaseOf(a.stage, a.ending) === phaseOf(b!.stage, b!.ending));

/** The part of an index key that encodes a priority. Higher priorities sort first. */
export const rankKey = (priority: number): string => hex(PRIORITY_MAX - priority, 3);

/**
 * The first character of the {@link claimOrder} of a job that has a version. The version's digits follow, so each
 * version is one range of the index. The letter sorts after any {@link rankKey}, and so after all jobs without a
 * version.
 */
const VERSIONED = 'v';
const VERSION_DIGITS = 13;
const versionKey = (version: number | undefined): string =>
  version === undefined ? '' : VERSIONED + hex(version, VERSION_DIGITS);

/** Returns the sort key of a claimable job within its stage: by version, then descending priority, then `place`. */
export const claimOrder = ({ version, priority, place }: Job): string =>
  versionKey(version) + rankKey(priority) + place;

/** Returns a {@link claimOrder} without its version. */
export const withoutVersion = (order: string): string =>
  order.startsWith(VERSIONED) ? order.slice(VERSIONED.length + VERSION_DIGITS) : order;

/**
 * Returns a sort key just past all claimable jobs that have the same version and priority as one job. `order` is that
 * job's {@link claimOrder}.
 */
export const beyondRank = (order: string): string =>
  `${order.slice(0, (order.startsWith(VERSIONED) ? versionKey(0).length : 0) + rankKey(0).length)}~`;

/** Sorts claimable jobs by descending priority and then by place. It ignores their versions. */
export const byUrgency = (a: Job, b: Job): number => b.priority - a.priority || (a.place < b.place ? -1 : 1);

/** A range of sort keys within one stage, from `from` up to, but not including, `to`. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** Returns the index ranges that a claim scans: one for the jobs without a version, and one for each of `versions`. */
export const versionSpans = (versions: readonly number[] = []): Span[] => [
  { from: '', to: VERSIONED },
  ...versions.map((version) => ({ from: versionKey(version), to: `${versionKey(version)}~` })),
];

/**
 * Whether a job is delayed and has a key, but neither has a slot nor waits for one. If a key has several slots, its
 * delayed jobs stay in this state until they are due.
 */
export const isIdle = ({ stage, key, turn }: Job): boolean =>
  stage === 'delayed' && key !== undefined && turn === undefined;

/**
 * Returns the sort key of a job among those that wait for a slot of its key: by descending priority, then by `seq`. An
 * ordered key, which has one slot, ignores priorities.
 */
export const lineOrder = ({ limit, priority, seq }: Job): string => rankKey(limit > 1 ? priority : 0) + seq;

export const exceeds = ({ size, resultSize = 0 }: Job, valueMaxBytes: number = Number.POSITIVE_INFINITY): boolean =>
  Math.max(size, resultSize) > valueMaxBytes;

/** About how many bytes a job takes in a response. */
export function weightOf(job: Job, valueMaxBytes?: number): number {
  const values = exceeds(job, valueMaxBytes) ? 0 : job.size + (job.resultSize ?? 0);
  return values + (job.options?.length ?? 0) + (job.progress?.length ?? 0) + (job.error?.length ?? 0);
}

/**
 * Converts a job's record to the form that `QueueStore.get` returns.
 *
 * @param values The payload and the result. Pass undefined to return the job without them, as `isAbridged`.
 */
export function storedOf(
  job: Job,
  values: Pick<StoredQueueJob, 'data' | 'result'> | undefined,
  now: number,
  wallMs: number = now,
): StoredQueueJob {
  const { id, options, key, attempt, crashes, priority, progress, error } = job;
  const state = publicState(job.stage, job.due <= now);
  const dueAtMs = job.due + wallMs - now;
  return {
    id,
    options,
    key,
    attempt,
    crashes,
    state,
    priority,
    progress,
    error,
    ...(values ?? { data: 'null', result: undefined, isAbridged: true }),
    addedAtMs: job.added,
    runAtMs: state === 'delayed' ? dueAtMs : undefined,
    startedAtMs: job.started,
    finishedAtMs: isFinished(state) ? dueAtMs : undefined,
    ...(state === 'dead' && job.turn === 'slot' && { holdsKey: true }),
    ...(state === 'running' && job.cancelling && { isCancelling: true }),
    ...(job.terms !== undefined && { index: indexEntryOf(job) }),
  };
}
