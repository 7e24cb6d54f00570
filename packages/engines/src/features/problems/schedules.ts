import { readEach } from '../../runtime/async/read-each.ts';
import { listSchedules, type ScheduleStatus } from '../inspection/schedules.ts';
import { queueOf } from '../workflow/storage/format/run.ts';
import { CHECKS_AT_ONCE, type Check, COUNT_MAX, type Finding, LATE, LATE_MS, symptom, tally } from './check.ts';
import { failedSchedules } from './failed-schedules.ts';

/** Checks the schedules of the queues, or those of the workflows. */
export const schedulesCheck = (feature: 'queue' | 'workflow'): Check => ({
  feature,
  isSupported: ({ queues }) => queues !== undefined,
  async run(inspection) {
    const all = await listSchedules(inspection.context, { limit: COUNT_MAX + 1, timeoutMs: inspection.timeoutMs });
    const owners = all.filter(({ kind }) => kind === feature);
    if (owners.length === 0) return [];
    const tasks = (await inspection.processes()).flatMap((process) => process.tasks);
    const findingOf = async ({ name, active, overdueMs }: ScheduleStatus): Promise<Finding> => {
      const queue = feature === 'queue' ? name : queueOf(name);
      const failures = tasks.flatMap(
        (task) => (task.kind === 'schedules' && task.name === queue && task.failure) || [],
      );
      // Each attempt may be made by another process, so their counts overlap.
      const failing = Math.max(0, ...failures.map(({ count }) => count));
      const error = failures[0] && `${failures[0].example}: ${failures[0].error}`;
      return {
        name,
        part: 'schedules',
        state: tally({ active }),
        symptoms: [
          ...symptom('error', 'failing', failing, ['schedule', 'that cannot start'], error),
          ...(await failedSchedules(inspection, feature, name)),
          ...(overdueMs > LATE_MS
            ? [{ kind: 'late', severity: 'error', count: 1, message: `Overdue ${LATE}` } as const]
            : []),
        ],
      };
    };
    return readEach(owners, findingOf, CHECKS_AT_ONCE);
  },
});
