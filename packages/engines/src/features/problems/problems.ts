import type { Backend } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { actorsCheck } from './actors.ts';
import { type Check, Inspection, type Problem } from './check.ts';
import { clusterCheck } from './cluster.ts';
import { cronCheck } from './cron.ts';
import { locksCheck } from './locks.ts';
import { outboxesCheck } from './outboxes.ts';
import { queuesCheck } from './queues.ts';
import { sagasCheck } from './sagas.ts';
import { schedulesCheck } from './schedules.ts';
import { streamsCheck } from './streams.ts';
import { workflowsCheck } from './workflows.ts';

/** A check in this list feeds `admin.problems()`, `quorate problems`, the metrics and the dashboard's overview. */
const CHECKS: readonly Check[] = [
  clusterCheck,
  queuesCheck,
  workflowsCheck,
  schedulesCheck('queue'),
  schedulesCheck('workflow'),
  streamsCheck,
  outboxesCheck,
  sagasCheck,
  cronCheck,
  actorsCheck,
  locksCheck,
];

export const checksFor = (backend: Backend<never>): Check[] => CHECKS.filter((check) => check.isSupported(backend));

export async function listProblems(context: Context<unknown>, timeoutMs: number): Promise<Problem[]> {
  const inspection = new Inspection(context, timeoutMs);
  const problems: Problem[] = [];
  // One at a time, because the pool is the application's.
  for (const { feature, run } of checksFor(context.backend as Backend<never>))
    for (const { name, part, symptoms } of await run(inspection))
      for (const symptom of symptoms) problems.push({ feature, name, ...(part !== undefined && { part }), ...symptom });
  return problems.sort((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'));
}
