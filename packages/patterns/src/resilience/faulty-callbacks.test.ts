import { describe, expect, test } from 'vitest';
import type { Policy } from './call.ts';
import { CircuitBreaker } from './circuit/circuit-breaker.ts';
import { compose } from './compose.ts';
import { Fallback } from './fallback.ts';
import { Bulkhead } from './limits/bulkhead.ts';
import { LimitConcurrency } from './limits/limit-concurrency.ts';
import { ShedLoad } from './limits/shed-load.ts';
import { Hedge } from './retries/hedge.ts';
import { Retry } from './retries/retry.ts';
import { Timeout } from './timeout.ts';
import { FakeTime, outcomeOf } from './world.fixture.ts';

const half = (): number => 0.5;
/** Throws like code that reads `error.response.status` on an error without a response. */
const faulty = (): never => {
  throw new TypeError('the callback is faulty');
};

const time = new FakeTime();
const policies: Record<string, () => Policy> = {
  retry: () => new Retry(time, half, { isRetryable: faulty }),
  breaker: () => new CircuitBreaker(time, { isFailure: faulty, failuresInARow: 1 }),
  fallback: () => new Fallback({ answer: () => 1, handles: faulty }),
  hedge: () => new Hedge(time, { isRetryable: faulty }),
  shedding: () => new ShedLoad(time, half, { isOverload: faulty }),
  limit: () => new LimitConcurrency(time, { isDrop: faulty }),
};

describe.each(Object.entries(policies))('a callback of a %s that throws', (_name, make) => {
  test('fails the call with its exception and leaks no permit, under any outer policy', async () => {
    const bulkhead = new Bulkhead({ concurrentMax: 1 });
    const { signal } = new AbortController();
    const timeout = (): Timeout => new Timeout(time, { timeoutMs: 500 });
    const ill = (): Promise<never> => Promise.reject(new Error('ill'));
    const outcomes = [
      outcomeOf(compose(make()).run(ill)),
      outcomeOf(compose(make()).run(ill, { signal })),
      outcomeOf(compose(timeout(), make()).run(ill)),
      outcomeOf(compose(make(), timeout()).run(ill)),
      outcomeOf(compose(bulkhead, make()).run(ill)),
    ];
    await time.advance(0);
    for (const outcome of outcomes)
      expect(outcome).toMatchObject({ state: 'failed', error: { message: 'the callback is faulty' } });
    expect(bulkhead.running).toBe(0);
  });
});

test('when a callback throws, a breaker counts a failure and a limiter releases the permit', async () => {
  const breaker = new CircuitBreaker(time, { isFailure: faulty, failuresInARow: 1 });
  const limit = new LimitConcurrency(time, { isDrop: faulty });
  outcomeOf(compose(breaker).run(() => Promise.reject(new Error('ill'))));
  outcomeOf(compose(limit).run(() => Promise.reject(new Error('ill'))));
  await time.advance(0);
  expect([breaker.state, limit.running]).toEqual(['open', 0]);
});

test('an event channel that throws affects one call, and the others still time out', async () => {
  const own = new FakeTime();
  let published = 0;
  const events = {
    hasSubscribers: true,
    publish: () => {
      published += 1;
      if (published === 1) throw new Error('the channel is faulty');
    },
  };
  const pipeline = compose(new Timeout(own, { timeoutMs: 100, events }));
  const hang = (): Promise<never> => new Promise(() => {});
  const outcomes = [outcomeOf(pipeline.run(hang)), outcomeOf(pipeline.run(hang)), outcomeOf(pipeline.run(hang))];
  await expect(own.advance(150)).rejects.toThrow('the channel is faulty');
  await own.advance(1);
  expect(outcomes.slice(1)).toMatchObject([{ error: { code: 'timed-out' } }, { error: { code: 'timed-out' } }]);
  expect(own.pending).toBe(0);
});
