import { expect, test, vi } from 'vitest';
import { Coordinator } from '../../coordinator.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { MemoryBackend } from '../memory/memory-engine.ts';
import type { ConsulClient } from './client.ts';
import { ConsulLeases } from './consul-leases.ts';
import { ConsulRecords } from './consul-store.ts';

test('once starts no work based on a read from a server that does not know its lease', async () => {
  const behind = { read: async () => undefined, transact: async () => ({ failed: 0, why: 'no such key' }) };
  const client = behind as unknown as ConsulClient;
  const records = new ConsulRecords({ client, leases: new ConsulLeases(client, 'q', processEnv()), prefix: 'q' });
  const { name, guarantees, leases, logs } = new MemoryBackend(processEnv());
  const shared = new Coordinator({ name, guarantees, leases, logs, records }, processEnv());
  const work = vi.fn();
  await expect(shared.once('charge', work)).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  expect(work).not.toHaveBeenCalled();
  await shared.close();
});
