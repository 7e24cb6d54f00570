import { describe, expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../async/time.ts';
import { observe } from '../tracing/observe.ts';

const FIELDS = ['name', 'message', 'code', 'cause', 'status', 'retryable', 'retryAfterMs', 'outcome'];

const THROWING = {
  get(): never {
    throw new TypeError('there is no response');
  },
};
const ODDITIES: readonly (readonly [string, string, PropertyDescriptor])[] = [
  ...FIELDS.map((field) => [field, 'a getter that throws', THROWING] as const),
  ['name', 'a symbol', { value: Symbol('odd') }],
  ['message', 'an object that cannot be converted to a string', { value: Object.create(null) }],
];

const revoked = Proxy.revocable(new Error('away'), {});
revoked.revoke();

/** A description, the value, and the expected reason. The value is wrapped, because a test title would read it. */
const THROWN: readonly (readonly [string, () => unknown, string])[] = [
  ...ODDITIES.map(([field, what, descriptor]) => {
    const error = Object.defineProperty(new Error('away'), field, descriptor);
    return [`whose ${field} is ${what}`, () => error, field === 'message' ? 'Error' : 'away'] as const;
  }),
  ['that is a revoked proxy', () => revoked.proxy, 'an object that cannot be shown'],
];

describe.each(THROWN)('an application error %s', (_what, thrown, why) => {
  const error = thrown();
  const fail = (): never => {
    throw error;
  };

  test('does not end a relay: the message is retried and dead-lettered', () =>
    simulated(async (shared, env) => {
      using _ = observe(() => () => {});
      const [outbox, deliver] = [shared.outbox(), vi.fn(async () => fail())];
      await outbox.send(undefined as never, { key: 'k', body: 1 });
      const relaying = outbox.relay(deliver, { attemptsMax: 2 });
      await sleep(env, 10_000);
      expect([deliver.mock.calls.length, await outbox.deadLetters()]).toMatchObject([2, [{ why }]]);
      await shared.close();
      await relaying;
    }));

  test('reaches the caller of a lock, an election and once', () =>
    simulated(async (shared) => {
      using _ = observe(() => () => {});
      const calls = [shared.lock('a').run(fail), shared.election('b').run(fail), shared.once('c', fail)];
      expect(await Promise.all(calls.map((call) => call.catch((each) => each === error)))).toEqual([true, true, true]);
    }));

  test('makes its saga compensate', () =>
    simulated(async (shared) => {
      const compensate = vi.fn();
      const { kind } = await shared.sagas('orders', [{ name: 'pay', run: fail, compensate }]).run('a', 1);
      expect([kind, compensate.mock.calls.length]).toEqual(['compensated', 1]);
    }));

  test.each([{}, { runMaxMs: 10 }])('fails its job: %o', (options) =>
    simulated(async (shared, env) => {
      const onError = vi.fn();
      const work = (): Promise<never> => sleep(env, 20).then(fail);
      const job = await shared.cron('report', { everyMs: 1e12, attemptsMax: 1, onError, ...options }, work);
      await job.runNow();
      await sleep(env, 1000);
      expect(await job.history()).toMatchObject([
        { outcome: 'failed', error: expect.not.stringContaining('response') },
      ]);
      expect(onError).toHaveBeenCalledOnce();
    }),
  );

  test('reaches the callers of a cache, immediately on other instances too', () =>
    simulated(async (shared, env, engine) => {
      const load = vi.fn(() => sleep(env, 200).then(fail));
      const since = env.clock.monotonic();
      const caches = [shared, new Coordinator(engine, env)].map((each) => each.cache('rates', load, { freshMs: 1000 }));
      const own = await Promise.all(caches.map((cache) => cache.get('EUR').catch((each) => each === error)));
      expect([own, load.mock.calls.length]).toEqual([[true, false], 1]);
      expect(env.clock.monotonic() - since).toBeLessThan(1000);
    }));
});
