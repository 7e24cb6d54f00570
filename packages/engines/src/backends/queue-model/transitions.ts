/** The life cycle of a job, as pure functions from one record to the next. */
import type { JobReopening, JobRestart } from '../../ports/journal-store.ts';
import {
  type FinishedJobState,
  type NewQueueJob,
  type QueueClaim,
  type QueueClaimRequest,
  type QueueJobChange,
  type QueueRetention,
  type QueueSettlement,
  SUSPECT_CRASHES,
} from '../../ports/queue-store.ts';
import type { EveryField } from '../support/every-field.ts';
import { endingOf, termsText } from '../support/queues/job-index.ts';
import { hasEnded, isFinished } from '../support/queues/queue-stages.ts';
import type { Job } from './job.ts';

/**
 * The moment at which a job changes. `position` is a new sort position, for a change that moves the job behind the
 * other waiting jobs.
 */
export interface Moment {
  /** The current time in milliseconds. Delays and claims are measured on this clock. */
  readonly now: number;
  /** The time since the Unix epoch, if `now` is on another clock. */
  readonly wallMs?: number;
  readonly position: string;
}

/** Moves an unfinished job to the stage in which it waits: `delayed`, `blocked`, `ready` or `suspect`. */
export function scheduled(job: Job, due: number, { now, position }: Moment): Job {
  const isDue = due <= now;
  const waiting = { ...job, due, place: position, claim: undefined };
  if (job.key !== undefined && job.turn !== 'slot')
    return { ...waiting, stage: isDue ? 'blocked' : 'delayed', turn: isDue || job.limit === 1 ? 'line' : undefined };
  if (!isDue) return { ...waiting, stage: 'delayed' };
  return { ...waiting, stage: job.crashes >= SUSPECT_CRASHES ? 'suspect' : 'ready' };
}

const returnedToFront = (job: Job, now: number): Job => scheduled(job, now, { now, position: job.seq });

const dueAt = (
  { delayMs, runAtMs = 0 }: Pick<NewQueueJob, 'delayMs' | 'runAtMs'>,
  { now, wallMs = now }: Moment,
): number => now + Math.ceil(Math.max(delayMs, runAtMs - wallMs));

/**
 * Takes a job that is being delayed out of its key's line, or frees its slot. A job with an ordered key (`limit` is 1)
 * is unchanged, so that later jobs cannot overtake it.
 */
const withoutSharedSlot = (job: Job): Job => (job.limit > 1 ? { ...job, turn: undefined } : job);

const finished = (job: Job, stage: FinishedJobState, { now, position }: Moment): Job => ({
  ...job,
  stage,
  due: now,
  place: position,
  claim: undefined,
  turn: undefined,
  dedupe: undefined,
});

/**
 * Makes the compiler report a new field of `NewQueueJob`. Handle the new field in `created` or its callers, and then
 * add it to this list.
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

export function created(spec: StoredJob, at: Moment): Job {
  const job: Job = {
    id: spec.id,
    seq: at.position,
    place: at.position,
    stage: 'ready',
    added: at.wallMs ?? at.now,
    due: at.now,
    size: spec.data.length,
    priority: spec.priority,
    attempt: 0,
    crashes: 0,
    options: spec.options,
    key: spec.key,
    limit: spec.keyConcurrentMax,
    turn: undefined,
    dedupe: spec.dedupeKey,
    claim: undefined,
    // Unset fields are listed as undefined for speed. Later transitions copy the job with a spread, which is several
    // times slower if it adds a property than if it replaces one.
    started: undefined,
    progress: undefined,
    error: undefined,
    resultSize: undefined,
    version: spec.version,
    named: spec.isNamed || undefined,
    fingerprint: spec.fingerprint,
    terms: termsText(spec.terms),
    ending: undefined,
  };
  return scheduled(job, dueAt(spec, at), at);
}

export function claimed(
  job: Job,
  { claimId, ttlMs }: Pick<QueueClaimRequest, 'claimId' | 'ttlMs'>,
  { now, wallMs = now }: Moment,
): Job | undefined {
  if (job.stage !== 'ready' && job.stage !== 'suspect') return undefined;
  const due = now + Math.ceil(ttlMs);
  return {
    ...job,
    stage: 'running',
    claim: claimId,
    attempt: job.attempt + 1,
    started: wallMs,
    due,
    dedupe: undefined,
  };
}

/**
 * Extends a job's claim to `ttlMs` from now, and stores the `progress` and `options` that `claim` reports. Returns
 * undefined unless the job is running under that claim.
 */
export function renewed(job: Job, claim: QueueClaim, ttlMs: number, { now }: Moment): Job | undefined {
  if (job.claim !== claim.claimId) return undefined;
  const { progress = job.progress, options = job.options } = claim;
  return { ...job, due: now + Math.ceil(ttlMs), progress, options };
}

const restarted = (job: Job, { data, journalFrom, inboxFrom, signals }: JobRestart): Job => ({
  ...job,
  size: data.length,
  journalFrom,
  inboxFrom,
  closed: undefined,
  signals: Math.max(0, (job.signals ?? 0) - signals.count),
  signalBytes: Math.max(0, (job.signalBytes ?? 0) - signals.sizeBytes),
});

export const restartOf = (settlement: QueueSettlement): JobRestart | undefined =>
  settlement.kind === 'release' ? settlement.restart : undefined;

/**
 * Returns the journal record to store with a `release` settlement. Returns undefined if the settlement has no record,
 * or if the length of the job's journal differs from `follows.journal`.
 */
export const recordOf = (job: Job, settlement: QueueSettlement): string | undefined =>
  settlement.kind === 'release' && (job.journal ?? 0) === settlement.follows?.journal ? settlement.record : undefined;

export function settled(before: Job, settlement: QueueSettlement, at: Moment): Job | undefined {
  if (before.claim !== settlement.claimId) return undefined;
  const { follows } = settlement;
  if (follows && ((before.journal ?? 0) < follows.journal || (before.inbox ?? 0) > (follows.inbox ?? Infinity)))
    return undefined;
  const restart = restartOf(settlement);
  const job: Job = {
    ...(restart === undefined ? before : restarted(before, restart)),
    ...(recordOf(before, settlement) !== undefined && { journal: follows!.journal + 1, crashes: 0 }),
    progress: settlement.progress ?? before.progress,
    options: settlement.options ?? before.options,
    attempt: before.attempt - (settlement.kind === 'release' ? 1 : 0),
    error: 'error' in settlement ? settlement.error : before.error,
    version: (settlement.kind === 'release' ? settlement.version : undefined) ?? before.version,
  };
  if (settlement.kind === 'complete')
    return finished(
      { ...job, resultSize: settlement.result?.length ?? 0, ending: endingOf(settlement) },
      settlement.isAbandoned ? 'cancelled' : 'completed',
      at,
    );
  if (job.cancelling) return finished(job, 'cancelled', at);
  if (settlement.kind === 'fail') {
    const dead = finished(job, 'dead', at);
    return settlement.keepsSlot === true && job.limit === 1 ? { ...dead, turn: job.turn } : dead;
  }
  if (
    settlement.kind === 'release' &&
    (settlement.delayMs === 0 || (job.inbox ?? 0) > (settlement.inboxSeen ?? Infinity))
  )
    return returnedToFront(job, at.now);
  const yieldsSlot = settlement.kind === 'retry' || settlement.yieldsSlot === true;
  return scheduled(yieldsSlot ? withoutSharedSlot(job) : job, at.now + Math.ceil(settlement.delayMs), at);
}

const isQueued = ({ stage }: Job): boolean => stage !== 'running' && !hasEnded(stage);

/**
 * Restores a job's dedupe key, which claiming the job has cleared. Returns undefined unless the job is waiting or
 * delayed and has used no attempt. The caller must check that no other job has the key.
 */
export const withDedupeKey = (job: Job, dedupe: string): Job | undefined =>
  isQueued(job) && job.attempt === 0 ? { ...job, dedupe } : undefined;

export function updated(before: Job, { priority = before.priority, due }: QueueJobChange, at: Moment): Job | undefined {
  if (!isQueued(before)) return undefined;
  const job = { ...before, priority };
  if (due === undefined) return job;
  const next = dueAt(due, at);
  if (next > at.now) return scheduled(withoutSharedSlot(job), next, at);
  return job.due > at.now ? scheduled(job, next, at) : job;
}

/** Applies the passing of time: a delayed job that is due leaves `delayed`, and an expired claim ends as a crash. */
export function advanced(job: Job, at: Moment): Job | undefined {
  if (job.due > at.now) return undefined;
  if (job.stage === 'delayed') return scheduled(job, job.due, at);
  if (job.stage !== 'running') return undefined;
  const crashed = { ...job, crashes: job.crashes + 1 };
  return job.cancelling ? finished(crashed, 'cancelled', at) : returnedToFront(crashed, at.now);
}

export const givenSlot = (job: Job, at: Moment): Job | undefined =>
  job.turn === 'line'
    ? scheduled({ ...job, turn: 'slot' }, job.stage === 'blocked' ? Math.min(job.due, at.now) : job.due, at)
    : undefined;

export function cancelled(job: Job, at: Moment): Job | undefined {
  if (hasEnded(job.stage)) return undefined;
  return job.stage === 'running' ? { ...job, cancelling: true } : finished(job, 'cancelled', at);
}

export const cancelledQueued = (job: Job, at: Moment): Job | undefined =>
  isQueued(job) ? cancelled(job, at) : undefined;

export const cancelledUnclaimed = (job: Job, result: string, at: Moment): Job | undefined =>
  isQueued(job) && job.started === undefined
    ? finished({ ...job, resultSize: result.length, ending: 'cancelled' }, 'cancelled', at)
    : undefined;

/** Whether the job has been asked to stop, and its claim has not ended yet. */
export const isStopping = (job: Job): boolean => job.stage === 'running' && job.cancelling === true;

/**
 * Reduces a completed job with a chosen id to the record that keeps its id in use. Returns undefined if retention
 * deletes the job entirely.
 */
export function expired(job: Job, { keepIdsMs }: QueueRetention): Job | undefined {
  if (job.stage !== 'completed' || !job.named || keepIdsMs === undefined) return undefined;
  const { id, seq, place, added, due, fingerprint } = job;
  const blank = { size: 0, priority: 0, attempt: 0, crashes: 0, limit: 1 };
  return { id, seq, place, stage: 'expired', added, due, fingerprint, ...blank };
}

export const redriven = (job: Job, at: Moment): Job | undefined =>
  job.stage === 'dead' ? scheduled({ ...job, attempt: 0, crashes: 0 }, at.now, at) : undefined;

/** Makes a finished job wait again. The caller checks the old payload, stores the new one, and deletes the result. */
export function reopened(job: Job, { data, version = job.version }: JobReopening, at: Moment): Job | undefined {
  if (!isFinished(job.stage)) return undefined;
  const open: Job = {
    ...job,
    version: version || undefined,
    size: data.length,
    attempt: 0,
    crashes: 0,
    resultSize: undefined,
    error: undefined,
    ending: undefined,
    cancelling: undefined,
    closed: undefined,
  };
  return scheduled(open, at.now, at);
}

/**
 * Applies a debounce. `duplicate` is a new job with the same dedupe key as the existing job `twin`. Returns `twin` with
 * the due time, options and payload size of `duplicate`, but due at most `waitMaxMs` after `twin` was added. Returns
 * undefined if `twin` no longer has the dedupe key.
 */
export function debounced(twin: Job, duplicate: Job, at: Moment, waitMaxMs: number = Infinity): Job | undefined {
  if (twin.dedupe !== duplicate.dedupe) return undefined;
  const job = { ...twin, size: duplicate.size, options: duplicate.options };
  const leftMs = Math.ceil(twin.added + waitMaxMs - (at.wallMs ?? at.now));
  if (leftMs <= 0 && twin.due <= at.now) return job;
  return scheduled(job, Math.min(duplicate.due, at.now + Math.max(0, leftMs)), at);
}
