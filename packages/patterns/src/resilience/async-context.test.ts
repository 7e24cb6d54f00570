import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { StaleWhileRevalidate } from './cache/stale-while-revalidate.ts';
import type { CallContext, Policy } from './call.ts';
import { CircuitBreaker } from './circuit/circuit-breaker.ts';
import { compose } from './compose.ts';
import { Fallback } from './fallback.ts';
import { Bulkhead } from './limits/bulkhead.ts';
import { AimdLimit } from './limits/concurrency-limit.ts';
import { LimitConcurrency } from './limits/limit-concurrency.ts';
import { RateLimit } from './limits/rate-limit.ts';
import { Hedge } from './retries/hedge.ts';
import { Retry } from './retries/retry.ts';
import { Timeout } from './timeout.ts';
import { FakeTime, settle } from './world.fixture.ts';

const time = new FakeTime();
const half = (): number => 0.5;
const user = new AsyncLocalStorage<string>();
/** For each kind of delayed call: the policies and the operation. */
const hang = (): Promise<never> => new Promise(() => {});
const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => {
    time.timers.at((time.now + ms) as typeof time.now, resolve);
  });
const fail = async (): Promise<never> => {
  await pause(30);
  throw new Error('down');
};
const one = { limit: new AimdLimit({ initial: 1, min: 1, max: 1 }), waitersMax: 9 };
const timeout = (): Timeout => new Timeout(time, { timeoutMs: 20 });
const kinds: Record<string, [policies: () => Policy[], operation: (call: CallContext) => unknown, runs: number]> = {
  'after waiting for a permit': [() => [new Bulkhead({ concurrentMax: 1, waitersMax: 9 })], () => pause(30), 3],
  'after waiting for an adaptive limit': [() => [new LimitConcurrency(time, one)], () => pause(30), 3],
  'after waiting for a token': [
    () => [new RateLimit(time, { ratePerSecond: 50, burst: 1, waitMaxMs: 1_000 })],
    () => pause(30),
    3,
  ],
  'in every attempt': [() => [new Retry(time, half)], fail, 9],
  'in every attempt, after a time-out': [() => [new Retry(time, half), timeout()], hang, 9],
  'in every attempt, when the operation returns a thenable': [
    () => [new Retry(time, half)],
    () => ({
      then: (_: unknown, reject: (error: Error) => void) => void pause(30).then(() => reject(new Error('no'))),
    }),
    9,
  ],
  'in every hedged attempt': [() => [new Hedge(time, { after: { ms: 10 }, attemptsMax: 4 })], hang, 12],
  'when a hedge waits for a pushback': [
    () => [new Hedge(time, { after: { ms: 100 } })],
    async () => {
      await pause(5);
      throw Object.assign(new Error('busy'), { retryAfterMs: 50 });
    },
    6,
  ],
};

test.each(Object.entries(kinds))(
  'an operation runs in the async context of its caller %s',
  async (_kind, [policies, operation, runs]) => {
    const ranAs: (string | undefined)[] = [];
    const pipeline = compose(...policies());
    for (const who of ['ann', 'bob', 'eve'])
      user.run(who, () => {
        pipeline
          .run((call) => {
            ranAs.push(`${who} as ${user.getStore()}`);
            return operation(call);
          })
          .catch(() => {});
      });
    await time.advance(10_000);
    expect(ranAs).toHaveLength(runs);
    expect(new Set(ranAs)).toEqual(new Set(['ann as ann', 'bob as bob', 'eve as eve']));
  },
);

test('policy callbacks run in the async context of the caller after a timeout', async () => {
  const asked: (string | undefined)[] = [];
  const ask = (): true => (asked.push(user.getStore()) > 0) as true;
  const pipeline = compose(
    new Fallback({ answer: ask }),
    new Retry(time, half, { attemptsMax: 1, isRetryable: ask }),
    new CircuitBreaker(time, { isFailure: ask }),
    timeout(),
  );
  const answers = ['ann', 'bob'].map((who) => user.run(who, () => pipeline.run<unknown>(hang)));
  await time.advance(20);
  expect(await Promise.all(answers)).toEqual([true, true]);
  expect(asked).toEqual(['ann', 'ann', 'ann', 'bob', 'bob', 'bob'].sort());
});

test('a cache fetch runs in the async context of the caller, even in the background', async () => {
  const fetchedAs: (string | undefined)[] = [];
  const cache = new StaleWhileRevalidate<number>(time, { freshMs: 10, staleMs: 1_000 });
  const ask = (who: string) => user.run(who, () => cache.get('k', () => fetchedAs.push(user.getStore())));
  await ask('ann');
  await time.advance(20);
  await ask('bob');
  await settle();
  expect(fetchedAs).toEqual(['ann', 'bob']);
});
