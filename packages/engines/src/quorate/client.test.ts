import { expect, test } from 'vitest';
import { type QuorateClient, quorate } from './index.ts';

test.each([
  ['session-expired', 'unavailable'],
  ['no-space', 'unavailable'],
  ['stopped', 'refused'],
])('%s of the client is %s', async (code, expected) => {
  const fail = () => Promise.reject(Object.assign(new Error(code), { code }));
  const client = { txn: fail, lease: fail, cluster: { keepLeaseAlive: fail } } as unknown as QuorateClient;
  await expect(quorate(client).engine.records.put('x', new Uint8Array(1), 0n)).rejects.toMatchObject({
    code: expected,
  });
});
