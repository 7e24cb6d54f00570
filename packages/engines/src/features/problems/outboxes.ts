import type { Backend } from '../../ports/backend.ts';
import { listOutboxes } from '../inspection/outboxes.ts';
import { type Check, type Finding, LATE, LATE_MS, symptom, tally } from './check.ts';

export const outboxesCheck: Check = {
  feature: 'outbox',
  isSupported: ({ outboxes }) => outboxes !== undefined,
  async run(inspection) {
    const { env, backend } = inspection.context;
    const outboxes = await listOutboxes(env, backend as Backend<never>, inspection.timeoutMs);
    if (outboxes.length === 0) return [];
    const tasks = (await inspection.processes()).flatMap((process) => process.tasks);
    const nowMs = await inspection.now();
    return outboxes.map(({ name, waiting, parked, since = nowMs }): Finding => {
      const failure = tasks.find((task) => task.kind === 'relay' && task.name === name && task.failure)?.failure;
      // With dead letters, the oldest message is probably one of them.
      const isLate = failure === undefined && parked === 0 && nowMs - since > LATE_MS;
      return {
        name,
        state: tally({ pending: waiting }),
        symptoms: [
          ...symptom('error', 'dead-letters', parked, ['dead letter']),
          ...symptom(
            'error',
            'failing',
            failure ? waiting : 0,
            ['message', 'pending while deliveries fail'],
            failure?.error,
          ),
          ...symptom('error', 'late', isLate ? waiting : 0, ['message', `pending, the oldest ${LATE}`]),
        ],
      };
    });
  },
};
