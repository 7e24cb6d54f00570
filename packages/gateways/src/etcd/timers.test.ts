import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { after, checkDuration, every } from './timers.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const DAY_MS = 86_400_000;

test.each([1, 24, 30, 400])('a timeout of %i days fires on time', (days) => {
  const act = vi.fn();
  after(days * DAY_MS, act);
  vi.advanceTimersByTime(days * DAY_MS - 1000);
  expect(act).not.toHaveBeenCalled();
  vi.advanceTimersByTime(2000);
  expect(act).toHaveBeenCalledTimes(1);
  vi.advanceTimersByTime(days * DAY_MS);
  expect(act).toHaveBeenCalledTimes(1);
});

test('a long timeout can be cancelled partway, and an infinite one never fires', () => {
  const act = vi.fn();
  const timer = after(60 * DAY_MS, act);
  after(Number.POSITIVE_INFINITY, act);
  vi.advanceTimersByTime(30 * DAY_MS);
  clearTimeout(timer);
  vi.advanceTimersByTime(90 * DAY_MS);
  expect(act).not.toHaveBeenCalled();
});

test('a 30-day interval fires 12 times a year', () => {
  const act = vi.fn();
  const timer = every(30 * DAY_MS, act);
  every(Number.POSITIVE_INFINITY, act);
  vi.advanceTimersByTime(365 * DAY_MS);
  expect(act).toHaveBeenCalledTimes(12);
  clearInterval(timer);
  vi.advanceTimersByTime(365 * DAY_MS);
  expect(act).toHaveBeenCalledTimes(12);
});

test('an invalid duration is rejected with the option’s name', () => {
  checkDuration('timeoutMs', undefined);
  checkDuration('timeoutMs', Number.POSITIVE_INFINITY);
  for (const wrong of [-1, Number.NaN])
    expect(() => checkDuration('timeoutMs', wrong)).toThrow(
      `timeoutMs: expected a non-negative number of milliseconds, got ${wrong}`,
    );
});
