import { Instant } from '@quorate/patterns/base';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { MemoryBackend } from '../../backends/memory/index.ts';
import type { EngineEnv } from '../async/time.ts';
import { sleep, withTimeout } from '../async/time.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';
import { RequestLimiters } from './request-limiters.ts';

/** The limiter for an application's calls, with the timeout of each as its patience. */
function callLimiter(env: EngineEnv, kind: 'pool' | 'no pool') {
  const { leases, meters } = new MemoryBackend(env);
  if (kind === 'pool') Object.assign(meters, { pool: { minInFlight: 1 } });
  const limiter = new RequestLimiters(env, { leases, meters }, new AbortController().signal).calls('job');
  return {
    run: <T>(what: string, shedAfterMs: number, call: () => Promise<T>) => limiter.run(call, { what, shedAfterMs }),
  };
}

test('the limit grows with the demand for a distant server', () =>
  simulated(async (_shared, env) => {
    const [calls, since] = [callLimiter(env, 'no pool'), env.clock.monotonic()];
    const call = () => calls.run('x', 2000, () => sleep(env, 300));
    await Promise.all(Array.from({ length: 5000 }, (_, ms) => sleep(env, ms).then(call)));
    expect(env.clock.monotonic() - since).toBeLessThan(5500);
  }));

test('during a silence, only calls that have waited for their timeout are shed', () =>
  simulated(async (_shared, env) => {
    const [calls, back] = [callLimiter(env, 'no pool'), sleep(env, 4500)];
    const call = (name: string) => calls.run(name, 2000, () => withTimeout(env, 2000, name, () => back));
    const ends = Promise.allSettled(Array.from({ length: 200 }, (_, i) => call(`k${i}`)));
    await sleep(env, 3900);
    await call('late');
    expect((await ends).at(-1)).toMatchObject({
      reason: { code: 'timed-out', outcome: 'not-applied', message: expect.stringContaining('k199') },
    });
  }));

test('one round of timeouts, as after a pause of the process, sheds nothing', () =>
  simulated(async (_shared, env) => {
    const [calls, back] = [callLimiter(env, 'pool'), sleep(env, 2001)];
    const call = () => calls.run('x', 2000, () => withTimeout(env, 2000, 'x', () => back));
    const ends = await Promise.allSettled(Array.from({ length: 500 }, call));
    expect(ends.filter(({ status }) => status === 'rejected')).toHaveLength(64);
  }));

test('the limit grows even if every call takes over a second', () =>
  simulated(async (_shared, env) => {
    const [calls, since] = [callLimiter(env, 'no pool'), env.clock.monotonic()];
    await calls.run('x', 2000, async () => {});
    await Promise.all(Array.from({ length: 3000 }, () => calls.run('x', 2000, () => sleep(env, 1200))));
    expect(env.clock.monotonic() - since).toBeLessThan(12_000);
  }));

test('a burst of dead-letter retries that outlasts one timeout succeeds', () =>
  simulated(async (shared, env, { outboxes }) => {
    let line = Promise.resolve(1);
    vi.spyOn(outboxes, 'unpark').mockImplementation(() => {
      line = line.then(() => sleep(env, 10)).then(() => 1);
      return line;
    });
    const outbox = shared.outbox('mail');
    const counts = await Promise.all(Array.from({ length: 1000 }, (_, key) => outbox.redrive(`${key}`)));
    expect(new Set(counts)).toEqual(new Set([1]));
  }));

test('retries are limited until the coordinator closes', () =>
  simulated(async (_shared, env, backend) => {
    const closing = new AbortController();
    const { retries } = new RequestLimiters(env, backend, closing.signal);
    let ended = 0;
    for (let i = 0; i < 600; i++) void retries.run(() => sleep(env, 1000)).then(() => ended++);
    await sleep(env, 1500);
    expect(ended).toBe(32);
    closing.abort();
    await sleep(env, 2000);
    expect(ended).toBe(600);
  }));

test('a waiter that is aborted or reaches its deadline is never sent, and frees no slot', () =>
  simulated(async (_shared, env) => {
    const limiter = new ConcurrencyLimiter(env, { limit: 1 });
    const [request, controller] = [vi.fn(async () => {}), new AbortController()];
    const first = limiter.run(() => sleep(env, 1000));
    const aborted = limiter.run(request, { signals: [controller.signal] });
    const late = limiter.run(request, { deadline: Instant.add(env.clock.monotonic(), 500) });
    controller.abort('cancelled');
    await expect(aborted).rejects.toBe('cancelled');
    await expect(late).rejects.toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
    expect([limiter.isFull, request.mock.calls]).toEqual([true, []]);
    await first;
    expect(limiter.isFull).toBe(false);
  }));
