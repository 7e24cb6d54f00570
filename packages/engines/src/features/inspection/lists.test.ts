import { describe, expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { sleep } from '../../runtime/async/time.ts';
import { simulated } from '../../runtime/tracing/everything.fixture.ts';

describe('the listings of a coordinator', () => {
  test('show the outboxes with messages, and their dead letters', () =>
    simulated(async (shared, env) => {
      const outbox = shared.outbox('mail');
      await outbox.send(undefined, ...['ann', 'ann', 'bob'].map((key) => ({ key, body: key })));
      expect(await shared.outboxes()).toEqual([{ name: 'mail', waiting: 3, parked: 0 }]);
      const stop = new AbortController();
      const deliver = ({ key }: { key: string }): void => {
        if (key === 'ann') throw Object.assign(new Error('no such address'), { retryable: false });
      };
      const relaying = outbox.relay(deliver, { signal: stop.signal });
      await sleep(env, 5000);
      stop.abort();
      await relaying;
      expect(await shared.outboxes()).toEqual([{ name: 'mail', waiting: 1, parked: 1 }]);
      await outbox.drop('ann');
      expect(await shared.outboxes()).toMatchObject([{ waiting: 1, parked: 0 }]);
    }));

  test('show a stuck saga with its start time and error', () =>
    simulated(async (shared, env) => {
      const since = new Date(env.clock.wall());
      const sagas = shared.sagas('orders', [
        { name: 'pay', run: () => {} },
        { name: 'send', run: () => Promise.reject(new Error('no stamps')), attemptsMax: 1 },
      ]);
      await sagas.run('o/1', {});
      expect(await shared.openSagas()).toEqual([
        {
          name: 'orders',
          id: 'o/1',
          attempts: 1,
          version: 1,
          state: 'stuck',
          step: 'send',
          direction: 'forward',
          why: 'no stamps',
          errorDetails: { name: 'Error', message: 'no stamps', stack: expect.stringContaining('lists.test.ts') },
          since,
        },
      ]);
      expect(await shared.openSagas('other')).toEqual([]);
    }));

  test('show held locks with their acquisition time, without the leases of caches', () =>
    simulated(async (shared, env) => {
      await shared.cache('rates', () => 1, { freshMs: 60_000 }).get('EUR');
      const since = new Date(env.clock.wall());
      const { token } = await shared.lock('door', { ttlMs: 3000 }).acquire();
      expect(await shared.locks()).toEqual([{ name: 'door', token, since, leftMs: 3000 }]);
      await shared.close({ timeoutMs: 1 });
      expect(await shared.locks()).toEqual([]);
    }));
});

test('a listing rejects a name that is not a string', async () => {
  const shared = memory();
  for (const name of [{}, 5, null, 'a\0b'] as unknown as string[]) {
    await expect(shared.openSagas(name)).rejects.toMatchObject({ code: 'invalid-argument' });
    await expect(shared.locks(name)).rejects.toMatchObject({ code: 'invalid-argument' });
  }
});

test('a saga is listed by the end of its journal, however long that is', () =>
  simulated(async (shared) => {
    const steps = Array.from({ length: 510 }, (_, i) => ({ name: `item ${i}`, run() {} }));
    const mail = { name: 'mail', attemptsMax: 1, run: () => Promise.reject(new Error('down')) };
    await shared.sagas('orders', [...steps, mail]).run('1', {});
    expect(await shared.openSagas()).toMatchObject([{ state: 'stuck', step: 'mail' }]);
  }));
