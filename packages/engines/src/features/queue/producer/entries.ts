/** Validates the entries of `addMany()`. */
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { CALLER, type Caller } from '../../../runtime/handlers/caller.ts';
import { checkKnown } from '../../../runtime/validation/arguments.ts';
import { BatchSize } from '../../../runtime/values/size.ts';
import { JOB_OPTIONS } from '../../queue-jobs/job-options.ts';
import { BATCH_MAX } from '../../queue-jobs/new-jobs.ts';
import type { QueueEntry } from '../options.ts';

const ENTRY_FIELDS = { ...JOB_OPTIONS.add, data: true } as const;

export function jobsOfEntries<In>(
  { hooks }: Context<unknown>,
  entries: readonly QueueEntry<In>[],
  newJob: (what: string, entry: QueueEntry<In>, caller: Caller) => NewQueueJob,
): NewQueueJob[] {
  if (!Array.isArray(entries)) throw invalid(`addMany() takes an array of { data }, not ${shown(entries)}`);
  if (entries.length > BATCH_MAX) throw invalid(`addMany() takes at most ${BATCH_MAX} jobs, not ${entries.length}`);
  const size = new BatchSize('the payloads of one addMany()');
  const current = entries.every((entry) => CALLER in Object(entry)) ? undefined : hooks.callerOf();
  return Array.from(entries, (entry: QueueEntry<In>, index) => {
    checkKnown('an entry of queue.addMany', entry ?? null, ENTRY_FIELDS);
    const caller = CALLER in entry ? hooks.callerOf(entry) : current!;
    const job = newJob(`entries[${index}].data`, entry, caller);
    size.add(job.data);
    if (caller.context !== undefined) size.add(caller.context);
    return job;
  });
}
