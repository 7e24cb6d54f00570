import { Instant, WallTime } from '@quorate/patterns/base';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { Clock } from '../../clock.ts';
import { NodeEventLoop } from './clock.ts';
import { NodeTimers } from './timers.ts';

let now = 0;
const clock: Clock = { monotonic: () => Instant.of(now), wall: () => WallTime.of(0) };

/** Advances time. The platform's timers run `lag` milliseconds ahead of the clock. */
function pass(ms: number, lag = 0): void {
  for (let i = 0; i < ms; i++) {
    now += 1;
    vi.advanceTimersByTime(1 + lag);
  }
}

beforeEach(() => {
  now = 0;
  vi.useFakeTimers();
});
afterEach(() => vi.useRealTimers());

describe('timers', () => {
  test('do not fire early when the platform timer does', () => {
    const timers = new NodeTimers(clock);
    const fired: number[] = [];
    for (const when of [2.5, 7, 7.25, 12]) timers.at(Instant.of(when), () => fired.push(now - when));
    pass(40, 1);
    expect(fired).toHaveLength(4);
    expect(Math.min(...fired)).toBeGreaterThanOrEqual(0);
  });

  test('are removed immediately when disposed, and leave no platform timer', () => {
    const timers = new NodeTimers(clock);
    const live = Array.from({ length: 1000 }, (_, i) => timers.at(Instant.of(1000 + ((i * 7919) % 1000)), () => {}));
    expect([timers.size, vi.getTimerCount()]).toEqual([1000, 1]);
    for (const timer of live) timer[Symbol.dispose]();
    expect([timers.size, vi.getTimerCount()]).toEqual([0, 0]);
  });

  test('a timer that keeps rescheduling itself does not starve the others', () => {
    const timers = new NodeTimers(clock);
    let again = 0;
    const rearm = (): void => {
      again += 1;
      timers.at(Instant.of(now), rearm);
    };
    let other = false;
    rearm();
    timers.at(Instant.of(5), () => {
      other = true;
    });
    pass(10);
    expect(other).toBe(true);
    expect(again).toBeLessThan(20);
  });

  test('a timer that throws does not stop the rest', () => {
    const timers = new NodeTimers(clock);
    let fired = false;
    timers.at(Instant.of(3), () => {
      throw new Error('on purpose');
    });
    timers.at(Instant.of(3), () => {
      fired = true;
    });
    expect(() => pass(3)).toThrow('on purpose');
    pass(5);
    expect(fired).toBe(true);
  });

  test('a timer beyond the maximum delay of setTimeout fires on time', () => {
    const timers = new NodeTimers(clock);
    let fired = 0;
    const month = 31 * 24 * 3600 * 1000;
    timers.at(Instant.of(month), () => {
      fired = now;
    });
    for (; now < 2 * month && fired === 0; now += 3_600_000) vi.advanceTimersByTime(3_600_000);
    expect(fired).toBeGreaterThanOrEqual(month);
    expect(fired).toBeLessThan(month + 2 * 3_600_000);
  });

  test('a deadline that is not a number is rejected, and Infinity sets no platform timer', () => {
    const timers = new NodeTimers(clock);
    for (const none of [Number.NaN, undefined]) expect(() => timers.at(none as Instant, () => {})).toThrow(RangeError);
    timers.at(Instant.of(Number.POSITIVE_INFINITY), () => {});
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe('timers set under a fake setTimeout that has since been removed', () => {
  function setWhileFaked(timers: NodeTimers): { readonly firedAt: number[] } {
    const firedAt: number[] = [];
    vi.stubGlobal('setTimeout', () => ({}));
    timers.at(Instant.of(5), () => firedAt.push(now));
    vi.unstubAllGlobals();
    return { firedAt };
  }

  test('fire once another timer is added', () => {
    const timers = new NodeTimers(clock);
    const { firedAt } = setWhileFaked(timers);
    timers.at(Instant.of(1000), () => {});
    pass(20);
    expect(firedAt).toEqual([5]);
  });

  test('are fired by catchUp once they are clearly overdue', () => {
    const timers = new NodeTimers(clock);
    const { firedAt } = setWhileFaked(timers);
    pass(50);
    timers.catchUp();
    expect(firedAt).toEqual([]);
    pass(100);
    timers.catchUp();
    timers.catchUp();
    expect(firedAt).toEqual([150]);
  });

  test('do not cancel the fake timers of a later test', () => {
    const queued = new Set<object>();
    const fake = (): object => {
      const handle = { priorityQueuePosition: 1 };
      queued.add(handle);
      return handle;
    };
    // As in `node:test`, clearing removes whichever timer now has that queue position.
    const clear = vi.fn(() => queued.clear());
    vi.stubGlobal('setTimeout', fake);
    vi.stubGlobal('clearTimeout', clear);
    const timers = new NodeTimers(clock);
    timers.at(Instant.of(5), () => {});
    timers.at(Instant.of(4), () => {});
    vi.unstubAllGlobals();
    expect(clear).not.toHaveBeenCalled();
  });

  test('a fake timer that could not be cleared does nothing when it fires', () => {
    const armed: (() => void)[] = [];
    vi.stubGlobal('setTimeout', (fire: () => void) => ({ priorityQueuePosition: armed.push(fire) }));
    const timers = new NodeTimers(clock);
    timers.at(Instant.of(5000), () => {});
    timers.at(Instant.of(4000), () => {});
    armed[0]!();
    vi.unstubAllGlobals();
    expect(armed).toHaveLength(2);
  });
});

describe('event-loop delay', () => {
  test('is the lateness of the probe, reported for about a second', () => {
    const loop = new NodeEventLoop(clock);
    pass(300);
    expect(loop.delayMs()).toBe(0);
    now += 250; // Block the thread: the clock advances but timers do not.
    pass(100);
    expect(loop.delayMs()).toBeGreaterThan(200);
    pass(1500);
    expect(loop.delayMs()).toBeLessThan(10);
    loop[Symbol.dispose]();
    expect(vi.getTimerCount()).toBe(0);
  });

  test('shows a stall before the probe has run', () => {
    const loop = new NodeEventLoop(clock);
    pass(200);
    now += 500;
    expect(loop.delayMs()).toBeGreaterThan(350);
    loop[Symbol.dispose]();
  });
});
