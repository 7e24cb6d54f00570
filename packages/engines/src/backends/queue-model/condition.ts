import { type JobCondition, meets } from '../../ports/job-condition.ts';
import { type Job, storedOf } from './job.ts';
import type { Moment } from './transitions.ts';

type Transition = (job: Job, at: Moment) => Job | undefined;

export const isMet = (condition: JobCondition | undefined, job: Job, at: Omit<Moment, 'position'>): boolean =>
  condition === undefined || (job.stage !== 'expired' && meets(storedOf(job, undefined, at.now, at.wallMs), condition));

/** Makes a transition leave the jobs alone that do not meet a condition. */
export const onlyIf = (condition: JobCondition | undefined, transition: Transition): Transition =>
  condition === undefined ? transition : (job, at) => (isMet(condition, job, at) ? transition(job, at) : undefined);
