import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { compose } from '../compose.ts';
import { FakeTime, outcomeOf } from '../world.fixture.ts';
import { RateLimit } from './rate-limit.ts';
import { NEVER, TokenBucket } from './token-bucket.ts';

/** Times are in units of 100 ms, as in the Go tests. */
const takes = (bucket: TokenBucket, rows: readonly (readonly [number, number, boolean])[]): void => {
  const answers = rows.map(([at, n]) => bucket.take(n, at * 100));
  expect(answers).toEqual(rows.map(([, , taken]) => taken));
};
/** Returns when the tokens are available, or NEVER. */
const reserve = (bucket: TokenBucket, at: number, n: number, maxMs?: number): number =>
  Math.round((at * 100 + bucket.reserve(n, at * 100, maxMs)) * 1e6) / 1e8;
const bucketOf = (ratePerSecond: number, burst: number): TokenBucket => new TokenBucket({ ratePerSecond, burst });

describe('golang.org/x/time/rate, rate_test.go', () => {
  test('TestLimiterBurst1', () => {
    takes(bucketOf(10, 1), [
      [0, 1, true],
      [0, 1, false],
      [0, 1, false],
      [1, 1, true],
      [1, 1, false],
      [1, 1, false],
      [2, 2, false],
      [2, 1, true],
      [2, 1, false],
    ]);
  });
  test('TestLimiterBurst3', () => {
    takes(bucketOf(10, 3), [
      [0, 2, true],
      [0, 2, false],
      [0, 1, true],
      [0, 1, false],
      [1, 4, false],
      [2, 1, true],
      [3, 1, true],
      [4, 1, true],
      [4, 1, true],
      [4, 1, false],
      [4, 1, false],
      [9, 3, true],
      [9, 0, true],
    ]);
  });
  test('TestLimiterJumpBackwards', () => {
    takes(bucketOf(10, 3), [
      [1, 1, true],
      [0, 1, true],
      [0, 1, true],
      [0, 1, false],
      [0, 1, false],
      [1, 1, true],
      [1, 1, false],
      [1, 1, false],
      [2, 1, true],
      [2, 1, false],
      [2, 1, false],
    ]);
  });
  test('TestSimpleReserve, TestMix, TestReserveMax', () => {
    const simple = bucketOf(10, 2);
    expect([reserve(simple, 0, 2), reserve(simple, 0, 2), reserve(simple, 3, 2)]).toEqual([0, 2, 4]);
    const mix = bucketOf(10, 2);
    expect(reserve(mix, 0, 3)).toBe(NEVER);
    expect(reserve(mix, 0, 2)).toBe(0);
    takes(mix, [[1, 2, false]]);
    expect(reserve(mix, 1, 2)).toBe(2);
    takes(mix, [
      [1, 1, false],
      [3, 1, true],
    ]);
    const max = bucketOf(10, 2);
    expect([reserve(max, 0, 2, 100), reserve(max, 0, 1, 100), reserve(max, 0, 1, 100)]).toEqual([0, 1, NEVER]);
  });
  test('TestCancelLast, TestCancelTooLate, TestCancel0Tokens, TestCancel1Token', () => {
    const last = bucketOf(10, 2);
    expect([reserve(last, 0, 2), reserve(last, 0, 2)]).toEqual([0, 2]);
    last.cancel(2, 200, 100);
    expect(reserve(last, 1, 2)).toBe(2);
    const late = bucketOf(10, 2);
    expect([reserve(late, 0, 2), reserve(late, 0, 2)]).toEqual([0, 2]);
    late.cancel(2, 200, 300);
    expect(reserve(late, 3, 2)).toBe(4);
    const none = bucketOf(10, 2);
    expect([reserve(none, 0, 2), reserve(none, 0, 1), reserve(none, 0, 1)]).toEqual([0, 1, 2]);
    none.cancel(1, 100, 0);
    expect(reserve(none, 0, 1)).toBe(3);
    const one = bucketOf(10, 2);
    expect([reserve(one, 0, 2), reserve(one, 0, 2), reserve(one, 0, 1)]).toEqual([0, 2, 3]);
    one.cancel(2, 200, 200);
    expect(reserve(one, 2, 2)).toBe(4);
  });
  test('TestCancelMulti', () => {
    const bucket = bucketOf(10, 4);
    expect([4, 3, 1, 1].map((n) => reserve(bucket, 0, n))).toEqual([0, 3, 4, 5]);
    bucket.cancel(1, 500, 100);
    bucket.cancel(3, 300, 100);
    expect(reserve(bucket, 1, 3)).toBe(5);
  });
  test('TestReserveSetLimit, TestReserveSetBurst', () => {
    const limit = bucketOf(5, 2);
    expect([reserve(limit, 0, 2), reserve(limit, 0, 2)]).toEqual([0, 4]);
    limit.setRate(10, 200);
    expect(reserve(limit, 2, 1)).toBe(4);
    const burst = bucketOf(5, 2);
    expect([reserve(burst, 0, 2), reserve(burst, 0, 2)]).toEqual([0, 4]);
    burst.setBurst(4, 300);
    expect(reserve(burst, 0, 4)).toBe(9);
  });
  test('TestZeroLimit', () => {
    const bucket = bucketOf(0, 1);
    expect([bucket.take(1, 0), bucket.take(1, 1e9)]).toEqual([true, false]);
  });
});

test('token bucket: no interval consumes more than burst + rate · time', async () => {
  const step = fc.record({ gapMs: fc.constantFrom(0, 1, 7, 100, 250), n: fc.integer({ min: 1, max: 3 }) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const bucket = bucketOf(20, 3);
      const taken: { at: number; n: number }[] = [];
      let now = 0;
      for (const { gapMs, n } of steps) {
        now += gapMs;
        if (bucket.take(n, now)) taken.push({ at: now, n });
      }
      taken.forEach((from, i) => {
        let sum = 0;
        for (const { at, n } of taken.slice(i)) {
          sum += n;
          expect(sum).toBeLessThanOrEqual(3 + (at - from.at) * 0.02 + 1e-9);
        }
      });
    }),
    { numRuns: 200 },
  );
});

test('token bucket: cancelling all reservations in any order refunds all tokens', async () => {
  const counts = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(
      counts,
      fc.constantFrom(0.3, 1, 7, 1_000),
      fc.iterator(fc.nat(), { minLength: Infinity }),
      (all, rate, order) => {
        const bucket = bucketOf(rate, 3);
        bucket.take(3, 5);
        const reserved = all.map((count) => ({ count, dueAt: 5 + bucket.reserve(count, 5) }));
        while (reserved.length > 0) {
          const [one] = reserved.splice(order.next().value! % reserved.length, 1);
          bucket.cancel(one!.count, one!.dueAt, 5);
        }
        expect(bucket.tokens(5)).toBeCloseTo(0, 6);
      },
    ),
    { numRuns: 300 },
  );
});

test('token bucket: cancelling reservations that did not wait also refunds them', () => {
  const bucket = bucketOf(10, 8);
  const dueAt = [3, 3, 3].map((count) => 5 + bucket.reserve(count, 5));
  expect(dueAt).toEqual([5, 5, 105]);
  for (const at of dueAt) bucket.cancel(3, at, 5);
  expect(bucket.tokens(5)).toBeCloseTo(8, 6);
});

test('token bucket: remaining reservations keep their times, and new ones reuse cancelled tokens', () => {
  const bucket = bucketOf(1, 1);
  bucket.take(1, 0);
  const [first, , third, fourth] = [1, 2, 3, 4].map(() => bucket.reserve(1, 0));
  for (const dueAt of [first!, third!, fourth!]) bucket.cancel(1, dueAt, 0);
  expect(bucket.reserve(1, 0)).toBeCloseTo(3_000, 6);
});

describe('a rate limit', () => {
  test('lets calls wait for their token in order, and refuses those that would wait too long', async () => {
    const time = new FakeTime();
    const pipeline = compose(new RateLimit(time, { ratePerSecond: 10, burst: 1, waitMaxMs: 200 }));
    const started: number[] = [];
    const outcomes = [0, 1, 2, 3].map((i) => outcomeOf(pipeline.run(() => started.push(i, time.now))));
    await time.advance(1_000);
    expect(started).toEqual([0, 0, 1, 100, 2, 200]);
    expect(outcomes[3]!.error).toMatchObject({ code: 'rate-limited', retryAfterMs: 300 });
  });

  test('cancelled waiters do not delay the others', async () => {
    const time = new FakeTime();
    const pipeline = compose(new RateLimit(time, { ratePerSecond: 1, burst: 1, waitMaxMs: 60_000 }));
    await pipeline.run(() => 0);
    const controller = new AbortController();
    const started: [string, number][] = [];
    const run = (name: string, signal?: AbortSignal) =>
      outcomeOf(pipeline.run(() => started.push([name, time.now]), { signal }));
    for (let i = 0; i < 5; i++) run('left', controller.signal);
    run('patient');
    for (let i = 0; i < 5; i++) run('left', controller.signal);
    controller.abort('left');
    run('next');
    await time.advance(60_000);
    expect(started).toEqual([
      ['patient', 1_000],
      ['next', 2_000],
    ]);
  });

  test('keeps its rate and FIFO order after the event loop was blocked', async () => {
    const time = new FakeTime();
    const pipeline = compose(new RateLimit(time, { ratePerSecond: 10, burst: 2, waitMaxMs: 1_000 }));
    const started: [number, number][] = [];
    const run = (i: number) => outcomeOf(pipeline.run(() => started.push([i, time.now])));
    for (let i = 0; i < 7; i++) run(i);
    await time.advance(100);
    time.block(5_000);
    run(7);
    await time.advance(1_000);
    expect(started).toEqual([
      [0, 0],
      [1, 0],
      [2, 100],
      [3, 5_100],
      [4, 5_100],
      [5, 5_200],
      [6, 5_300],
      [7, 5_400],
    ]);
  });

  test('consumes no token for a cancelled waiter', async () => {
    const time = new FakeTime();
    const pipeline = compose(new RateLimit(time, { ratePerSecond: 10, burst: 1, waitMaxMs: 100 }));
    await pipeline.run(() => 0);
    const controller = new AbortController();
    const left = outcomeOf(pipeline.run(() => 1, { signal: controller.signal }));
    controller.abort('left');
    const next = outcomeOf(pipeline.run(() => 2));
    await time.advance(100);
    expect([left.error, next.value]).toEqual(['left', 2]);
    expect(time.pending).toBe(0);
  });
});

test('rejects a non-finite time and tolerates a clock that goes backwards', () => {
  const bucket = new TokenBucket({ ratePerSecond: 10, burst: 5 });
  for (const now of [Number.NaN, Number.POSITIVE_INFINITY]) {
    expect(() => bucket.take(5, now)).toThrow(`now must be a finite number of milliseconds, not ${now}`);
    expect(() => bucket.setBurst(5, now)).toThrow(/now must be/);
  }
  expect(bucket.take(5, 1_000_000)).toBe(true);
  expect([bucket.take(1, 0), bucket.take(1, 100)]).toEqual([false, true]);
});

test('a smaller burst applies immediately', () => {
  const bucket = new TokenBucket({ ratePerSecond: 10, burst: 100 });
  bucket.setBurst(1, 0);
  expect([bucket.take(1, 0), bucket.take(1, 0)]).toEqual([true, false]);
});

test('an infinite rate never limits, even after cancellations', () => {
  const bucket = new TokenBucket({ ratePerSecond: Number.POSITIVE_INFINITY, burst: 1 });
  for (let i = 0; i < 3; i++) {
    expect(bucket.take(1, 0)).toBe(true);
    bucket.cancel(1, 0, 0);
  }
});

test('rejects invalid counts and rates without consuming tokens', () => {
  const bucket = new TokenBucket({ ratePerSecond: 1, burst: 2 });
  for (const count of [Number.NaN, -5])
    expect(() => bucket.reserve(count, 0)).toThrow(`count must be >= 0, not ${count}`);
  expect(() => bucket.setRate(Number.NaN, 0)).toThrow(/ratePerSecond must be >= 0/);
  expect(() => bucket.setBurst(0, 0)).toThrow(/burst must be > 0/);
  expect(bucket.tokens(0)).toBe(2);
});

test('a token is available after the reported wait, for any rate', () => {
  let refused = 0;
  for (let sevenths = 1; sevenths <= 300; sevenths++) {
    const bucket = new TokenBucket({ ratePerSecond: sevenths / 7, burst: 1 });
    let now = 1000 * sevenths + 0.1;
    for (let i = 0; i < 50; i++) {
      now += bucket.waitMs(1, now);
      if (!bucket.take(1, now)) refused += 1;
    }
  }
  expect(refused).toBe(0);
});

test('a fractional rate is fully usable by evenly spaced requests', () => {
  const hourly = new TokenBucket({ ratePerSecond: 1 / 3600, burst: 1 });
  let taken = 0;
  for (let tenMinutes = 0; tenMinutes < 6 * 1000; tenMinutes++) if (hourly.take(1, tenMinutes * 600_000)) taken += 1;
  expect(taken).toBe(1000);
});
