/** `onFailure: 'allow'` applies to an outage of the backend, and never to overload in this process. */
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const FAIL_OPEN = { max: 1, windowMs: 3_600_000, onFailure: 'allow' } as const;

test('calls pass promptly after three timeouts, and are counted again after the recovery', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeBucketed.bind(meters);
    const limit = shared.limit('api', FAIL_OPEN);
    meters.consumeBucketed = () => new Promise(() => {});
    const waits: number[] = [];
    for (let key = 0; key < 5; key++) {
      const startedAt = env.clock.monotonic();
      expect(await limit.tryAcquire({ key })).toMatchObject({ taken: true, remaining: undefined });
      waits.push(Math.round(env.clock.monotonic() - startedAt));
    }
    expect(waits).toEqual([5000, 5000, 5000, 1, 1]);
    meters.consumeBucketed = consume;
    await sleep(env, 1000);
    for (const taken of [true, false]) expect(await limit.tryAcquire({ key: 0 })).toMatchObject({ taken });
  }));

test.each([100, 5000])('a burst over many keys lets no exhausted key pass, with a timeout of %i ms', (timeoutMs) =>
  simulated(async (shared, env, { meters }) => {
    const limit = shared.limit('api', { ...FAIL_OPEN, timeoutMs });
    const keys = Array.from({ length: 100 }, (_, key) => ({ key }));
    for (const key of keys) await limit.acquire(key);
    const consume = meters.consumeBucketed.bind(meters);
    let queued = 0;
    meters.consumeBucketed = (...all) => sleep(env, 200 * ++queued).then(() => consume(...all));
    const results = await Promise.all(keys.map((key) => limit.tryAcquire(key)));
    expect(results.filter(({ taken }) => taken)).toEqual([]);
  }),
);

test('a full pool denies tryAcquire, and makes acquire wait', () =>
  simulated(async (shared, env, { meters }) => {
    const limit = shared.limit('api', FAIL_OPEN);
    const consume = meters.consumeWithin.bind(meters);
    meters.consumeWithin = () => Promise.reject(new EngineError('unavailable', 'full', { reason: 'overloaded' }));
    expect(await limit.tryAcquire()).toMatchObject({ taken: false, retryAfterMs: 1000 });
    await expect(limit.acquire({ waitMaxMs: 2500 })).rejects.toMatchObject({ code: 'rate-limited' });
    const waiting = limit.acquire();
    await sleep(env, 10_000);
    meters.consumeWithin = consume;
    await waiting;
    expect(await limit.remaining()).toBe(0);
  }));

test('a pause of this process does not let a call pass', async () => {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const result = node.call(async (env) => {
    const backend = new MemoryBackend(env);
    const limit = new Coordinator(backend, env).limit('api', FAIL_OPEN);
    await limit.acquire();
    const consume = backend.meters.consumeWithin.bind(backend.meters);
    // The second delay starts after the pause, so the response arrives long after the timeout.
    backend.meters.consumeWithin = (...all) =>
      sleep(env, 200)
        .then(() => sleep(env, 200))
        .then(() => consume(...all));
    return limit.tryAcquire();
  });
  world.at(100, 'pause', () => node.pause(20_000));
  expect(await world.settle(result, 60_000)).toMatchObject({ taken: false, remaining: 0 });
});
