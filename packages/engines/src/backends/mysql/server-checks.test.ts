import { expect, test, vi } from 'vitest';
import { Warnings } from '../../runtime/warnings.ts';
import { warnIfMultiPrimary } from './server-checks.ts';

test.each([
  ['wsrep_on', 'ON', 1],
  ['wsrep_on', 'OFF', 0],
  ['group_replication_single_primary_mode', 'OFF', 1],
  ['group_replication_single_primary_mode', 'ON', 0],
])('a server with %s %s causes %i warnings', async (name, value, count) => {
  const warn = vi.fn();
  await warnIfMultiPrimary(
    async () => ({ rows: [{ name, value }], count: 1, id: 0n }),
    new Warnings({ onWarning: warn }),
  );
  expect(warn).toHaveBeenCalledTimes(count);
});
