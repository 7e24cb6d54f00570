/** Finds the schedules whose latest run or job has failed. It starts from the failures, since schedules may be many. */
import type { StoredQueueJob } from '../../ports/queue-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { storedIdOf } from '../queue-jobs/job-ids.ts';
import { optionsIn } from '../queue-jobs/new-jobs.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { lastStarted, ScheduleRules, scheduleOfStarted, startedIdOf } from '../schedule/record.ts';
import { ScheduleStore } from '../schedule/store.ts';
import { summaryOf } from '../workflow/run-info.ts';
import { queueOf } from '../workflow/storage/format.ts';
import { type Inspection, type Symptom, symptom } from './check.ts';

const FAILURES_MAX = 100;
/** The input of a schedule has at most 64 KiB. */
const RUN_MAX_BYTES = 100_000;

interface Failure {
  readonly id: string;
  readonly error: string | undefined;
}

export async function failedSchedules(
  inspection: Inspection,
  kind: 'queue' | 'workflow',
  name: string,
): Promise<Symptom[]> {
  const { context, timeoutMs } = inspection;
  const { values } = context;
  const [store, queue] = [queueStoreOf(context), kind === 'queue' ? name : queueOf(name)];
  const request = <T>(send: () => Promise<T>): Promise<T> => withTimeout(context.env, timeoutMs, 'listing jobs', send);
  const get = async (ids: readonly string[], maxBytes: number): Promise<readonly StoredQueueJob[]> =>
    ids.length === 0 ? [] : request(() => store.get(queue, ids, maxBytes));
  const { jobs } = await request(() =>
    store.list(queue, kind === 'queue' ? 'dead' : 'cancelled', FAILURES_MAX, undefined, 0),
  );
  const failures: readonly Failure[] =
    kind === 'queue'
      ? jobs.map(({ options, error }) => ({ id: optionsIn(options).id ?? '', error: values.inspectText(error) }))
      : (
          await get(
            jobs.flatMap(({ id, index }) => (index?.phase === 'failed' ? id : [])),
            RUN_MAX_BYTES,
          )
        ).map((job) => summaryOf(values, name, job));
  const started = failures.flatMap((failure) => {
    const origin = scheduleOfStarted(failure.id);
    return origin === undefined ? [] : { ...origin, failure };
  });
  // The latest failure of each schedule.
  const latest = new Map(started.sort((a, b) => a.scheduledAt - b.scheduledAt).map((each) => [each.schedule, each]));
  const failing: Failure[] = [];
  const successors = new Map<string, Failure>();
  for (const [id, record] of await new ScheduleStore(context, queue, timeoutMs).readEach([...latest.keys()])) {
    const [{ scheduledAt, failure }, last] = [latest.get(id)!, lastStarted(record)?.scheduledAt];
    if (record.isPaused || last === undefined) continue;
    if (last === scheduledAt) failing.push(failure);
    else if (context.state(ScheduleRules).next(record, scheduledAt) === last)
      successors.set(storedIdOf(queue, startedIdOf(id, last)), failure);
  }
  // A schedule whose runs always fail is still failing while its next run is in progress.
  for (const { id, finishedAtMs } of await get([...successors.keys()], 0))
    if (finishedAtMs === undefined) failing.push(successors.get(id)!);
  const error = failing[0] && `${failing[0].id}: ${failing[0].error}`;
  return symptom(
    'error',
    'failing',
    failing.length,
    ['schedule', `whose last ${kind === 'queue' ? 'job' : 'run'} failed`],
    error,
  );
}
