/** The one list of a job's options, and the other calls that accept them. */
import type { Names } from '../../runtime/validation/arguments.ts';
import type { QueueJobOptions } from './options.ts';

/** A schedule, `workflow.start()` and `wf.child()` each add jobs, and accept some of their options. */
type Caller = 'schedule' | 'start' | 'child';

/** `queue.add()` accepts every option. The compiler requires a row for each. */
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

/** Copies the options of a job out of a caller's options. */
export function jobOptionsFor<C extends Caller>(caller: C, options: JobOptionsFor<C>): JobOptionsFor<C> {
  const picked: Record<string, unknown> = {};
  for (const name in JOB_OPTIONS[caller]) picked[name] = (options as Record<string, unknown>)[name];
  return picked as JobOptionsFor<C>;
}
