import { listSagaIds, readSagas, type SagaId } from '../inspection/sagas.ts';
import { type Check, type Finding, symptom, tally } from './check.ts';

export const sagasCheck: Check = {
  feature: 'saga',
  isSupported: () => true,
  async run({ context, timeoutMs }) {
    const byName = new Map<string, SagaId[]>();
    for (const saga of await listSagaIds(context, undefined, timeoutMs)) {
      byName.getOrInsertComputed(saga.name, () => []).push(saga);
    }
    const findings: Finding[] = [];
    for (const [name, ids] of byName) {
      const open = ids.filter(({ isOpen }) => isOpen);
      const examined = await readSagas(context, open, timeoutMs);
      const stuck = ids.length - open.length + examined.filter(({ state }) => state === 'stuck').length;
      const stalled = examined.filter(({ isStalled }) => isStalled);
      const [example] = await readSagas(context, ids.filter(({ isOpen }) => !isOpen).slice(0, 1), timeoutMs);
      const { why } = example ?? examined.find(({ state }) => state === 'stuck') ?? {};
      findings.push({
        name,
        state: tally({ running: ids.length - stuck }),
        symptoms: [
          ...symptom('error', 'stuck', stuck, ['stuck saga'], why),
          ...symptom('warning', 'stalled', stalled.length, ['stalled saga'], stalled[0]?.why),
        ],
      });
    }
    return findings;
  },
};
