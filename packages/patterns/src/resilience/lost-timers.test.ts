import { expect, test } from 'vitest';
import { compose } from './compose.ts';
import { RateLimit } from './limits/rate-limit.ts';
import { Hedge } from './retries/hedge.ts';
import { Timeout } from './timeout.ts';
import { FakeTime, outcomeOf, settle } from './world.fixture.ts';
import type { Time } from './world.ts';

const never = (): Promise<never> => new Promise(() => {});

/** Timers that never fire if they are set while `isFaked`, like those discarded when a test restores real timers. */
class Replaced implements Time {
  readonly fake = new FakeTime();
  readonly clock = this.fake.clock;
  #isFaked = false;
  readonly timers: Time['timers'] = {
    at: (when, fn) => (this.#isFaked ? { [Symbol.dispose]: () => {} } : this.fake.timers.at(when, fn)),
  };

  fakeTimers(): void {
    this.#isFaked = true;
  }

  useRealTimers(): void {
    this.#isFaked = false;
  }
}

test.each([1, 49, 51, 1_000])('timeouts recover after timers were faked for %d ms', async (fakedMs) => {
  const time = new Replaced();
  const guarded = compose(new Timeout(time, { timeoutMs: 50 }));
  time.fakeTimers();
  const lost = outcomeOf(guarded.run(never));
  await time.fake.advance(fakedMs);
  time.useRealTimers();
  const later = outcomeOf(guarded.run(never));
  await time.fake.advance(200);
  expect([lost.state, later.state]).toEqual(['failed', 'failed']);
});

test('hedges start again once lost timers are noticed', async () => {
  const time = new Replaced();
  const hedged = compose(new Hedge(time, { after: { ms: 20 } }));
  time.fakeTimers();
  void hedged.run(never);
  await time.fake.advance(1_000);
  time.useRealTimers();
  const later = outcomeOf(hedged.run(({ attempt }) => (attempt === 1 ? never() : attempt)));
  await time.fake.advance(200);
  expect(later.value).toBe(2);
});

test('rate limit waiters recover from lost timers, even when the queue is full', async () => {
  const time = new Replaced();
  const limited = compose(new RateLimit(time, { ratePerSecond: 10, burst: 1, waitMaxMs: 100 }));
  await limited.run(() => 0);
  time.fakeTimers();
  const lost = outcomeOf(limited.run(() => 1));
  await time.fake.advance(1_000);
  time.useRealTimers();
  void limited.run(() => 2).catch(() => {});
  await time.fake.advance(200);
  const later = outcomeOf(limited.run(() => 3));
  await time.fake.advance(200);
  expect([lost.value, later.value]).toEqual([1, 3]);
});

test('a timer delayed by a blocked event loop still grants a grace period', async () => {
  const time = new Replaced();
  const guarded = compose(new Timeout(time, { timeoutMs: 50 }));
  const answers: (() => void)[] = [];
  const asked = outcomeOf(guarded.run(() => new Promise<void>((resolve) => answers.push(resolve))));
  time.fake.block(2_000);
  void guarded.run(never).catch(() => {});
  await time.fake.advance(1);
  answers[0]!();
  await settle();
  expect(asked.state).toBe('ok');
});
