/** Converts between the types of the queue port and the JSON of the scripts. */

import type {
  AddedIds,
  ClaimedQueueJob,
  NewQueueJob,
  QueueSettlement,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import { UsedIdsError } from '../../../ports/used-ids.ts';
import { timeKey } from '../../queue-model/job.ts';
import type { EveryField } from '../../support/every-field.ts';
import { listsOf } from '../../support/queues/claimed-lists.ts';
import { endingOf, entryOf, termsText } from '../../support/queues/job-index.ts';
import { jobStopping } from '../../support/queues/queue-limits.ts';
import { isBareCompletion } from '../../support/queues/queue-short-paths.ts';
import { isFinished, publicState } from '../../support/queues/queue-stages.ts';
import type { Attach } from './attachments.ts';
import { type JobRecord, SEQ_DIGITS, versionText } from './layout.ts';
import type { AddReply } from './scripts.ts';

export interface Found {
  readonly now: number;
  readonly found?: readonly {
    readonly job: JobRecord;
    readonly data: string;
    readonly result?: string;
    readonly isAbridged?: true;
  }[];
  readonly next?: string;
}

export const storedOf = ({ now, found = [] }: Found): StoredQueueJob[] =>
  found.map(({ job, data, result, isAbridged }) => {
    const state = publicState(job.stage === 'versioned' ? 'ready' : job.stage, job.due <= now);
    return {
      id: job.ref.slice(SEQ_DIGITS),
      data,
      options: job.options,
      key: job.key,
      attempt: job.attempt ?? 0,
      crashes: job.crashes ?? 0,
      state,
      priority: job.priority ?? 0,
      addedAtMs: job.added,
      runAtMs: state === 'delayed' ? job.due : undefined,
      startedAtMs: job.started,
      finishedAtMs: isFinished(state) ? job.due : undefined,
      progress: job.progress,
      result,
      error: job.error === undefined ? undefined : JSON.parse(job.error),
      ...(isAbridged && { isAbridged }),
      ...(state === 'dead' && job.turn === 'slot' && { holdsKey: true }),
      ...(state === 'running' && job.cancelling && { isCancelling: true }),
      ...(job.terms !== undefined && { index: entryOf(job.terms, job.phase!, timeKey(job.added) + job.ref) }),
    };
  });

/**
 * `NewQueueJob`, with its fields listed so that adding one causes a compile error here. Handle the new field in
 * `inputOfJob`, and then list it.
 */
type StoredJob = EveryField<
  NewQueueJob,
  | 'id'
  | 'isNamed'
  | 'replacesCancelled'
  | 'fingerprint'
  | 'version'
  | 'data'
  | 'options'
  | 'priority'
  | 'delayMs'
  | 'runAtMs'
  | 'key'
  | 'keyConcurrentMax'
  | 'dedupeKey'
  | 'replaces'
  | 'waitMaxMs'
  | 'terms'
>;

export const inputOfJob = (job: StoredJob, attach: Attach): object => ({
  id: job.id,
  data: attach(job.data),
  options: job.options,
  priority: job.priority || undefined,
  delay: Math.ceil(job.delayMs) || undefined,
  runAt: job.runAtMs,
  key: job.key,
  limit: job.key === undefined ? undefined : job.keyConcurrentMax,
  dedupe: job.dedupeKey,
  replaces: job.replaces || undefined,
  waitMax: job.waitMaxMs,
  version: job.version && versionText(job.version),
  named: job.isNamed || undefined,
  replacesCancelled: job.replacesCancelled,
  fingerprint: job.fingerprint,
  terms: termsText(job.terms),
});

/**
 * Converts the reply of the script `ADD` to the result of `QueueStore.add`. Throws if the script has refused the jobs.
 */
export function addedIn({ twins, used, isStopping }: AddReply, jobs: readonly NewQueueJob[]): AddedIds {
  if (isStopping) throw jobStopping();
  if (used !== undefined) throw new UsedIdsError(new Map(Object.entries(used)));
  return jobs.map(({ id }) => (twins?.[id] ?? id) || undefined);
}

/**
 * Converts a settlement to its input for `EXCHANGE`. Returns false if it equals `previous` apart from the job's id, as
 * most completions of one claim do. The script then reuses the previous input.
 */
export function inputOfSettlement(
  settlement: QueueSettlement,
  previous: QueueSettlement | undefined,
  attach: Attach,
): object | false {
  if (settlement.kind === 'complete') {
    const isAlike =
      previous?.kind === 'complete' &&
      previous.claimId === settlement.claimId &&
      previous.isDiscarded === settlement.isDiscarded;
    if (isAlike && isBareCompletion(previous) && isBareCompletion(settlement)) return false;
    const result = settlement.result && attach(settlement.result);
    return { ...settlement, id: undefined, payloadDigest: undefined, result, ending: endingOf(settlement) };
  }
  return {
    ...settlement,
    id: undefined,
    delayMs: 'delayMs' in settlement ? Math.ceil(settlement.delayMs) : undefined,
    error: 'error' in settlement ? JSON.stringify(settlement.error) : undefined,
    version: 'version' in settlement ? settlement.version && versionText(settlement.version) : undefined,
  };
}

export const inputOfRecords = (writes: readonly { readonly record: string }[], attach: Attach): object =>
  writes.map((write) => ({ ...write, record: attach(write.record) }));

const NO_FIELDS = {};
const EMPTY_LISTS = listsOf({}, () => undefined);

/**
 * Decodes the claimed jobs in a reply of `EXCHANGE`. `entries` has three elements for each job: its id, its payload and
 * its other fields. `waits` has pairs of an index into `entries` and the `waitedMs` of the jobs from that index on.
 */
export function claimedIn(entries: readonly unknown[], waits: readonly number[], hasLists: boolean): ClaimedQueueJob[] {
  const jobs: ClaimedQueueJob[] = [];
  for (let at = 0, next = 0; at < entries.length; at += 3) {
    if (waits[next] === at) next += 2;
    const waitedMs = next === 0 ? undefined : waits[next - 1];
    const {
      options,
      key,
      attempt = 1,
      crashes = 0,
      lists,
    } = (entries[at + 2] || NO_FIELDS) as Partial<ClaimedQueueJob>;
    const job = {
      id: entries[at] as string,
      data: entries[at + 1] as string,
      options,
      key,
      attempt,
      crashes,
      waitedMs,
    };
    jobs.push(hasLists ? { ...job, lists: { ...EMPTY_LISTS, ...lists } } : job);
  }
  return jobs;
}
