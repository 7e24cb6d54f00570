/** Finds the schedules whose latest run or job has failed. */
import type { StoredQueueJob } from '../../ports/queue-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { storedIdOf } from '../queue-jobs/job-ids.ts';
import { optionsIn } from '../queue-jobs/new-jobs.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { lastStarted, ScheduleRules, scheduleOfStarted, startedIdOf } from '../schedule/record.ts';
import { ScheduleStore } from '../schedule/store.ts';
import { summaryOf } from '../workflow/queries/run-info.ts';
import { queueOf, runIdOf } from '../workflow/storage/format/run.ts';
import { COUNT_MAX, type Inspection, type Symptom, symptom } from './check.ts';

/** Schedules may be many, so up to this many failures are read to name the suspects. With more, all are examined. */
const FAILURES_MAX = 100;
const SCHEDULES_PER_READ = 500;
/** The input of a schedule has at most 64 KiB. */
const RUN_MAX_BYTES = 100_000;

export async function failedSchedules(
  inspection: Inspection,
  kind: 'queue' | 'workflow',
  name: string,
): Promise<Symptom[]> {
  const { context, timeoutMs } = inspection;
  const [store, queue] = [queueStoreOf(context), kind === 'queue' ? name : queueOf(name)];
  const schedules = new ScheduleStore(context, queue, timeoutMs);
  const request = <T>(send: () => Promise<T>): Promise<T> => withTimeout(context.env, timeoutMs, 'listing jobs', send);
  const get = async (ids: readonly string[], maxBytes: number): Promise<readonly StoredQueueJob[]> =>
    ids.length === 0 ? [] : request(() => store.get(queue, ids, maxBytes));
  const hasFailed = (job: StoredQueueJob | undefined): boolean =>
    kind === 'queue' ? job?.state === 'dead' : job?.index?.phase === 'failed';

  /** Yields, in pages, the ids of the schedules that may have failed. */
  async function* suspects(): AsyncGenerator<string[]> {
    const { jobs, next } = await request(() =>
      store.list(queue, kind === 'queue' ? 'dead' : 'cancelled', FAILURES_MAX, undefined, 0),
    );
    if (next === undefined) {
      const failed = jobs.filter(hasFailed);
      const runs =
        kind === 'queue'
          ? []
          : await get(
              failed.map(({ id }) => id),
              RUN_MAX_BYTES,
            );
      const ids = kind === 'queue' ? failed.map(({ options }) => optionsIn(options).id ?? '') : runs.map(runIdOf);
      return yield [...new Set(ids.flatMap((id) => scheduleOfStarted(id)?.schedule ?? []))];
    }
    for (let ids: string[] | undefined; ids === undefined || ids.length === SCHEDULES_PER_READ; yield ids)
      ids = await schedules.ids('', ids?.at(-1), SCHEDULES_PER_READ);
  }

  /** Returns the ids of the jobs or runs by which some schedules are failing. */
  async function failuresOf(ids: readonly string[]): Promise<string[]> {
    const histories = (await schedules.readEach(ids)).flatMap(([id, record]) => {
      const last = lastStarted(record)?.scheduledAt;
      if (record.isPaused || last === undefined) return [];
      const previous = context.state(ScheduleRules).last(record, last - 1) ?? last;
      return { latest: startedIdOf(id, last), previous: startedIdOf(id, previous) };
    });
    const stored = new Set(histories.flatMap(Object.values).map((id) => storedIdOf(queue, id)));
    const jobs = new Map((await get([...stored], 0)).map((job) => [job.id, job]));
    const jobOf = (id: string): StoredQueueJob | undefined => jobs.get(storedIdOf(queue, id));
    // A schedule whose runs always fail is still failing while its next run is in progress.
    const isInProgress = (id: string): boolean => jobOf(id) !== undefined && jobOf(id)!.finishedAtMs === undefined;
    return histories
      .map(({ latest, previous }) => (isInProgress(latest) ? previous : latest))
      .filter((id) => hasFailed(jobOf(id)));
  }

  const failures: string[] = [];
  for await (const ids of suspects()) if (failures.push(...(await failuresOf(ids))) > COUNT_MAX) break;
  const [example] = await get(
    failures.slice(0, 1).map((id) => storedIdOf(queue, id)),
    RUN_MAX_BYTES,
  );
  const { values } = context;
  const error =
    example && (kind === 'queue' ? values.inspectText(example.error) : summaryOf(values, name, example).error);
  const text = ['schedule', `whose last ${kind === 'queue' ? 'job' : 'run'} failed`] as const;
  return symptom('error', 'failing', failures.length, text, error && `${failures[0]}: ${error}`);
}
