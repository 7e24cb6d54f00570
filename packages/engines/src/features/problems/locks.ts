import { LostLocks } from '../lock/lost-locks.ts';
import { type Check, type Finding, RECENT_MS } from './check.ts';

export const locksCheck: Check = {
  feature: 'lock',
  isSupported: () => true,
  async run(inspection) {
    const recentMs = (await inspection.now()) - RECENT_MS;
    const lost = await inspection.context.state(LostLocks).list(inspection.timeoutMs);
    return lost
      .filter(({ lastAt }) => lastAt.getTime() > recentMs)
      .map(
        ({ name }): Finding => ({
          name,
          state: 'Another process may have held it at the same time',
          symptoms: [{ kind: 'lost', severity: 'warning', count: 1, message: 'Lost while in use' }],
        }),
      );
  },
};
