import { Instant } from '@quorate/patterns/base';
import { expect, test, vi } from 'vitest';
import { createNodeEnv } from '../node-env.ts';
import { native } from '../time/native-timers.ts';

test('with restsWhenIdle, the probe runs only while a timer is pending, and not after disposal', () => {
  using set = vi.spyOn(native, 'setInterval');
  using clear = vi.spyOn(native, 'clearInterval');
  const running = (): number => set.mock.calls.length - clear.mock.calls.length;
  const probe = (): void => set.mock.lastCall![0]();
  const env = createNodeEnv({ restsWhenIdle: true });
  const later = Instant.of(env.clock.monotonic() + 3_600_000);
  using read = vi.spyOn(env.clock, 'monotonic');
  probe();
  expect([running(), read.mock.calls.length, env.loop.delayMs()]).toEqual([0, 0, 0]);
  const timer = env.timers.at(later, () => {});
  probe();
  expect(running()).toBe(1);
  timer[Symbol.dispose]();
  probe();
  expect(running()).toBe(0);
  env[Symbol.dispose]();
  using _late = env.timers.at(later, () => {});
  expect(set).toHaveBeenCalledTimes(2);
});
