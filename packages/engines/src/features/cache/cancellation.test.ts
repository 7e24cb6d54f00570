import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import type { Cache } from './cache.ts';

/** Makes ten calls in sequence, and aborts each after 300 ms. */
async function impatiently(env: EngineEnv, cache: Cache<number>): Promise<number[]> {
  const answers: number[] = [];
  for (let i = 0; i < 10; i++) {
    const patience = new AbortController();
    void sleep(env, 300).then(() => patience.abort());
    answers.push(await cache.get('k', patience).catch(() => 0));
  }
  return answers;
}

test('aborted callers leave one fetch running, which serves a caller that still waits at close', () =>
  simulated(async (shared, env, backend) => {
    let loads = 0;
    const slow = () => sleep(env, 8000).then(() => 1);
    const first = new Coordinator(backend, env).cache('c', slow, { freshMs: 60_000 }).get('k');
    await sleep(env, 10);
    const cache = shared.cache('c', () => ++loads, { freshMs: 60_000 });
    await impatiently(env, cache);
    const patient = cache.get('k');
    await shared.close();
    await first;
    expect([await patient, loads]).toEqual([1, 1]);
  }));

test('after close, the next caller also gets the load that an aborted caller started', () =>
  simulated(async (shared, env) => {
    let loads = 0;
    const cache = shared.cache('c', () => sleep(env, 500).then(() => ++loads), { freshMs: 60_000 });
    await shared.close();
    expect(await impatiently(env, cache)).toEqual([0, ...Array(9).fill(1)]);
  }));

test('a load that aborts itself fails once, for all waiting callers', () =>
  simulated(async (shared) => {
    const { reason } = AbortSignal.abort();
    const load = vi.fn(() => Promise.reject(reason));
    const cache = shared.cache('c', load, { freshMs: 60_000 });
    const ends = await Promise.allSettled([1, 2, 3].map(() => cache.get('k')));
    expect(ends).toEqual(Array(3).fill({ status: 'rejected', reason }));
    expect(load).toHaveBeenCalledOnce();
  }));

test('a background refresh does not start after close', () =>
  simulated(async (shared, env, backend) => {
    const options = { freshMs: 1000, staleMs: 60_000 };
    const load = vi.fn(() => 1);
    const cache = shared.cache('c', load, options);
    await cache.get('k');
    await sleep(env, 1500);
    await new Coordinator(backend, env).cache('c', () => sleep(env, 5000), options).get('k');
    await cache.get('k');
    await sleep(env, 500);
    await shared.close();
    await sleep(env, 5000);
    expect(load).toHaveBeenCalledTimes(1);
  }));

test('an instance that has waited in vain for another loads the value itself', () =>
  simulated(async (shared, _env, backend) => {
    vi.spyOn(backend.leases, 'acquire').mockResolvedValue({ kind: 'busy', retryAfterMs: 100 });
    const onError = vi.fn();
    expect(await shared.cache('users', async () => 'ada', { freshMs: 500, onError }).get('7')).toBe('ada');
    expect(onError).toHaveBeenCalledOnce();
  }));

test('a caller just after close does not get the error of the fetch that close has aborted', () =>
  simulated(async (shared, env) => {
    const load = (_key: string, { signal }: { signal: AbortSignal }) =>
      sleep(env, 500).then(() => (signal.aborted ? Promise.reject(signal.reason) : 'ada'));
    const cache = shared.cache('c', load, { freshMs: 60_000 });
    const early = cache.get('k').catch(({ code }) => code);
    await sleep(env, 100);
    await shared.close();
    expect([await cache.get('k'), await early]).toEqual(['ada', 'closed']);
  }));

test('a caller that aborts immediately does not cancel the refresh for others', () =>
  simulated(async (shared, env) => {
    let loads = 0;
    const cache = shared.cache('c', () => ++loads, { freshMs: 1000, staleMs: 60_000 });
    await cache.get('k');
    await sleep(env, 1500);
    const patience = new AbortController();
    const both = Promise.allSettled([cache.get('k', patience), cache.get('k')]);
    patience.abort();
    await both;
    await sleep(env, 100);
    expect(await cache.get('k')).toBe(2);
  }));
