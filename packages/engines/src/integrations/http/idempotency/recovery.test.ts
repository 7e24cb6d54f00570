import { describe, expect, test, vi } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { PortLink } from '../../../conformance/index.ts';
import { Coordinator } from '../../../coordinator.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { admit } from './admission.ts';
import { storeResponse } from './completion.ts';
import { requestTransaction } from './exchange.ts';
import { clearIdempotencyKey } from './keys.ts';
import { idempotency } from './middleware.ts';
import type { IdempotencyOptions } from './options.ts';

const DAY_MS = 86_400_000;

const start = async (shared: Coordinator, options: Partial<IdempotencyOptions> = {}) =>
  (await admit(
    shared,
    { method: 'POST', url: '/pay', key: 'k', body: '', exchange: {}, request: {} },
    { sender: () => '', ...options },
  ))!;

/** Returns 'handled' if the handler ran, and otherwise the status of the middleware's response. */
async function post(shared: Coordinator, options?: Partial<IdempotencyOptions>): Promise<number | 'handled'> {
  const admission = await start(shared, options);
  if ('response' in admission) return admission.response.status;
  await storeResponse(admission.claim, { status: 201, headers: [], body: new Uint8Array(0) });
  return 'handled';
}

describe('after a crash during a request', () => {
  const afterCrash = (options: Partial<IdempotencyOptions>, check: (shared: Coordinator) => Promise<void>) =>
    simulated(async (shared, env, backend) => {
      const link = new PortLink();
      await start(new Coordinator(link.before<never>(backend), env, undefined, { onWarning() {} }), options);
      link.set('cut');
      expect(await post(shared, options)).toBe(409);
      await sleep(env, 11_000);
      await check(shared);
    });

  test('retries get 500 until an operator clears the key of that sender', () => {
    const options = { sender: () => 'ann' };
    return afterCrash(options, async (shared) => {
      expect(await clearIdempotencyKey(shared, 'k', { sender: 'bob' })).toBe(false);
      expect(await post(shared, options)).toBe(500);
      expect(await clearIdempotencyKey(shared, '"k"', { sender: 'ann' })).toBe(true);
      expect([await post(shared, options), await post(shared, options)]).toEqual(['handled', 201]);
    });
  });

  test.each([true, false])('rerunAfterCrash runs the handler again; set before the crash: %s', (rerunAfterCrash) =>
    afterCrash({ rerunAfterCrash }, async (shared) => {
      expect([await post(shared, { rerunAfterCrash: true }), await post(shared)]).toEqual(['handled', 201]);
    }),
  );
});

test('the key of a request that is running on another instance cannot be cleared', () =>
  simulated(async (shared, env, backend) => {
    await start(new Coordinator(backend, env));
    await expect(clearIdempotencyKey(shared, 'k')).rejects.toMatchObject({ code: 'in-progress' });
  }));

test('the transaction option is refused on a backend without transactions', () =>
  simulated(async (shared) => {
    expect(() => idempotency(shared, { sender: () => '', transaction: true })).toThrow('does not support transactions');
    expect(() => requestTransaction(shared, {})).toThrow('this request has no transaction');
  }));

describe('stored responses', () => {
  test.each([
    [undefined, 6, 201],
    [undefined, 8, 'handled'],
    [Number.POSITIVE_INFINITY, 8, 201],
  ])('with keepMs %s, a retry after %i days gets %s', (keepMs, days, expected) =>
    simulated(async (shared, env) => {
      await post(shared, { keepMs });
      await sleep(env, days * DAY_MS);
      await shared.once('a write that triggers the cleanup', () => 1, { keepMs: 1 });
      expect(await post(shared, { keepMs })).toBe(expected);
    }, 10 * DAY_MS),
  );

  test.each([undefined, () => Promise.reject(new EngineError('not-prepared', 'the expiry table is missing'))])(
    'are kept, with one warning, if the backend cannot expire them',
    (expire) =>
      simulated(async (_shared, env, backend) => {
        const put = backend.records.put.bind(backend.records);
        backend.records.put = (key, value, revision, under) => put(key, value, revision, under);
        Object.assign(backend.records, { expire });
        const onWarning = vi.fn();
        const shared = new Coordinator(backend, env, undefined, { onWarning });
        expect([await post(shared), await post(shared)]).toEqual(['handled', 201]);
        expect(onWarning.mock.calls).toMatchObject([[{ message: expect.stringContaining('keepMs') }]]);
      }),
  );
});
