import { type JobStatus, listJobs } from '../inspection/jobs.ts';
import { type Check, type Finding, LATE, LATE_MS, type Symptom } from './check.ts';

export const cronCheck: Check = {
  feature: 'cron',
  isSupported: () => true,
  async run(inspection) {
    const nowMs = await inspection.now();
    return (await listJobs(inspection.context, inspection.timeoutMs)).map((job) => findingOf(job, nowMs));
  },
};

function findingOf({ name, runs, nextRunAt, isPaused, isStalled }: JobStatus, nowMs: number): Finding {
  if (isPaused) return { name, state: 'Paused', symptoms: [] };
  // A job that always fails is still failing while its next run is in progress.
  const last = runs.find(({ outcome, error }) => outcome === 'done' || error !== undefined);
  const symptoms: Symptom[] = [];
  if (isStalled) symptoms.push({ kind: 'stalled', severity: 'error', count: 1, message: 'Stalled' });
  if (last !== undefined && last.outcome !== 'done')
    symptoms.push({ kind: 'failing', severity: 'error', count: 1, message: 'The last run failed', error: last.error });
  if (runs[0]?.outcome !== 'running' && nowMs - Number(nextRunAt) > LATE_MS)
    symptoms.push({ kind: 'late', severity: 'warning', count: 1, message: `Overdue ${LATE}` });
  const outcome = last?.outcome === 'done' ? 'The last run succeeded' : 'The last run failed';
  return { name, state: last === undefined ? 'No finished run yet' : outcome, symptoms };
}
