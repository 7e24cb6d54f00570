/** The life cycle of a job, as pure functions from one record to the next. */
import {
  type FinishedJobState,
  type NewQueueJob,
  type QueueClaim,
  type QueueClaimRequest,
  type QueueSettlement,
  SUSPECT_CRASHES,
} from '../../../ports/queue-store.ts';
import { isFinished } from '../../support/queue-stages.ts';
import type { Job } from './layout.ts';

/** When a change happens: the time, and the position that puts a job behind all others. */
export interface Moment {
  readonly now: number;
  readonly position: string;
}

/** Puts an unfinished job where it has to wait next. */
export function scheduled(job: Job, due: number, { now, position }: Moment): Job {
  const isDue = due <= now;
  const waiting = { ...job, due, place: position, claim: undefined };
  if (job.key !== undefined && job.turn !== 'slot')
    return { ...waiting, stage: isDue ? 'blocked' : 'delayed', turn: isDue || job.limit === 1 ? 'line' : undefined };
  if (!isDue) return { ...waiting, stage: 'delayed' };
  return { ...waiting, stage: job.crashes >= SUSPECT_CRASHES ? 'suspect' : 'ready' };
}

const returnedToFront = (job: Job, now: number): Job => scheduled(job, now, { now, position: job.seq });

const finished = (job: Job, stage: FinishedJobState, now: number): Job => ({
  ...job,
  stage,
  due: now,
  claim: undefined,
  turn: undefined,
  dedupe: undefined,
});

export function created(spec: NewQueueJob, at: Moment): Job {
  const job: Job = {
    id: spec.id,
    seq: at.position,
    place: at.position,
    stage: 'ready',
    added: at.now,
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
  };
  return scheduled(job, Math.max(at.now + Math.ceil(spec.delayMs), spec.runAtMs ?? 0), at);
}

export function claimed(job: Job, { claimId, ttlMs }: QueueClaimRequest, { now }: Moment): Job | undefined {
  if (job.stage !== 'ready' && job.stage !== 'suspect') return undefined;
  const due = now + Math.ceil(ttlMs);
  return { ...job, stage: 'running', claim: claimId, attempt: job.attempt + 1, started: now, due, dedupe: undefined };
}

/** Returns undefined unless the job is running under this claim. Only a running job has a `claim`. */
export function renewed(job: Job, claim: QueueClaim, ttlMs: number, { now }: Moment): Job | undefined {
  if (job.claim !== claim.claimId) return undefined;
  return { ...job, due: now + Math.ceil(ttlMs), progress: claim.progress ?? job.progress };
}

export function settled(before: Job, settlement: QueueSettlement, at: Moment): Job | undefined {
  if (before.claim !== settlement.claimId) return undefined;
  const job: Job = {
    ...before,
    progress: settlement.progress ?? before.progress,
    attempt: before.attempt - (settlement.kind === 'release' ? 1 : 0),
    error: 'error' in settlement ? settlement.error : before.error,
  };
  if (settlement.kind === 'complete') return finished(job, 'completed', at.now);
  if (job.cancelling) return finished(job, 'cancelled', at.now);
  if (settlement.kind === 'fail') return finished(job, 'dead', at.now);
  if (settlement.kind === 'release' && settlement.delayMs === 0) return returnedToFront(job, at.now);
  const turn = settlement.kind === 'retry' && job.limit > 1 ? undefined : job.turn;
  return scheduled({ ...job, turn }, at.now + Math.ceil(settlement.delayMs), at);
}

/** Promotes a delayed job or ends a claim, if its time has come. */
export function advanced(job: Job, at: Moment): Job | undefined {
  if (job.due > at.now) return undefined;
  if (job.stage === 'delayed') return scheduled(job, job.due, at);
  if (job.stage !== 'running') return undefined;
  const crashed = { ...job, crashes: job.crashes + 1 };
  return job.cancelling ? finished(crashed, 'cancelled', at.now) : returnedToFront(crashed, at.now);
}

export const givenSlot = (job: Job, at: Moment): Job | undefined =>
  job.turn === 'line'
    ? scheduled({ ...job, turn: 'slot' }, job.stage === 'blocked' ? Math.min(job.due, at.now) : job.due, at)
    : undefined;

export function cancelled(job: Job, { now }: Moment): Job | undefined {
  if (isFinished(job.stage)) return undefined;
  return job.stage === 'running' ? { ...job, cancelling: true } : finished(job, 'cancelled', now);
}

export const redriven = (job: Job, at: Moment): Job | undefined =>
  job.stage === 'dead' ? scheduled({ ...job, attempt: 0, crashes: 0 }, at.now, at) : undefined;

/** Gives a job that has not started the delay and size of its duplicate. */
export const debounced = (twin: Job, duplicate: Job, at: Moment): Job | undefined =>
  twin.dedupe === duplicate.dedupe ? scheduled({ ...twin, size: duplicate.size }, duplicate.due, at) : undefined;
