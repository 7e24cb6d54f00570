/**
 * Builds the job object that a handler receives. This code runs for every job, so the methods and their argument checks
 * are created once and shared.
 */
import type { Caller } from '../../runtime/handlers/caller.ts';
import { checked } from '../../runtime/validation/arguments.ts';
import type { QueueDelay } from '../queue-jobs/job-options.ts';
import { COMPLETE_WITHIN, type QueueJob } from './job.ts';
import { JOB } from './job-signatures.ts';

/** The part of `Attempt` to which a handler's `QueueJob` object delegates. */
export interface JobOwner<Tx> {
  readonly id: string;
  readonly key: string | undefined;
  readonly signal: AbortSignal;
  readonly caller: Caller;
  report(progress: unknown): void;
  log(message: string): void;
  postpone(until: QueueDelay): never;
  transaction(work: (tx: Tx) => unknown): Promise<unknown>;
  completeWithin(tx: Tx, result: unknown): Promise<void>;
  completeSynchronously(tx: Tx, result: unknown): void;
}

type Owner = JobOwner<unknown>;

const METHODS = checked(
  {
    progress(this: Owner, value: unknown): void {
      this.report(value);
    },
    log(this: Owner, message: string): void {
      this.log(message);
    },
    postpone(this: Owner, until: QueueDelay): never {
      return this.postpone(until);
    },
    transaction(this: Owner, work: (tx: unknown) => unknown): Promise<unknown> {
      return this.transaction(work);
    },
    complete(this: Owner, tx: unknown, result?: unknown): Promise<void> {
      return this.completeWithin(tx, result);
    },
  },
  JOB,
);

/**
 * The property that holds a function which returns the job's attempt. Wrapping the attempt in a function keeps it out
 * of the output when a job is logged.
 */
const READ_OWNER = Symbol('attempt');
type Owned = { readonly [READ_OWNER]: () => Owner };

/** Binding this function allocates half as much as a closure. */
function itself(this: Owner): Owner {
  return this;
}

function completeSynchronously(this: Owned, tx: unknown, result: unknown): void {
  this[READ_OWNER]().completeSynchronously(tx, result);
}

/**
 * The getter of `job.signal`, which all jobs share. If each job had its own getter, V8 would store the job as a hash
 * table, which costs more than running a trivial handler.
 */
const SIGNAL: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: Owned) {
    return this[READ_OWNER]().signal;
  },
};

/** Returns the context and the trace of the call that added a job. Work that the handler adds can then inherit them. */
export function callerOfJob(job: Pick<QueueJob, 'id'>): Caller {
  const { context, trace } = (job as unknown as Owned)[READ_OWNER]().caller;
  return { context, trace };
}

/** Builds the job for a handler. Its functions are bound, so that the handler can destructure it. */
export function jobViewOf<Tx>(attempt: JobOwner<Tx>, number: number, data: unknown): QueueJob<unknown, unknown, Tx> {
  const owner = attempt as Owner;
  const view = {
    id: owner.id,
    key: owner.key,
    attempt: number,
    data,
    progress: METHODS.progress.bind(owner),
    log: METHODS.log.bind(owner),
    postpone: METHODS.postpone.bind(owner),
    transaction: METHODS.transaction.bind(owner),
    complete: METHODS.complete.bind(owner),
    [COMPLETE_WITHIN]: completeSynchronously,
    [READ_OWNER]: itself.bind(owner),
  };
  return Object.defineProperty(view, 'signal', SIGNAL) as unknown as QueueJob<unknown, unknown, Tx>;
}
