import { expect, test } from 'vitest';
import { type QuorateClient, quorate } from './index.ts';

test.each([
  ['session-expired', 'unavailable'],
  ['no-space', 'unavailable'],
  ['stopped', 'refused'],
  ['not-trusted: its certificate has expired on 2026-01-01', 'unavailable'],
  ['not-trusted: its certificate is not valid before 2030-01-01', 'unavailable'],
  ['not-trusted: its certificate was issued by another', 'refused'],
])('%s of the client is %s', async (message, expected) => {
  const fail = () => Promise.reject(Object.assign(new Error(message), { code: message.split(':')[0] }));
  const client = { txn: fail, lease: fail, cluster: { keepLeaseAlive: fail } } as unknown as QuorateClient;
  await expect(quorate(client).backend.records.put('x', new Uint8Array(1), 0n)).rejects.toMatchObject({
    code: expected,
  });
});
