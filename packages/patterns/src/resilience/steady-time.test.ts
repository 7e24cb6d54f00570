import { expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import { SteadyTime } from './steady-time.ts';
import { FakeTime } from './world.fixture.ts';

const readings = (...values: number[]): number[] => {
  const time = new SteadyTime({ clock: { monotonic: () => Instant.of(values.shift()!) } });
  return values.map(() => 0).map(() => time.now());
};

test('non-finite clock readings leave the time unchanged', () => {
  expect(readings(5, Number.NaN, Number.POSITIVE_INFINITY, 6)).toEqual([5, 5, 5, 6]);
  expect(readings(Number.NaN, 7)).toEqual([0, 7]);
});

test('time continues from its last value when the clock goes backwards', () => {
  expect(readings(1_000, 10, 15, 3, 4)).toEqual([1_000, 1_000, 1_005, 1_005, 1_006]);
});

test('timers are adjusted after the clock goes backwards', () => {
  let now = 1_000;
  const asked: number[] = [];
  const timers = { at: (when: number) => [asked.push(when), { [Symbol.dispose]: () => {} }][1] as Disposable };
  const time = new SteadyTime({ clock: { monotonic: () => Instant.of(now) }, timers });
  time.now();
  now = 20;
  time.after(5, () => {});
  expect(asked).toEqual([25]);
});

test('a long delay stays within the timer limit and can be cancelled at any time', async () => {
  const days = 24 * 3_600_000;
  const time = new FakeTime();
  const delays: number[] = [];
  const timers: typeof time.timers = {
    at: (when, fn) => {
      delays.push(when - time.now);
      return time.timers.at(when, fn);
    },
  };
  const steady = new SteadyTime({ clock: time.clock, timers });
  const fired: number[] = [];
  steady.after(60 * days, () => fired.push(time.now));
  const cancelled = steady.after(60 * days, () => fired.push(-1));
  await time.advance(59 * days);
  cancelled[Symbol.dispose]();
  expect([fired, time.pending]).toEqual([[], 1]);
  await time.advance(days);
  expect(fired).toEqual([60 * days]);
  expect(Math.max(...delays)).toBeLessThan(2 ** 31);
});

test('a timer that fires slightly early does not shorten a delay', async () => {
  const time = new FakeTime();
  const timers: typeof time.timers = { at: (when, fn) => time.timers.at(Instant.of(Math.floor(when)), fn) };
  const fired: number[] = [];
  await time.advance(0.5);
  new SteadyTime({ clock: time.clock, timers }).after(20, () => fired.push(time.now));
  await time.advance(20.4);
  expect(fired).toEqual([]);
});

test('timers are trusted if the clock is frozen', async () => {
  const time = new FakeTime();
  const fired: number[] = [];
  new SteadyTime({ clock: { monotonic: () => Instant.of(0) }, timers: time.timers }).after(20, () =>
    fired.push(time.now),
  );
  await time.advance(20);
  expect(fired).toEqual([20]);
});
