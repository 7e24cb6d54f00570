/** Implements `queue.on()`. A job's id is derived from its event, so a repeated delivery of the event adds nothing. */

import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { onBehalfOf } from '../../../runtime/handlers/caller.ts';
import { checkKnown } from '../../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../../runtime/validation/reserved-names.ts';
import { storedIdOf } from '../../queue-jobs/job-ids.ts';
import { JOB_OPTIONS } from '../../queue-jobs/job-options.ts';
import { newJob, toBatch, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import { type QueueSchema, validated } from '../../queue-jobs/schema.ts';
import { type RequestedJob, UsedJobIds, withContent } from '../../queue-jobs/used-ids.ts';
import { PAGE_MAX } from '../management/bulk.ts';
import type { QueueEntry } from '../options.ts';
import type { TriggerTarget } from './triggers.ts';

/** A job to add, as returned by the `decide` function of {@link Queue.on}. It is skipped if its `id` is in use. */
export type QueueTriggerAction<D = unknown> = Omit<QueueEntry<D>, 'whenUsed'>;

const { whenUsed: _whenUsed, ...FIELDS } = { ...JOB_OPTIONS.add, data: true } as const;
/**
 * The size limit of a request, in characters of payloads and options. The job that reaches it is the request's last.
 */
const LENGTH_MAX = 2 ** 21;

interface Owner {
  readonly name: string;
  addJobs(jobs: readonly NewQueueJob[]): Promise<AddedIds>;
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

export function jobTargetOf(
  { env, values, hooks }: Context<unknown>,
  queue: Owner,
  schema: QueueSchema | undefined,
): TriggerTarget<QueueTriggerAction, RequestedJob> {
  const name = refuseReserved('queue', queue.name);
  const usedIds = new UsedJobIds(values, name);
  return {
    kind: 'queue',
    name,
    async prepare(action, cause) {
      checkKnown('the result of a trigger', action, FIELDS);
      const data = values.encode('data', action.data, VALUE_MAX_BYTES);
      if (schema !== undefined) await validated(schema, values.decode(data), 'data');
      const caller = hooks.callerOf(onBehalfOf(cause.event));
      if (action.dedupeKey !== undefined) {
        const job = newJob(env, data, action, name, caller);
        // A debounced job keeps a random id. With ids derived from events, a redelivery would skip the events that had
        // created a job, but apply those that had only replaced a payload. An older payload could then overwrite a
        // newer one.
        return job.replaces ? job : { ...job, id: storedIdOf(name, cause.id()) };
      }
      const job = newJob(env, data, { ...action, id: action.id ?? cause.id() }, name, caller);
      // A redelivered event must not bring back a job that has been cancelled meanwhile.
      return withContent(values, { ...job, replacesCancelled: false }, action.data, { whenUsed: 'ignore' });
    },
    async apply(jobs, signal) {
      for (const part of apartFromTwins(jobs))
        for (const some of inRequests(toBatch(part, usedIds).distinct)) {
          signal.throwIfAborted();
          await queue.addJobs(some);
        }
    },
  };
}
