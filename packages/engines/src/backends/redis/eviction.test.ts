import { expect, test, vi } from 'vitest';
import { Warnings } from '../../runtime/warnings.ts';
import { evictionRefusal } from './eviction.ts';

test.each([
  ['used_memory:1', 1],
  ['maxmemory:1000', 1],
  ['maxmemory_policy:allkeys-lru', 1],
  ['maxmemory:0', 0],
  ['maxmemory_policy:noeviction', 0],
])('a server that reports only %s is used with %i warnings', async (said, warnings) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await evictionRefusal(async () => `# Memory\r\n${said}\r\n`, ['key'], undefined, new Warnings());
  expect(warn).toHaveBeenCalledTimes(warnings);
});
