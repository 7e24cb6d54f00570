import { withTimeout } from '../../runtime/async/time.ts';
import type { Check } from './check.ts';

export const clusterCheck: Check = {
  feature: 'cluster',
  isSupported: (backend) => backend.alarms !== undefined,
  async run({ context: { env, backend }, timeoutMs }) {
    const alarms = await withTimeout(env, timeoutMs, 'reading the health of the cluster', () => backend.alarms!());
    return Array.from(
      Map.groupBy(alarms, ({ store }) => store),
      ([name, own]) => ({
        name,
        state: '',
        symptoms: own.map(({ message }) => ({ kind: 'unavailable', severity: 'error', count: 1, message })),
      }),
    );
  },
};
