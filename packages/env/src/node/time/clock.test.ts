import { mock } from 'node:test';
import { Instant } from '@quorate/patterns/base';
import { afterEach, expect, test, vi } from 'vitest';
import { createNodeEnv } from '../index.ts';
import { NodeClock } from './clock.ts';

afterEach(() => vi.useRealTimers());

test('the monotonic clock is continuous when fake timers are installed and removed', () => {
  const clock = new NodeClock();
  const before = clock.monotonic();
  vi.useFakeTimers({ toFake: ['performance'] });
  const faked = clock.monotonic();
  expect(faked).toBeGreaterThanOrEqual(before);
  vi.advanceTimersByTime(3_600_000);
  expect(clock.monotonic() - faked).toBeCloseTo(3_600_000, 3);
  vi.useRealTimers();
  const after = clock.monotonic();
  expect(after - faked).toBeGreaterThanOrEqual(3_600_000);
  expect(after - faked).toBeLessThan(3_660_000);
});

test('fake time that passes before the first reading is counted', () => {
  const clock = new NodeClock();
  const before = clock.monotonic();
  vi.useFakeTimers();
  vi.advanceTimersByTime(3_600_000);
  expect(clock.monotonic() - before).toBeGreaterThanOrEqual(3_600_000);
  expect(clock.monotonic() - before).toBeLessThan(3_660_000);
});

test.each<[string, () => (ms: number) => void]>([
  [
    'node:test',
    () => {
      mock.timers.enable({ apis: ['setTimeout', 'Date'] });
      return (ms) => mock.timers.tick(ms);
    },
  ],
  [
    'Vitest, without performance',
    () => {
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
      return (ms) => vi.advanceTimersByTime(ms);
    },
  ],
])('timers fire when a test advances time with %s', (_by, fake) => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  const pass = fake();
  const start = env.clock.monotonic();
  const fired: number[] = [];
  for (const ms of [1000, 1001, 3_600_000]) env.timers.at(Instant.add(start, ms), () => fired.push(ms));
  // Real time also passes, and more of it on a busy machine.
  pass(500);
  expect(fired).toEqual([]);
  pass(499);
  for (let i = 0; i < 4; i++) pass(2);
  expect(fired).toEqual([1000, 1001]);
  pass(3_600_000);
  expect(fired).toEqual([1000, 1001, 3_600_000]);
  expect(env.clock.monotonic() - start).toBeGreaterThanOrEqual(3_600_000);
  mock.timers.reset();
  env[Symbol.dispose]();
});

test('deferred tasks run and listeners close while all timers are faked', async () => {
  vi.useFakeTimers();
  const env = createNodeEnv({ log: { level: 'silent' } });
  await new Promise<void>((done) => env.tasks.defer(done));
  const listener = await env.net.listen({ host: '127.0.0.1', port: 0 }, () => undefined);
  await listener.close();
  env[Symbol.dispose]();
});

test('the clock does not go back when performance.now is replaced in place, as Sinon does', () => {
  const clock = new NodeClock();
  const before = clock.monotonic();
  using _faked = vi.spyOn(performance, 'now').mockReturnValue(0);
  expect(clock.monotonic()).toBeGreaterThanOrEqual(before);
});

test.each([0, 60_000])('the clock and timers continue after clearAllTimers resets the fake clock from %i', (ms) => {
  vi.useFakeTimers();
  using env = createNodeEnv();
  const fired: number[] = [];
  const after = (ms: number) => env.timers.at(Instant.add(env.clock.monotonic(), ms), () => fired.push(ms));
  vi.advanceTimersByTime(ms);
  after(1000);
  vi.clearAllTimers();
  after(2000);
  vi.advanceTimersByTime(3000);
  expect(fired).toEqual([1000, 2000]);
});

test('real time since the fake was removed is counted, and a faked date is not', async () => {
  const clock = new NodeClock();
  vi.useFakeTimers();
  vi.advanceTimersByTime(60_000);
  vi.setSystemTime(0);
  const before = clock.monotonic();
  vi.clearAllTimers();
  vi.useRealTimers();
  await new Promise((resolve) => setTimeout(resolve, 60));
  expect(clock.monotonic() - before).toBeGreaterThan(50);
  expect(clock.monotonic() - before).toBeLessThan(3_600_000);
});

test('spying on the fake clock adds no time, even if the spy returns undefined', () => {
  const clock = new NodeClock();
  vi.useFakeTimers();
  vi.advanceTimersByTime(60_000);
  const before = clock.monotonic();
  using spy = vi.spyOn(performance, 'now');
  expect(clock.monotonic()).toBe(before);
  spy.mockReturnValue(undefined as never);
  expect(clock.monotonic()).toBe(before);
});

test('fake time does not inherit a fraction from real time, which would cause rounding errors', () => {
  const clock = new NodeClock();
  clock.monotonic();
  vi.useFakeTimers();
  expect(clock.monotonic() % 1).toBe(0);
});

test('a module loaded under fake timers uses real time and timers after they are removed', async () => {
  vi.resetModules();
  vi.useFakeTimers();
  const [{ monotonicNow }, { native }] = await Promise.all([import('./clock.ts'), import('./native-timers.ts')]);
  vi.useRealTimers();
  const before = monotonicNow();
  await new Promise((resolve) => native.setImmediate(resolve));
  await new Promise((resolve) => native.setTimeout(resolve, 2));
  expect(monotonicNow()).toBeGreaterThan(before);
});

test('fractional fake time advances by exactly the given amount', () => {
  const clock = new NodeClock();
  vi.useFakeTimers();
  for (let parts = 3; parts < 200; parts++) {
    vi.advanceTimersByTime(1000 / parts);
    const before = clock.monotonic();
    vi.advanceTimersByTime(5000);
    expect(clock.monotonic() - before).toBe(5000);
  }
});
