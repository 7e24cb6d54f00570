/** Validates the jobs that the application adds, and converts them to their stored form. */

import { DEBOUNCE_KEY_PREFIX, type NewQueueJob, PRIORITY_MAX } from '../../ports/queue-store.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { type Caller, isStorableTrace, NO_CALLER, type TraceContext } from '../../runtime/handlers/caller.ts';
import { comparesContent } from '../../runtime/identity.ts';
import {
  checkAbove,
  checkFrom,
  checkInteger,
  checkKnown,
  checkName,
  clampDuration,
} from '../../runtime/validation/arguments.ts';
import { checkDelay, checkTime, type PointInTime } from '../../runtime/validation/times.ts';
import type { Values } from '../../runtime/values/values.ts';
import { debounceKeyOf, storedDedupeKeyOf } from './debounce-keys.ts';
import { newJobId, storedIdOf } from './job-ids.ts';
import type { QueueJobOptions } from './job-options.ts';
import type { RequestedJob, UsedJobIds } from './used-ids.ts';

/** The limit of a payload or a result, as JSON. */
export const VALUE_MAX_BYTES: number = 2 ** 20;
/** The most jobs in one `addMany`, which is a single atomic request. */
export const BATCH_MAX = 10_000;
/** The end of the year 9999, which every database can store. */
const RUN_AT_MAX_MS = 253_402_300_799_000;

/** The stored format of {@link NewQueueJob.options}. Workers ignore fields that they do not know. */
export interface StoredOptions extends Caller {
  readonly attemptsMax?: number | undefined;
  readonly runMaxMs?: number | undefined;
  /** The id that the application chose. */
  readonly id?: string | undefined;
  /**
   * A copy of the job's dedupe key. The store frees that key when the job is claimed. If the worker releases the job
   * without starting it, it passes this copy to the store, which restores the key.
   */
  readonly dedupeKey?: string | undefined;
  readonly log?: readonly StoredLogLine[] | undefined;
  readonly errors?: readonly StoredError[] | undefined;
  readonly isolation?: IsolationNote | undefined;
  /** The process of the latest attempt, as `host:pid`. */
  readonly worker?: string | undefined;
}

/**
 * Records that an isolated attempt has begun, so that the next worker knows of it after a crash. It is stored in the
 * job's options, and removed when the attempt ends without a crash.
 */
export interface IsolationNote {
  /**
   * The job's attempts minus its crashes when the note was written. If that number has changed, an attempt has ended
   * without a crash, and the note is obsolete.
   */
  readonly attempts: number;
  /** The number of isolated attempts that have started. 0 marks a job that was running for long without isolation. */
  readonly rounds: number;
  /** Whether the latest isolated attempt ran with no other work in its process. */
  readonly isAlone: boolean;
}

export interface StoredLogLine {
  readonly attempt: number;
  /** In milliseconds since the Unix epoch. */
  readonly at: number;
  readonly message: string;
}

export interface StoredError extends Omit<StoredLogLine, 'message'> {
  readonly error: ErrorDetails;
}

/** The fields of {@link StoredOptions} that contain data of the application. */
export const HISTORY_FIELDS: readonly string[] = ['log', 'errors'];

/**
 * Parses a job's stored options. If the application has a codec, the result lacks `log` and `errors`, which are stored
 * encoded. Use `historyIn` to read them.
 */
export const optionsIn = (text: string | undefined): StoredOptions =>
  (text === undefined ? undefined : JSON.parse(text)) ?? {};

/** Parses a job's stored options, and decodes `log` and `errors`. A field that cannot be decoded stays as stored. */
export function historyIn(values: Values, text: string | undefined): StoredOptions {
  let options = optionsIn(text);
  if (text === undefined) return options;
  for (const field of HISTORY_FIELDS) {
    const unpacked = values.unpack(options, [field], 'inspect');
    if (Array.isArray(Reflect.get(unpacked, field))) options = unpacked;
  }
  return options;
}

/**
 * Returns the id that `add()` reports for a job: the id that the application chose, or else `storedId`.
 *
 * @param storedId The id that the store returned. If the job was deduplicated, it is the id of the existing job.
 */
export const addedId = ({ isNamed, options }: NewQueueJob, storedId: string | undefined): string =>
  isNamed ? optionsIn(options).id! : storedId!;

/**
 * Validates a job's options, and returns the job in the form that a store takes.
 *
 * @param data The payload as it is stored.
 * @param queue Needed only with the option `id`.
 * @param caller From `WorkHooks.callerOf`, unless the job is one of Quorate's own.
 */
export function newJob(
  env: EngineEnv,
  data: string,
  options: QueueJobOptions,
  queue: string = '',
  { context, trace }: Caller = NO_CALLER,
): NewQueueJob {
  const { id, key, keyConcurrentMax, attemptsMax, runMaxMs } = options;
  const { debounce, waitMaxMs } = debounceOf(options);
  let { dedupeKey } = options;
  if (keyConcurrentMax !== undefined && key === undefined)
    throw invalid("keyConcurrentMax needs a key: to limit the whole queue, set the worker's queueConcurrentMax");
  if (debounce && dedupeKey === undefined) throw invalid('debounce needs a dedupeKey');
  if (debounce && (keyConcurrentMax ?? 1) > 1)
    throw invalid('debounce handles the latest payload last, which needs an ordered key: remove keyConcurrentMax');
  if (comparesContent(options) && options.whenUsed !== undefined && dedupeKey !== undefined)
    throw invalid(`a dedupeKey merges jobs whatever their payloads: set an id for whenUsed: 'refuse'`);
  if (key !== undefined && checkName(key, 'key').startsWith(DEBOUNCE_KEY_PREFIX))
    throw invalid(`key must not start with ${DEBOUNCE_KEY_PREFIX}, which is reserved`);
  if (debounce) dedupeKey = storedDedupeKeyOf(checkName(dedupeKey!, 'dedupeKey'), key);
  if (id !== undefined && dedupeKey !== undefined)
    throw invalid(
      'set either id or dedupeKey, not both: id ignores any repeat, and dedupeKey merges only waiting jobs',
    );
  if (id !== undefined && checkName(id, 'id') === '') throw invalid('id must not be empty');
  if (attemptsMax !== undefined) checkInteger('attemptsMax', attemptsMax, 1);
  if (runMaxMs !== undefined) checkAbove('runMaxMs', runMaxMs, 0);
  const stored: StoredOptions = {
    attemptsMax,
    runMaxMs,
    id,
    dedupeKey: dedupeKey === undefined ? undefined : checkName(dedupeKey, 'dedupeKey'),
    context,
    trace,
  };
  return {
    id: id === undefined ? newJobId(env) : storedIdOf(queue, id),
    ...(id !== undefined && { isNamed: true, replacesCancelled: true }),
    data,
    options: textOf(stored),
    priority: checkPriority(options.priority ?? 0),
    ...dueOf(options),
    key: key ?? (debounce ? debounceKeyOf(dedupeKey!) : undefined),
    keyConcurrentMax: checkInteger('keyConcurrentMax', keyConcurrentMax ?? 1, 1, 1000),
    dedupeKey,
    replaces: debounce,
    ...(waitMaxMs !== undefined && { waitMaxMs, delayMs: Math.min(dueOf(options).delayMs, waitMaxMs) }),
  };
}

/** Most jobs have no such option, and then store none. */
function textOf(options: StoredOptions): string | undefined {
  for (const name in options) if (options[name as keyof StoredOptions] !== undefined) return JSON.stringify(options);
  return undefined;
}

const [PLAIN, DEBOUNCED] = [{ debounce: false }, { debounce: true }];

function debounceOf({ debounce = false, runAt }: QueueJobOptions): { debounce: boolean; waitMaxMs?: number } {
  if (typeof debounce === 'boolean') return debounce ? DEBOUNCED : PLAIN;
  if (typeof debounce !== 'object' || debounce === null)
    throw invalid(`debounce must be true, false or { waitMaxMs }, not ${shown(debounce)}`);
  checkKnown('debounce', debounce, { waitMaxMs: true });
  if (debounce.waitMaxMs === undefined) return DEBOUNCED;
  if (runAt !== undefined) throw invalid('debounce.waitMaxMs limits a delayMs: set that instead of runAt');
  return {
    debounce: true,
    waitMaxMs: Math.ceil(clampDuration(checkFrom('debounce.waitMaxMs', debounce.waitMaxMs, 0))),
  };
}

export const checkPriority = (priority: number): number =>
  checkInteger('priority', priority, -PRIORITY_MAX, PRIORITY_MAX);

export function dueOf({
  delayMs,
  runAt,
}: Pick<QueueJobOptions, 'delayMs' | 'runAt'>): Pick<NewQueueJob, 'delayMs' | 'runAtMs'> {
  if (runAt !== undefined && delayMs !== undefined) throw invalid('set either delayMs or runAt, not both');
  return {
    delayMs: checkDelay('delayMs', delayMs ?? 0),
    runAtMs: runAt === undefined ? undefined : timeOf(runAt),
  };
}

/** Stores `trace` in the options of the jobs. A job that already has the trace of an earlier call keeps that one. */
export function withTraceContext(jobs: readonly NewQueueJob[], trace: TraceContext): readonly NewQueueJob[] {
  if (!isStorableTrace(trace)) return jobs;
  return jobs.map((job) => ({ ...job, options: JSON.stringify({ trace, ...optionsIn(job.options) }) }));
}

function timeOf(runAt: PointInTime): number {
  const ms = checkTime('runAt', runAt);
  if (ms > RUN_AT_MAX_MS) throw invalid(`runAt must be before the year 10000, not ${shown(runAt)}`);
  return Math.max(0, ms);
}

/**
 * Merges the jobs that share a chosen id or a dedupe key, as if they had been added one by one. In the result,
 * `distinct` has the remaining jobs, and `distinct[positions[i]]` is the job that stands for `jobs[i]`.
 */
export function toBatch(
  jobs: readonly RequestedJob[],
  usedIds: UsedJobIds,
): { distinct: RequestedJob[]; positions: number[] } {
  const distinct: RequestedJob[] = [];
  const byIdentity = new Map<string, number>();
  const positions = jobs.map((job) => {
    const { dedupeKey, data, options, delayMs, runAtMs, replaces, waitMaxMs } = job;
    const identity = job.isNamed ? `id ${job.id}` : dedupeKey === undefined ? undefined : `dedupe ${dedupeKey}`;
    const twin = identity === undefined ? undefined : byIdentity.get(identity);
    if (twin !== undefined) {
      if (job.isNamed) distinct[twin] = usedIds.merge(distinct[twin]!, job);
      else if (replaces) distinct[twin] = { ...distinct[twin]!, data, options, delayMs, runAtMs, replaces, waitMaxMs };
      return twin;
    }
    if (identity !== undefined) byIdentity.set(identity, distinct.length);
    return distinct.push(job) - 1;
  });
  return { distinct, positions };
}
