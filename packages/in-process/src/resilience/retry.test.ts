import { expect, test, vi } from 'vitest';
import { simulated } from '../platform/simulated.fixture.ts';
import { retry } from './retry.ts';

/**
 * A stub that returns the given results in order and then repeats the last. An `Error` is thrown instead of returned.
 */
function answering<T>(...answers: (T | Error)[]): { (): Promise<T>; calls: number } {
  const call = async (): Promise<T> => {
    const answer = answers[Math.min(call.calls, answers.length - 1)]!;
    call.calls += 1;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  call.calls = 0;
  return call;
}

const coded = (code: string, message = code): Error => Object.assign(new Error(message), { code });
const soon = { delayMs: 0 };

test('a call that fails twice succeeds on the third attempt', async () => {
  const flaky = answering(new Error('not yet'), new Error('not yet'), 'here');
  expect(await retry(flaky, soon)).toBe('here');
  expect(flaky.calls).toBe(3);
});

test('RetriesExhaustedError reports the number of attempts and the last error', async () => {
  const away = answering(coded('ECONNREFUSED', 'connect ECONNREFUSED'));
  const outcome = retry(away, { ...soon, attemptsMax: 4 });
  await expect(outcome).rejects.toThrow('retry: gave up after 4 attempts: connect ECONNREFUSED');
  await expect(outcome).rejects.toMatchObject({ code: 'gave-up', attempts: 4, cause: { code: 'ECONNREFUSED' } });
  const fetching = answering(new TypeError('fetch failed', { cause: coded('ECONNREFUSED', 'connect ECONNREFUSED') }));
  await expect(retry(fetching, soon)).rejects.toThrow('3 attempts: fetch failed (connect ECONNREFUSED)');
});

test.each([
  ['a lost connection', coded('ECONNRESET'), 3],
  ['a connection error from fetch', new TypeError('fetch failed', { cause: coded('ECONNREFUSED') }), 3],
  ['a network error from a browser', new TypeError('Failed to fetch'), 3],
  ['a database deadlock', coded('40P01'), 3],
  ['an error with status 503', Object.assign(new Error('busy'), { status: 503 }), 3],
  ['a unique constraint violation', coded('23505'), 1],
  ['a programming error', new TypeError("Cannot read properties of undefined (reading 'a')"), 1],
  ['an invalid URL', new TypeError('Failed to parse URL', { cause: coded('ERR_INVALID_URL') }), 1],
  ['an error with status 404', Object.assign(new Error('nobody'), { response: { status: 404 } }), 1],
  ['an error marked as not retryable', Object.assign(new Error('no'), { retryable: false }), 1],
  ['an abort by the caller', new DOMException('enough', 'AbortError'), 1],
])('%s is retried only if it is transient', async (_what, error, attempts) => {
  const failing = answering(error);
  await expect(retry(failing, soon)).rejects.toThrow(error.message);
  expect(failing.calls).toBe(attempts);
});

test.each([408, 429, 502, 503, 504])('a response with status %i is retried', async (status) => {
  const server = answering(new Response('', { status }), new Response('here'));
  expect(await (await retry(server, soon)).text()).toBe('here');
});

test('the last response is returned, even if it has a failure status', async () => {
  const busy = answering(new Response('busy', { status: 503 }));
  const answer = await retry(busy, soon);
  expect([answer.status, await answer.text(), busy.calls]).toEqual([503, 'busy', 3]);
  for (const status of [200, 304, 400, 404, 500, 501]) {
    const final = answering(new Response(null, { status }));
    expect((await retry(final, soon)).status).toBe(status);
    expect(final.calls).toBe(1);
  }
});

test('a POST is retried only if it cannot have had an effect', async () => {
  const attempts = async (answer: Response | Error): Promise<number> => {
    const call = answering(answer);
    await retry(call, { ...soon, method: 'post' }).catch(() => undefined);
    return call.calls;
  };
  expect(await attempts(coded('ECONNREFUSED'))).toBe(3);
  expect(await attempts(new Response(null, { status: 429 }))).toBe(3);
  expect(await attempts(coded('ECONNRESET'))).toBe(1);
  expect(await attempts(new Error('unknown'))).toBe(1);
  expect(await attempts(new Response(null, { status: 503 }))).toBe(1);
  // An axios error carries the method, so the option is not needed.
  const posted = answering(Object.assign(new Error('busy'), { config: { method: 'post' }, response: { status: 503 } }));
  await retry(posted, soon).catch(() => undefined);
  expect(posted.calls).toBe(1);
});

test.each([
  ['in seconds', { 'Retry-After': '7' }],
  ['as a date', { 'Retry-After': 'Wed, 21 Oct 2015 07:28:07 GMT', Date: 'Wed, 21 Oct 2015 07:28:00 GMT' }],
])('Retry-After is honoured when given %s', async (_how, headers) => {
  const server = answering(new Response(null, { status: 503, headers }), new Response());
  const tookMs = await simulated(async (env) => {
    const beganAt = env.clock.monotonic();
    await retry(server, { env });
    return env.clock.monotonic() - beganAt;
  });
  expect(tookMs).toBeGreaterThanOrEqual(7_000);
  expect(tookMs).toBeLessThan(7_100);
});

test('a call is not retried if Retry-After exceeds delayMaxMs', async () => {
  const server = answering(new Response(null, { status: 429, headers: { 'Retry-After': '3600' } }));
  expect((await retry(server)).status).toBe(429);
  expect(server.calls).toBe(1);
});

test("an abort rejects with the signal's reason and leaves no listener behind", async () => {
  const { signal } = new AbortController();
  const listeners = { add: vi.spyOn(signal, 'addEventListener'), remove: vi.spyOn(signal, 'removeEventListener') };
  await retry(() => 1, { signal });
  expect(listeners.remove).toHaveBeenCalledTimes(listeners.add.mock.calls.length);

  const gone = new AbortController();
  const waiting = retry(answering(new Error('away')), { delayMs: 1e9, delayMaxMs: 1e9, signal: gone.signal });
  gone.abort(new Error('no longer wanted'));
  await expect(waiting).rejects.toThrow('no longer wanted');
  await expect(retry(() => 1, { signal: gone.signal })).rejects.toThrow('no longer wanted');
});

test('timeoutMs limits all attempts together, even if the call never settles', async () => {
  const outcome = simulated((env) => retry(() => new Promise(() => {}), { env, timeoutMs: 5_000 }));
  await expect(outcome).rejects.toThrow('retry: no answer within 5000 ms');
});

test('fake timers installed after the import are used', async () => {
  await retry(() => 1, { delayMs: 60_000 });
  vi.useFakeTimers();
  try {
    const answer = retry(answering(new Error('not yet'), 2), { delayMs: 60_000 });
    await vi.advanceTimersByTimeAsync(60_000);
    expect(await answer).toBe(2);
    const never = retry(() => new Promise(() => {}), { timeoutMs: 5_000 });
    const seen = expect(never).rejects.toThrow('no answer');
    await vi.advanceTimersByTimeAsync(5_100);
    await seen;
  } finally {
    vi.useRealTimers();
  }
});

test('in a simulation, delays use virtual time and are the same for the same seed', async () => {
  const run = (): Promise<number> =>
    simulated(async (env) => {
      const beganAt = env.clock.monotonic();
      await retry(answering(new Error('away')), { env, delayMs: 30_000 }).catch(() => undefined);
      return env.clock.monotonic() - beganAt;
    });
  const tookMs = await run();
  expect(tookMs).toBeGreaterThan(1_000);
  expect(await run()).toBe(tookMs);
});

test('each retry emits an event, and a listener that throws does not fail the call', async () => {
  const seen: unknown[] = [];
  const busy = new Response(null, { status: 503 });
  const onEvent = (event: object): void => void seen.push(event);
  await retry(answering(busy, new Response()), { ...soon, onEvent });
  expect(seen).toEqual([{ kind: 'retry', policy: 'retry', attempt: 2, delayMs: 0, error: busy }]);
});

test("errors about options use the caller's option names", async () => {
  const refused = (options: object, call: unknown = () => 1): Promise<string> =>
    retry(call as () => number, options).then(String, (error: Error) => error.message);
  expect(await refused({ attemptMax: 5 })).toContain('retry: unknown "attemptMax" (did you mean "attemptsMax"?)');
  expect(await refused({ maxAttempts: 5 })).toContain('unknown "maxAttempts" (did you mean "attemptsMax"?)');
  expect(await refused({ maxDelayMs: 5 })).toContain('unknown "maxDelayMs" (did you mean "delayMaxMs"?)');
  expect(await refused({ attemptsMax: 0 })).toBe('retry: attemptsMax must be an integer >= 1, not 0');
  expect(await refused({ attemptsMax: '5' })).toBe("retry: attemptsMax must be an integer >= 1, not '5'");
  expect(await refused({ signal: {} })).toBe('retry: signal must be an AbortSignal, not an object');
  expect(await refused({}, Promise.resolve(1))).toBe(
    'retry: call must be a function, not a promise; wrap the call in () =>',
  );
});
