import { INTAKE_PREFIX } from '../../ports/queue-intake.ts';
import { isInternalQueue } from '../inspection/internal-names.ts';
import { listQueues, type QueueStatus } from '../inspection/queues.ts';
import {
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

export const queuesCheck: Check = {
  feature: 'queue',
  isSupported: ({ queues }) => queues !== undefined,
  async run(inspection) {
    const findings: Finding[] = [];
    for (const queue of await countQueues(inspection, (name) => !isInternalQueue(name))) {
      const { name, isPaused, waiting, running, completed, dead } = queue;
      findings.push({
        name,
        state: `${isPaused ? 'Paused: ' : ''}${tally({ waiting, running, completed })}`,
        symptoms: [
          ...symptom('error', 'dead-letters', dead, ['dead letter']),
          ...(await backlog(inspection, queue, 'job')),
        ],
      });
    }
    for (const intake of await countQueues(inspection, (name) => name.startsWith(INTAKE_PREFIX))) {
      const symptoms = intakeSymptoms(intake);
      if (symptoms.length > 0)
        findings.push({ name: intake.name.slice(INTAKE_PREFIX.length), part: 'intake', state: '', symptoms });
    }
    return findings;
  },
};

export const countQueues = (
  { context, timeoutMs }: Inspection,
  isWanted: (name: string) => boolean,
): Promise<QueueStatus[]> => listQueues(context, { limit: COUNT_MAX + 1, timeoutMs }, isWanted);

/** Reports the jobs or runs that are due and do not start. */
export async function backlog(inspection: Inspection, queue: QueueStatus, noun: string): Promise<Symptom[]> {
  const { name, isPaused, waiting, oldestWaitingMs = 0 } = queue;
  if (isPaused) return symptom('warning', 'paused', waiting, [noun, 'waiting while paused']);
  if (oldestWaitingMs <= LATE_MS) return [];
  const hasWorker = (await inspection.processes()).some(({ workers }) => workers.some((each) => each.queue === name));
  return hasWorker
    ? symptom('warning', 'late', waiting, [noun, `waiting, the oldest ${LATE}`])
    : symptom('error', 'late', waiting, [noun, `without a worker, the oldest ${LATE}`]);
}

/** Reports on the messages that SQL or a transaction has sent, and that a worker has to pass on. */
export const intakeSymptoms = ({ dead, waiting, oldestWaitingMs = 0 }: QueueStatus): Symptom[] => [
  ...symptom('error', 'dead-letters', dead, ['rejected message']),
  ...symptom('warning', 'late', oldestWaitingMs > LATE_MS ? waiting : 0, [
    'message',
    `not taken in, the oldest ${LATE}`,
  ]),
];
