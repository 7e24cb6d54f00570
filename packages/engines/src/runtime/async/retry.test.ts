import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { EngineError } from '../errors/engine-error.ts';
import { backoff, retry } from './retry.ts';

const unavailable = () => Promise.reject(new EngineError('unavailable', 'down'));

test('transient errors are retried with the given delays', () =>
  simulated(async (_shared, env) => {
    const since = env.clock.monotonic();
    const delayMs = backoff(env, { baseMs: 100, jitter: { kind: 'none' } });
    expect(await retry(env, async (attempt) => (attempt < 4 ? unavailable() : attempt), { delayMs })).toBe(4);
    expect(env.clock.monotonic() - since).toBe(100 + 200 + 400);
  }));

test('other errors are not retried', () =>
  simulated(async (_shared, env) => {
    const attempt = vi.fn(() => Promise.reject(new EngineError('refused', 'no')));
    await expect(retry(env, attempt, { delayMs: 1 })).rejects.toMatchObject({ code: 'refused' });
    expect(attempt).toHaveBeenCalledOnce();
  }));

test('a signal ends the delay', () =>
  simulated(async (_shared, env) => {
    await expect(retry(env, unavailable, { delayMs: 1e9, signals: [AbortSignal.abort('stop')] })).rejects.toBe('stop');
  }));
