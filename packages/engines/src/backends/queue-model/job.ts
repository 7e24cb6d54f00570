/** The record of a job in the queue model. Stores keep it as JSON, so a field can be added, but not changed. */
import { PRIORITY_MAX, type StoredQueueJob } from '../../ports/queue-store.ts';
import { isFinished, type JobStage, publicState } from '../support/queue-stages.ts';

/** Positions are hexadecimal numbers of equal length. The payload and the result are stored apart from the record. */
export interface Job {
  readonly id: string;
  /** The position at which it was added. */
  readonly seq: string;
  /** Its position among the claimable jobs of its priority, or among the finished ones. */
  readonly place: string;
  readonly stage: JobStage;
  readonly added: number;
  /** When it may run, when its claim expires, or when it finished. */
  readonly due: number;
  /** The length of the payload. */
  readonly size: number;
  /** The length of the result, once it has completed. */
  readonly resultSize?: number | undefined;
  readonly priority: number;
  readonly attempt: number;
  readonly crashes: number;
  readonly options?: string | undefined;
  readonly key?: string | undefined;
  /** The number of slots of its key. */
  readonly limit: number;
  /** Whether it is in the line of its key, or has a slot. */
  readonly turn?: 'line' | 'slot' | undefined;
  readonly dedupe?: string | undefined;
  readonly claim?: string | undefined;
  readonly cancelling?: true | undefined;
  readonly started?: number | undefined;
  readonly progress?: string | undefined;
  readonly error?: string | undefined;
  /** The number of records in its journal, and in its inbox. */
  readonly journal?: number | undefined;
  readonly inbox?: number | undefined;
}

export const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

export const TIME_DIGITS = 14;
export const timeKey = (ms: number): string => hex(Math.max(0, Math.floor(ms)), TIME_DIGITS);

/** Sorts higher priorities first. */
export const rankKey = (priority: number): string => hex(PRIORITY_MAX - priority, 3);

/** Orders the jobs that wait for a slot of one key. Priorities never reorder an ordered key. */
export const lineOrder = ({ limit, priority, seq }: Job): string => rankKey(limit > 1 ? priority : 0) + seq;

export const exceeds = ({ size, resultSize = 0 }: Job, valueMaxBytes: number = Number.POSITIVE_INFINITY): boolean =>
  Math.max(size, resultSize) > valueMaxBytes;

/** About how many bytes a job takes in a response. */
export function weightOf(job: Job, valueMaxBytes?: number): number {
  const values = exceeds(job, valueMaxBytes) ? 0 : job.size + (job.resultSize ?? 0);
  return values + (job.options?.length ?? 0) + (job.progress?.length ?? 0) + (job.error?.length ?? 0);
}

/** @param values Undefined if they are left out. */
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
    ...{ id, options, key, attempt, crashes, state, priority, progress, error },
    ...(values ?? { data: 'null', result: undefined, isAbridged: true }),
    addedAtMs: job.added,
    runAtMs: state === 'delayed' ? dueAtMs : undefined,
    startedAtMs: job.started,
    finishedAtMs: isFinished(state) ? dueAtMs : undefined,
  };
}
