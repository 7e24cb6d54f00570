import { expect, test, vi } from 'vitest';
import { warnOfSeveralWriters } from './several-writers.ts';

test.each([
  ['wsrep_on', 'ON', 1],
  ['wsrep_on', 'OFF', 0],
  ['group_replication_single_primary_mode', 'OFF', 1],
  ['group_replication_single_primary_mode', 'ON', 0],
])('a server with %s %s is worth %i warnings', async (name, value, count) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await warnOfSeveralWriters(async () => ({ rows: [{ name, value }], count: 1, id: 0n }));
  expect(warn).toHaveBeenCalledTimes(count);
});
