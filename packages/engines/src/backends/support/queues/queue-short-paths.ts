/** Recognises the commonest requests to a queue. Stores handle them with cheaper code, called short paths. */
import type { NewQueueJob, QueueSettlement } from '../../../ports/queue-store.ts';
import type { EveryField } from '../every-field.ts';

const STORED = undefined;

/**
 * Defines a plain job, which a store may add by its short path. There is one entry for each field of a new job. The
 * entry is `STORED` if short paths store the field. Otherwise it is a function that returns true if the job does not
 * use the field. The type requires every entry, so that short paths cannot silently drop a newly added field.
 */
const IS_UNUSED: Record<keyof NewQueueJob, ((job: NewQueueJob) => boolean) | typeof STORED> = {
  id: STORED,
  data: STORED,
  options: STORED,
  priority: STORED,
  isNamed: (job) => job.isNamed !== true,
  replacesCancelled: (job) => job.replacesCancelled !== true,
  fingerprint: (job) => job.fingerprint === undefined,
  version: (job) => job.version === undefined,
  delayMs: (job) => job.delayMs === 0,
  runAtMs: (job) => job.runAtMs === undefined,
  key: (job) => job.key === undefined,
  keyConcurrentMax: (job) => job.key === undefined,
  dedupeKey: (job) => job.dedupeKey === undefined,
  replaces: (job) => job.dedupeKey === undefined,
  waitMaxMs: (job) => job.dedupeKey === undefined,
  terms: (job) => job.terms === undefined,
};
const TESTS = Object.values(IS_UNUSED).filter((test) => test !== STORED);

/** Whether a job needs only its id, payload, options and priority to be stored. */
export const isPlainJob = (job: NewQueueJob): boolean => TESTS.every((isUnused) => isUnused(job));

export const isOnePlainJob = (jobs: readonly NewQueueJob[]): boolean => jobs.length === 1 && isPlainJob(jobs[0]!);

/** The fields that a `complete` settlement may have and still qualify for a store's short path for completions. */
type BareField = 'kind' | 'id' | 'claimId' | 'isPinned' | 'isDiscarded' | 'hasFailed' | 'payloadDigest';
type Completion = Extract<QueueSettlement, { kind: 'complete' }>;

/** Whether the settlement completes its job, and stores nothing else. */
export const isBareCompletion = (settlement: QueueSettlement): boolean =>
  settlement.kind === 'complete' && storesNothing(settlement);

const storesNothing = (
  completion: EveryField<Completion, BareField | 'isAbandoned' | 'result' | 'progress' | 'options' | 'follows'>,
): boolean =>
  completion.isAbandoned !== true &&
  (completion.result ?? completion.progress ?? completion.options ?? completion.follows) === undefined;
