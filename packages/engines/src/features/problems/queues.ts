import { INTAKE_PREFIX } from '../../ports/queue-intake.ts';
import type { QueueJobState, StoredQueueJob } from '../../ports/queue-store.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { isInternalQueue } from '../inspection/internal-names.ts';
import { listQueues, type QueueStatus } from '../inspection/queues.ts';
import { lastErrorOf } from '../queue/management/failed-jobs.ts';
import { keyHolders } from '../queue/management/keyed-jobs.ts';
import { ACTIONS_PREFIX } from '../queue/producer/stored-actions.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { errorGroupOf, rootCauseOf } from '../stats/error-groups.ts';
import { stuckOf } from '../workflow/storage/format/outcome.ts';
import { QUEUE_PREFIX } from '../workflow/storage/format/run.ts';
import { activeNames, discardedFailures, largerOf, retries } from './attempts.ts';
import {
  CHECKS_AT_ONCE,
  type Check,
  COUNT_MAX,
  type Finding,
  type Inspection,
  LATE,
  LATE_MS,
  type Symptom,
  symptom,
  tally,
} from './check.ts';

/** This many running jobs are read to learn how long ago their workers went away. */
const RUNNING_SAMPLE = 100;
const ERRORS_SAMPLE = 200;
/** A worker that has started a job this long ago has had two chances to report. */
const REPORTED_MS = 60_000;

export const queuesCheck: Check = {
  feature: 'queue',
  isSupported: ({ queues }) => queues !== undefined,
  async run(inspection) {
    const queues = await countQueues(inspection, (name) => !isInternalQueue(name));
    const findings = await readEach(queues, (queue) => findingOf(inspection, queue), CHECKS_AT_ONCE);
    const listed = new Set(queues.map(({ name }) => name));
    for (const name of await activeNames(inspection, 'queue')) {
      const symptoms = listed.has(name) ? [] : await discardedFailures(inspection, `queue/${name}`);
      if (symptoms.length > 0) findings.push({ name, state: '', symptoms });
    }
    const actionsOfRuns = ACTIONS_PREFIX + QUEUE_PREFIX;
    const isIntake = (name: string): boolean =>
      name.startsWith(INTAKE_PREFIX) || (name.startsWith(ACTIONS_PREFIX) && !name.startsWith(actionsOfRuns));
    const intakes = await countQueues(inspection, isIntake);
    findings.push(...(await intakeFindings(inspection, intakes, { intake: INTAKE_PREFIX, actions: ACTIONS_PREFIX })));
    return findings;
  },
};

export const countQueues = (
  { context, timeoutMs }: Inspection,
  isWanted: (name: string) => boolean,
): Promise<QueueStatus[]> => listQueues(context, { limit: COUNT_MAX + 1, timeoutMs }, isWanted);

async function firstJobs(
  { context, timeoutMs }: Inspection,
  queue: string,
  state: QueueJobState,
  limit: number,
): Promise<readonly StoredQueueJob[]> {
  const list = () => queueStoreOf(context).list(queue, state, limit, undefined, 0);
  return (await withTimeout(context.env, timeoutMs, 'listing jobs', list)).jobs;
}

async function findingOf(inspection: Inspection, queue: QueueStatus): Promise<Finding> {
  const { name, isPaused, waiting, delayed, running, completed } = queue;
  const dead = await deadOf(inspection, queue);
  const kept = symptom('error', 'dead-letters', queue.dead, ['dead letter'], commonError(inspection, dead));
  const holders =
    queue.dead > dead.length ? await holdersOf(inspection, name) : dead.filter(({ holdsKey }) => holdsKey);
  return {
    name,
    state: `${isPaused ? 'Paused: ' : ''}${tally({ waiting, running, completed })}`,
    counts: { waiting, running, completed },
    symptoms: [
      ...largerOf(kept, await discardedFailures(inspection, `queue/${name}`)),
      ...symptom('error', 'stuck', holders.length, ['key', 'held by a dead letter'], commonError(inspection, holders)),
      ...(waiting + delayed + running > 0 ? await retries(inspection, `queue/${name}`) : []),
      ...(await backlog(inspection, queue, 'job')),
    ],
  };
}

function holdersOf({ context, timeoutMs }: Inspection, name: string): Promise<StoredQueueJob[]> {
  const request = <T>(send: () => Promise<T>): Promise<T> => withTimeout(context.env, timeoutMs, 'listing jobs', send);
  return keyHolders({ name, store: queueStoreOf(context), request }, COUNT_MAX + 1);
}

/** The latest dead letters, which supply the error to show. */
const deadOf = async (inspection: Inspection, { name, dead }: QueueStatus): Promise<readonly StoredQueueJob[]> =>
  dead === 0 ? [] : firstJobs(inspection, name, 'dead', ERRORS_SAMPLE);

/** Returns the cause of the latest error of the group that most of these jobs have. */
function commonError({ context }: Inspection, jobs: readonly StoredQueueJob[]): string | undefined {
  const errors = jobs.flatMap((job) => lastErrorOf(context.values, job) ?? []);
  const groups = [...Map.groupBy(errors, (error) => errorGroupOf(error).id).values()];
  const latest = groups.sort((a, b) => b.length - a.length)[0]?.[0];
  return latest && rootCauseOf(latest).message;
}

const hasWorker = async (inspection: Inspection, queue: string): Promise<boolean> =>
  (await inspection.processes()).some(({ workers }) => workers.some((each) => each.queue === queue));

/** Reports the dead jobs of a queue, with the error of the latest. */
export async function givenUp(
  inspection: Inspection,
  { name, dead }: QueueStatus,
  kind: Symptom['kind'],
  noun: string,
): Promise<Symptom[]> {
  if (dead === 0) return [];
  const [latest] = await firstJobs(inspection, name, 'dead', 1);
  return symptom('error', kind, dead, [noun], stuckOf(inspection.context.values.inspectText(latest?.error)).stuck);
}

/** Only a worker takes back the jobs of one that has crashed. Without any, they stay in the state `running`. */
async function abandoned(inspection: Inspection, { name, running }: QueueStatus): Promise<number> {
  if (running === 0 || (await hasWorker(inspection, name))) return 0;
  const lateMs = (await inspection.now()) - REPORTED_MS;
  const jobs = await firstJobs(inspection, name, 'running', RUNNING_SAMPLE);
  return jobs.some(({ startedAtMs = lateMs }) => startedAtMs < lateMs) ? running : 0;
}

/** Reports the jobs or runs that are due and do not start, or whose workers have all gone. */
export async function backlog(inspection: Inspection, queue: QueueStatus, noun: string): Promise<Symptom[]> {
  const { name, isPaused, waiting, oldestWaitingMs = 0 } = queue;
  const interrupted = await abandoned(inspection, queue);
  if (isPaused) return symptom('warning', 'paused', waiting + interrupted, [noun, 'waiting while paused']);
  if (oldestWaitingMs <= LATE_MS) return symptom('error', 'late', interrupted, [noun, 'running without a worker']);
  return (await hasWorker(inspection, name))
    ? symptom('warning', 'late', waiting, [noun, `waiting, the oldest ${LATE}`])
    : symptom('error', 'late', waiting + interrupted, [noun, `without a worker, the oldest ${LATE}`]);
}

/**
 * Reports on the messages that SQL, a transaction or a trigger has sent, and that a worker has to pass on.
 *
 * @param prefixes What precedes the name of the queue or workflow in the name of each part's queue.
 */
export async function intakeFindings(
  inspection: Inspection,
  queues: readonly QueueStatus[],
  prefixes: Readonly<Record<'intake' | 'actions', string>>,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const [part, prefix] of Object.entries(prefixes))
    for (const queue of queues.filter(({ name }) => name.startsWith(prefix))) {
      const { waiting, oldestWaitingMs = 0 } = queue;
      const noun = part === 'actions' ? 'action' : 'message';
      const symptoms = [
        ...(await givenUp(inspection, queue, 'dead-letters', `rejected ${noun}`)),
        ...symptom('warning', 'late', oldestWaitingMs > LATE_MS ? waiting : 0, [
          noun,
          `not taken in, the oldest ${LATE}`,
        ]),
      ];
      if (symptoms.length > 0) findings.push({ name: queue.name.slice(prefix.length), part, state: '', symptoms });
    }
  return findings;
}
