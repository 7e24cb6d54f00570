import type { JobCondition } from '../../../ports/job-condition.ts';
import type { QueueJobState } from '../../../ports/queue-store.ts';
import { NOW } from '../expressions.ts';

const IN_STATE: Readonly<Record<QueueJobState, string>> = {
  waiting: `stage in ('ready', 'suspect', 'blocked') or stage = 'delayed' and due_at <= ${NOW}`,
  delayed: `stage = 'delayed' and due_at > ${NOW}`,
  running: `stage = 'running'`,
  completed: `stage = 'completed'`,
  dead: `stage = 'dead'`,
  cancelled: `stage = 'cancelled'`,
};

const until = (column: string, ms: number | undefined): string =>
  ms === undefined ? 'true' : `${column} div 1000 <= ${Math.floor(ms)}`;

/** Extends the SQL condition `where`, so that the job must also meet `condition`. */
export function meeting(where: string, condition: JobCondition | undefined): string {
  if (condition === undefined) return where;
  const { states, addedUntilMs, finishedUntilMs } = condition;
  const inState = ['false', ...states.map((state) => IN_STATE[state])].join(' or ');
  return `(${where} and (${inState}) and ${until('added_at', addedUntilMs)}
and (stage not in ('completed', 'dead', 'cancelled') or ${until('due_at', finishedUntilMs)}))`;
}
