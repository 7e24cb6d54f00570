import { mock } from 'node:test';
import { afterEach, expect, test, vi } from 'vitest';
import { simulated } from '../platform/simulated.fixture.ts';
import { adaptiveLimit } from './adaptive-limit.ts';
import { bulkhead } from './bulkhead.ts';
import { cached } from './cached.ts';
import { circuitBreaker } from './circuit-breaker.ts';
import { fallback } from './fallback.ts';
import { hedge } from './hedge.ts';
import { rateLimit } from './rate-limit.ts';
import { resilient } from './resilient.ts';
import { timeout } from './timeout.ts';

afterEach(() => void vi.useRealTimers());

const never = (): Promise<never> => new Promise(() => {});
const down = async (): Promise<never> => {
  throw new Error('down');
};
const busy = async (): Promise<Response> => new Response('busy', { status: 503 });

test('timeout rejects with timed-out and aborts the call', async () => {
  let reason: unknown;
  const outcome = simulated((env) =>
    timeout(
      ({ signal }) => {
        signal.addEventListener('abort', () => (reason = signal.reason));
        return never();
      },
      2_000,
      { env, name: 'stock' },
    ),
  );
  await expect(outcome).rejects.toMatchObject({ message: 'stock: no answer within 2000 ms', code: 'timed-out' });
  expect(reason).toMatchObject({ code: 'timed-out' });
  expect(await timeout(() => 'here', 2_000)).toBe('here');
  await expect(timeout(() => 1, 0)).rejects.toThrow('timeout: timeoutMs must be a number > 0, not 0');
  await expect(timeout(() => 1, undefined as never)).rejects.toThrow('timeoutMs must be');
});

test('timeouts use the timers that are installed when the call is made', async () => {
  const guarded = resilient({ timeoutMs: 2_000, attemptsMax: 1 });
  await Promise.all([timeout(() => 1, 2_000), guarded(() => 1)]);
  vi.useFakeTimers();
  const outcomes = Promise.allSettled([timeout(never, 2_000), guarded(never)]);
  await vi.advanceTimersByTimeAsync(2_300);
  expect(await outcomes).toMatchObject([{ reason: { code: 'timed-out' } }, { reason: { code: 'timed-out' } }]);
});

test('timeouts expire when a test fakes the timers but not the clock', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const outcomes = Promise.allSettled([timeout(never, 2_000), timeout(never, 60_000)]);
  await vi.advanceTimersByTimeAsync(60_300);
  expect(await outcomes).toMatchObject([{ reason: { code: 'timed-out' } }, { reason: { code: 'timed-out' } }]);
});

test('timeouts work with the mock timers of node:test if performance.now follows them', async () => {
  mock.timers.enable();
  mock.method(performance, 'now', () => Date.now());
  try {
    let loads = 0;
    const count = cached(() => ++loads, { freshMs: 500, staleMs: 0 });
    await count();
    const outcome = expect(timeout(never, 1_000)).rejects.toMatchObject({ code: 'timed-out' });
    for (let ms = 0; ms < 1_000; ms += 250) mock.timers.tick(250);
    await outcome;
    expect(await count()).toBe(2);
  } finally {
    mock.reset();
  }
});

test('hedge starts a second attempt when the first is slow, and returns the first result', async () => {
  const attempts: AbortSignal[] = [];
  const answer = await simulated((env) =>
    hedge(
      ({ attempt, signal }) => {
        attempts.push(signal);
        return attempt === 1 ? never() : `by attempt ${attempt}`;
      },
      { env, afterMs: 50 },
    ),
  );
  expect(answer).toBe('by attempt 2');
  expect(attempts.map(({ aborted }) => aborted)).toEqual([true, false]);
  expect(await hedge(() => 1, { attemptsMax: 1 })).toBe(1);
});

test('fallback handles errors and failed responses, but not an abort', async () => {
  expect(await fallback(down, (failure) => (failure as Error).message)).toBe('down');
  expect(await fallback(busy, (failure) => (failure as Response).status)).toBe(503);
  expect(await fallback(() => 'good', down)).toBe('good');
  const gaveUp = new DOMException('enough', 'AbortError');
  await expect(
    fallback(
      () => Promise.reject(gaveUp),
      () => 'old',
    ),
  ).rejects.toBe(gaveUp);
  await expect(fallback(down, 'old' as never)).rejects.toThrow('fallback: handler must be a function');
});

test('a circuit breaker opens after errors and failed responses, and then rejects calls', async () => {
  const breaker = circuitBreaker({ failuresInARow: 2, name: 'stock' });
  expect((await breaker(busy)).status).toBe(503);
  await expect(breaker(down)).rejects.toThrow('down');
  expect(breaker.state).toBe('open');
  let asked = false;
  const refused = breaker(() => (asked = true));
  await expect(refused).rejects.toMatchObject({
    code: 'circuit-open',
    message: 'stock: call rejected because the circuit is open',
  });
  expect(asked).toBe(false);
  expect(() => circuitBreaker({ failureRat: 0.5 } as object)).toThrow('did you mean "failureRate"?');
});

test('a bulkhead runs ten calls concurrently and queues the rest', async () => {
  const ten = bulkhead({ waitersMax: 1 });
  const ends: (() => void)[] = [];
  const calls = Array.from({ length: 11 }, () => ten(() => new Promise<void>((resolve) => void ends.push(resolve))));
  expect([ends.length, ten.running, ten.waiting]).toEqual([10, 10, 1]);
  await expect(ten(() => 1)).rejects.toMatchObject({ code: 'bulkhead-full' });
  ends[0]!();
  await calls[0];
  expect([ends.length, ten.running, ten.waiting]).toEqual([11, 10, 0]);
  for (const end of ends) end();
  await Promise.all(calls);
});

test('a rate limiter delays calls, and rejects those that would exceed waitMaxMs', async () => {
  const times = await simulated(async (env) => {
    const gently = rateLimit({ env, perSecond: 2, burst: 1, waitMaxMs: 1_000 });
    const beganAt = env.clock.monotonic();
    const calls = Array.from({ length: 4 }, () => gently(() => Math.round(env.clock.monotonic() - beganAt)));
    return Promise.all(calls.map((call) => call.catch((error) => error.code)));
  });
  expect(times).toEqual([0, 500, 1000, 'rate-limited']);
});

test('an adaptive limit falls when latency rises', async () => {
  const [before, after] = await simulated(async (env, sleep) => {
    const fitting = adaptiveLimit({ env });
    const load = async (calls: number, ms: number): Promise<void> => {
      await Promise.all(Array.from({ length: calls }, () => fitting(() => sleep(ms))));
    };
    for (let i = 0; i < 100; i++) await load(40, 100);
    const grown = fitting.limit;
    for (let i = 0; i < 20; i++) await load(40, 1_000);
    return [grown, fitting.limit];
  });
  expect(before).toBeGreaterThan(20);
  expect(after).toBeLessThan(before!);
  expect(adaptiveLimit({ concurrentMax: 5 }).limit).toBe(5);
});

test('resilient retries within its timeout, opens the circuit and uses the fallback', async () => {
  const seen = await simulated(async (env, sleep) => {
    let asked = 0;
    const api = resilient({
      env,
      name: 'stock',
      attemptsMax: 4,
      timeoutMs: 2_000,
      attemptTimeoutMs: 500,
      concurrentMax: 20,
      breaker: { failuresInARow: 8 },
      fallback: (failure) => (failure as Error).message,
    });
    const flaky = await api(() => {
      asked += 1;
      if (asked < 3) throw new Error('away');
      return 'here';
    });
    const answers = [flaky, await api(never), await api(() => sleep(10).then(down)), await api(down)];
    return { answers, state: api.state };
  });
  expect(seen).toEqual({
    answers: [
      'here',
      expect.stringMatching(/^stock: timeout: no answer within 2000 ms$|^retry: gave up after 4 attempts/),
      expect.stringMatching(/^retry: gave up after 4 attempts: down$|^stock: circuit breaker: open/),
      'stock: circuit breaker: call rejected because the circuit is open',
    ],
    state: 'open',
  });
  expect(await (await resilient({ delayMs: 0 })(busy)).text()).toBe('busy');
  expect(() => resilient({ breaker: { openMS: 5 } as object })).toThrow('resilient: breaker: unknown "openMS"');
});

test('invalid arguments reject instead of throwing synchronously', async () => {
  for (const guard of [bulkhead(), rateLimit(), circuitBreaker(), adaptiveLimit(), resilient()]) {
    await expect(guard(fetch('data:,') as never)).rejects.toThrow('must be a function, not a promise');
    await expect(guard(() => 1, { signa: 1 } as object)).rejects.toThrow('did you mean "signal"?');
  }
});

test('the window of a circuit breaker grows to callsMin', async () => {
  const breaker = circuitBreaker({ callsMin: 150 });
  const fail = (): Promise<unknown> => breaker(() => Promise.reject(new Error('away'))).catch(() => undefined);
  for (let calls = 0; calls < 149; calls++) await fail();
  expect(breaker.state).toBe('closed');
  await fail();
  expect(breaker.state).toBe('open');
  expect(() => circuitBreaker({ callsMin: Number.POSITIVE_INFINITY })).toThrow(
    'circuitBreaker: callsMin must be an integer from 1 to 1,000,000, not Infinity',
  );
});

test('a missing timeoutMs is reported as undefined', async () => {
  const none = undefined as never;
  await expect(timeout(() => 1, none)).rejects.toThrow('timeout: timeoutMs must be a number > 0, not undefined');
});
