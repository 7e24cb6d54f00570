import { expect, test } from 'vitest';
import { memory } from '../../../backends/memory/index.ts';
import { claimOf } from '../../../conformance/coordination/request-claim.ts';
import type { Coordinator } from '../../../coordinator.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { admit } from './admission.ts';
import { storeResponse } from './completion.ts';
import type { IdempotencyOptions } from './options.ts';

const RECORD = 'request ["","key"]';
const FINGERPRINT = fingerprintOf(['POST', '/checkout', '']);

/** Sends one request. Returns 'handled' if the handler ran, the body of a replay, or the status of a refusal. */
async function post(
  shared: Coordinator,
  authorization?: string,
  cookie?: string,
  options: IdempotencyOptions = { sender: () => '' },
) {
  const credentials = [authorization, cookie] as const;
  const request = { method: 'POST', url: '/checkout', key: 'key', body: '', exchange: {}, request: authorization };
  const admission = (await admit(shared, { ...request, credentials }, options))!;
  if ('response' in admission)
    return admission.response.status === 201 ? String(admission.response.body) : admission.response.status;
  await storeResponse(admission.claim, { status: 201, headers: [], body: Buffer.from('invoice') });
  return 'handled';
}

test('a response that an earlier version stored without sender is replayed only for its credentials', async () => {
  await using shared = memory();
  const claim = await claimOf(shared, RECORD, FINGERPRINT);
  if (typeof claim === 'string') return expect.fail('the key is new');
  const caller = fingerprintOf([RECORD, 'ann', 'sid=1']);
  await claim.keep(JSON.stringify({ status: 201, headers: [], body: btoa('invoice'), caller }));
  expect(await post(shared, 'bob', 'sid=1')).toBe(422);
  expect(await post(shared)).toBe(422);
  expect(await post(shared, 'ann', 'sid=1')).toBe('invoice');
});

test.each([
  ['the user', (token: string) => token.slice(0, 3), 'handled'],
  ['an empty string', () => '', 'invoice'],
])('credentials are not compared when sender returns %s', async (_, sender, forAnotherUser) => {
  await using shared = memory();
  expect(await post(shared, 'ann-1', undefined, { sender })).toBe('handled');
  expect(await post(shared, 'ann-2', undefined, { sender })).toBe('invoice');
  expect(await post(shared, 'bob-1', undefined, { sender })).toBe(forAnotherUser);
});

test('a response stored by an earlier version, without a digest of credentials, is still replayed', async () => {
  await using shared = memory();
  const claim = await claimOf(shared, RECORD, FINGERPRINT);
  if (typeof claim === 'string') return expect.fail('the key is new');
  await claim.keep(JSON.stringify({ status: 201, headers: [], body: btoa('old invoice') }));
  expect(await post(shared, 'ann')).toBe('old invoice');
});

test('credentials are not stored', async () => {
  await using shared = memory();
  await post(shared, 'Bearer secret', 'sid=secret');
  const stored = await claimOf(shared, RECORD, FINGERPRINT);
  expect(stored).toContain('"status":201');
  expect(stored).not.toContain('secret');
});
