/** Implements `queue.on()`. A job's id is derived from its event, so a repeated delivery of the event adds nothing. */

import type { AddedIds, NewQueueJob, StoredQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { checkKnown } from '../../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../../runtime/validation/reserved-names.ts';
import { storedIdOf } from '../../queue-jobs/job-ids.ts';
import { JOB_OPTIONS } from '../../queue-jobs/job-options.ts';
import { newJob, toBatch, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import type { SchemaOutputs } from '../../queue-jobs/schema-output.ts';
import { type RequestedJob, UsedJobIds, withContent } from '../../queue-jobs/used-ids.ts';
import { PAGE_MAX } from '../management/bulk.ts';
import type { QueueEntry } from '../options.ts';
import { type Cause, isRefusal, StoredActions } from './stored-actions.ts';
import type { TriggerTarget } from './triggers.ts';

/** A job to add, as returned by the `decide` function of {@link Queue.on}. It takes the options of `add()`. */
export type QueueTriggerAction<D = unknown> = QueueEntry<D>;

const FIELDS = { ...JOB_OPTIONS.add, data: true } as const;
/**
 * The size limit of a request, in characters of payloads and options. The job that reaches it is the request's last.
 */
const LENGTH_MAX = 2 ** 21;

interface Owner {
  readonly name: string;
  addJobs(jobs: readonly NewQueueJob[]): Promise<AddedIds>;
  /** Reads the jobs with these stored ids, without their payloads. */
  read(ids: readonly string[]): Promise<readonly StoredQueueJob[]>;
}

interface JobEffect {
  readonly action: QueueTriggerAction;
  readonly cause: Cause;
  readonly job: RequestedJob;
}

/** Splits jobs into consecutive parts that each fit into a request. */
export function* inRequests<Job extends NewQueueJob>(jobs: readonly Job[]): Generator<Job[]> {
  for (let next = 0; next < jobs.length;) {
    const first = next;
    for (let length = 0; next < jobs.length && next - first < PAGE_MAX && length < LENGTH_MAX; next++)
      length += jobs[next]!.data.length + (jobs[next]!.options?.length ?? 0);
    yield jobs.slice(first, next);
  }
}

/**
 * Splits jobs into parts for separate requests, so that no part has two jobs with the same dedupe key, unless they are
 * debounced. Of the jobs with one dedupe key, only the first and the last are kept, to limit the number of parts.
 *
 * Within one request, the store drops a later job as a duplicate of the first job with its dedupe key. That is wrong if
 * the events are being redelivered. The first job already exists in that case, and may have started before the later
 * event occurred. No job would run for the later event.
 */
function apartFromTwins(jobs: readonly RequestedJob[]): RequestedJob[][] {
  const byKey = Map.groupBy(jobs, ({ dedupeKey, replaces }) => (replaces ? undefined : dedupeKey));
  byKey.delete(undefined);
  const needless = new Set(byKey.values().flatMap((twins) => twins.slice(1, -1)));
  const parts: RequestedJob[][] = [[]];
  const keys = new Set<string | undefined>();
  for (const job of jobs.filter((each) => !needless.has(each))) {
    if (keys.has(job.dedupeKey)) {
      parts.push([]);
      keys.clear();
    }
    parts.at(-1)!.push(job);
    if (job.dedupeKey !== undefined && !job.replaces) keys.add(job.dedupeKey);
  }
  return parts;
}

/**
 * Whether an event's job may replace `existing`, as `add()` replaces a cancelled job. A job that was cancelled after
 * the event may stem from an earlier delivery of that event, and must stay cancelled.
 */
function mayReplace(existing: StoredQueueJob | undefined, { event }: Cause): boolean {
  // A running job does not show whether its cancellation has been requested. The store replaces it only if so.
  if (existing?.state === 'running') return existing.addedAtMs < event!.time.getTime();
  return existing?.state === 'cancelled' && Math.floor(existing.finishedAtMs!) <= event!.time.getTime();
}

export function jobTargetOf(
  context: Context<unknown>,
  queue: Owner,
  schema: SchemaOutputs | undefined,
): TriggerTarget<QueueTriggerAction, JobEffect> {
  const { env, values, hooks } = context;
  const name = refuseReserved('queue', queue.name);
  const usedIds = new UsedJobIds(values, name);
  const stored = new StoredActions<QueueTriggerAction>(context, name);

  const jobOf = async (action: QueueTriggerAction, cause: Cause): Promise<RequestedJob> => {
    checkKnown('the result of a trigger', action, FIELDS);
    const input = values.encode('data', action.data, VALUE_MAX_BYTES);
    const data = schema === undefined ? input : await schema.settle(input, 'data');
    const caller = hooks.callerOf(cause.onBehalf);
    if (action.dedupeKey !== undefined) {
      const job = newJob(env, data, action, name, caller);
      // A debounced job keeps a random id. With ids derived from events, a redelivery would skip the events that had
      // created a job, but apply those that had only replaced a payload. An older payload could then overwrite a
      // newer one.
      return job.replaces ? job : { ...job, id: storedIdOf(name, cause.id()) };
    }
    const job = newJob(env, data, { ...action, id: action.id ?? cause.id() }, name, caller);
    // Only another delivery of the same event can have an id that is derived from it.
    const whenUsed = action.id === undefined ? 'ignore' : action.whenUsed;
    return withContent(values, { ...job, replacesCancelled: false }, action.data, { whenUsed });
  };

  const add = async (effects: readonly JobEffect[], signal?: AbortSignal): Promise<void> => {
    const chosen = [...new Set(effects.flatMap(({ action, job }) => (action.id === undefined ? [] : job.id)))];
    const existing = new Map<string, StoredQueueJob>();
    for (let at = 0; at < chosen.length; at += PAGE_MAX)
      for (const job of await queue.read(chosen.slice(at, at + PAGE_MAX))) existing.set(job.id, job);
    // Of the jobs with a cancelled job's id, those from before the cancellation get a request of their own.
    const cut = effects.findIndex(
      ({ job, cause }, at) =>
        mayReplace(existing.get(job.id), cause) &&
        effects.slice(0, at).some((other) => other.job.id === job.id && !mayReplace(existing.get(job.id), other.cause)),
    );
    if (cut > 0) return add(effects.slice(0, cut), signal).then(() => add(effects.slice(cut), signal));
    const jobs = effects.map(({ job, cause }) =>
      mayReplace(existing.get(job.id), cause) ? { ...job, replacesCancelled: true } : job,
    );
    for (const part of apartFromTwins(jobs))
      for (const some of inRequests(toBatch(part, usedIds).distinct)) {
        signal?.throwIfAborted();
        await queue.addJobs(some);
      }
  };

  /** A request adds all its jobs or none, so it halves the effects until it has found those that are refused. */
  const apply = async (effects: readonly JobEffect[], signal: AbortSignal): Promise<void> => {
    try {
      await add(effects, signal);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      if (effects.length === 1) return stored.add(effects[0]!.action, effects[0]!.cause, effects[0]!.job.id);
      await apply(effects.slice(0, effects.length >> 1), signal);
      await apply(effects.slice(effects.length >> 1), signal);
    }
  };

  return {
    kind: 'queue',
    name,
    stored,
    companion: stored.companion(async ({ action, cause, isRedriven }) => {
      const job = await jobOf(action, cause);
      const [existing] = await queue.read([job.id]);
      // The action may have been stored because the cancelled job with its id was still running.
      const replacesCancelled = isRedriven || (existing?.startedAtMs ?? Infinity) < cause.event!.time.getTime();
      await (replacesCancelled ? queue.addJobs([{ ...job, replacesCancelled }]) : add([{ action, cause, job }]));
      return true;
    }),
    sizeOf: ({ job }) => job.data.length,
    prepare: async (action, cause) => ({ action, cause, job: await jobOf(action, cause) }),
    apply,
  };
}
