import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { DeadlineTimer } from './deadline-timer.ts';

/** A timer for one call that is due at 100. `fire` runs the pending timer after an event-loop pause of `lateMs`. */
function oneCall(): { fire(lateMs: number): boolean } {
  let now = 0;
  let pending = { at: 0, fn: (): void => {} };
  let hasExpired = false;
  const at = (when: number, fn: () => void): Disposable => {
    pending = { at: when, fn };
    return { [Symbol.dispose]() {} };
  };
  const env = { clock: { monotonic: () => Instant.of(now), wall: () => 0 }, timers: { at } };
  const timer = new DeadlineTimer(env as never, (dueBy) => {
    hasExpired = dueBy >= 100;
    return hasExpired ? undefined : Instant.of(100);
  });
  timer.note(Instant.of(100));
  return {
    fire(lateMs) {
      now = pending.at + lateMs;
      pending.fn();
      return hasExpired;
    },
  };
}

test('a call expires when a punctual timer fires', () => {
  expect(oneCall().fire(1)).toBe(true);
});

test('after an event-loop pause, responses can be read before a call expires', () => {
  const { fire } = oneCall();
  expect([fire(700), fire(0)]).toEqual([false, true]);
});

test('a call expires even if the event loop is always late', () => {
  const { fire } = oneCall();
  expect([fire(50), fire(50), fire(50)]).toEqual([false, false, true]);
});
