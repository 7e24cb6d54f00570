import { type JobCondition, meets } from '../../ports/job-condition.ts';
import { type Job, storedOf } from './job.ts';
import type { Moment } from './transitions.ts';

type Transition = (job: Job, at: Moment) => Job | undefined;

export const isMet = (condition: JobCondition | undefined, job: Job, at: Omit<Moment, 'position'>): boolean =>
  condition === undefined || (job.stage !== 'expired' && meets(storedOf(job, undefined, at.now, at.wallMs), condition));

/** Wraps a transition, so that it skips the jobs that do not meet `condition`. */
export const onlyIf = (condition: JobCondition | undefined, transition: Transition): Transition =>
  condition === undefined ? transition : (job, at) => (isMet(condition, job, at) ? transition(job, at) : undefined);
