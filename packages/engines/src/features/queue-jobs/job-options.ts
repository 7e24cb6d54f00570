/** The options of a job, and which of them schedules and workflows accept. */

import type { WhenUsedOptions } from '../../runtime/identity.ts';
import type { Names } from '../../runtime/validation/arguments.ts';
import type { PointInTime } from '../../runtime/validation/times.ts';

/** When a job may start. Set one of the two. */
export interface QueueDelay {
  /** The job does not start until this many milliseconds have passed. A negative number counts as 0. */
  readonly delayMs?: number | undefined;
  /** The job does not start before this time, on the server's clock. */
  readonly runAt?: PointInTime | undefined;
}

/** The options of one job. */
export interface QueueJobOptions extends QueueDelay, WhenUsedOptions {
  /**
   * The job's id, such as an order number. Nothing is added while the id is in use, so `add()` is idempotent, and
   * another payload or key is refused. The id of a completed job stays in use for seven days, or for the worker's
   * `keepMs` if that is set. It has up to 512 bytes, and cannot be combined with `dedupeKey`. By default it is random.
   *
   * Cancelling or deleting a job frees its id. If the cancelled job's handler is still running, `add()` waits up to
   * `timeoutMs` for it, and then rejects with the reason `job-stopping`. In a transaction, it rejects without waiting.
   */
  readonly id?: string | undefined;
  /** An integer from -1,000 to 1,000. A higher priority runs first, but never reorders an ordered key. Default 0. */
  readonly priority?: number | undefined;
  /**
   * Jobs with the same key run one at a time, in the order in which they were added. A delayed or retrying job holds
   * back its key, and so does a dead letter. Outside transactions, overlapping calls of `add()` on one coordinator keep
   * their order, because they are sent one at a time. If one fails in an outage, those that wait behind it reject too.
   */
  readonly key?: string | undefined;
  /**
   * How many jobs with this `key` may run at once, across all workers, up to 1,000. Above 1 they are unordered, and a
   * delayed or retrying job holds back no other. A free slot goes to the key's job with the highest priority. Use the
   * same value for all jobs of a key. Default 1.
   */
  readonly keyConcurrentMax?: number | undefined;
  /** If a job with the same dedupe key has not started yet, `add()` adds nothing and returns that job's id. */
  readonly dedupeKey?: string | undefined;
  /**
   * Requires `dedupeKey`. If a job with that dedupe key has not started yet, it takes over the new job's payload,
   * delay, `attemptsMax`, `runMaxMs` and context. If it has started, the new job is added and waits for it to finish.
   * Jobs with different `key`s are debounced separately. With `waitMaxMs`, a job is due at most that many milliseconds
   * after it was first added, however often it is replaced. This option cannot be combined with a `keyConcurrentMax`
   * above 1. Default false.
   */
  readonly debounce?: boolean | { readonly waitMaxMs?: number | undefined } | undefined;
  /** Overrides the worker's `attemptsMax` for this job. */
  readonly attemptsMax?: number | undefined;
  /** Overrides the worker's `runMaxMs` for this job. */
  readonly runMaxMs?: number | undefined;
}

/** A schedule, `workflow.start()` and `wf.child()` each add jobs, and accept some of their options. */
type Caller = 'schedule' | 'start' | 'child';

/** For each option, the callers that accept it besides `queue.add()`. The compiler requires a row for each option. */
const CALLERS = {
  id: [],
  whenUsed: ['start'],
  delayMs: ['start', 'child'],
  runAt: ['start'],
  key: ['schedule', 'start', 'child'],
  keyConcurrentMax: ['schedule', 'start', 'child'],
  priority: ['schedule', 'start', 'child'],
  dedupeKey: [],
  debounce: [],
  attemptsMax: [],
  runMaxMs: [],
} as const;

type NameFor<C extends Caller> = {
  [Name in keyof QueueJobOptions]-?: C extends (typeof CALLERS)[Name][number] ? Name : never;
}[keyof QueueJobOptions];

/** The options of a job that this caller accepts. */
export type JobOptionsFor<C extends Caller> = Pick<QueueJobOptions, NameFor<C>>;

function namesFor(caller?: Caller): never {
  const rows = Object.entries<readonly Caller[]>(CALLERS);
  const accepted = rows.filter(([, callers]) => caller === undefined || callers.includes(caller));
  return Object.fromEntries(accepted.map(([name]) => [name, true])) as never;
}

export const JOB_OPTIONS: { readonly add: Names<QueueJobOptions> } & {
  readonly [C in Caller]: Names<JobOptionsFor<C>>;
} = { add: namesFor(), schedule: namesFor('schedule'), start: namesFor('start'), child: namesFor('child') };

/** Returns a copy of `options` with only the job options that `caller` accepts. */
export function jobOptionsFor<C extends Caller>(caller: C, options: JobOptionsFor<C>): JobOptionsFor<C> {
  const picked: Record<string, unknown> = {};
  for (const name in JOB_OPTIONS[caller]) picked[name] = (options as Record<string, unknown>)[name];
  return picked as JobOptionsFor<C>;
}
