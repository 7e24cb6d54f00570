import os from 'node:os';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { createNodeEnv } from '../index.ts';
import { NodeClock } from './clock.ts';
import { SuspendDetector } from './suspend.ts';

const HOUR_MS = 3_600_000;
const time = { monotonicMs: 5000, sleptMs: 0, setMs: 0 };

beforeEach(() => {
  Object.assign(time, { monotonicMs: 5000, sleptMs: 0, setMs: 0 });
});
afterEach(() => vi.restoreAllMocks());

describe('suspended time', () => {
  const watch = (): SuspendDetector => {
    vi.spyOn(os, 'uptime').mockImplementation(() => Math.floor((time.monotonicMs + time.sleptMs) / 10) / 100);
    vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(1e12 + time.monotonicMs + time.sleptMs + time.setMs));
    return new SuspendDetector(() => time.monotonicMs);
  };

  test('is reported once, and barely overestimated', () => {
    const sleep = watch();
    time.monotonicMs += 100;
    expect(sleep.quickCheck()).toBe(0);
    time.sleptMs += HOUR_MS;
    const found = sleep.quickCheck();
    expect(found).toBeGreaterThanOrEqual(HOUR_MS);
    expect(found).toBeLessThan(HOUR_MS + 100);
    time.monotonicMs += 100;
    expect(sleep.quickCheck()).toBe(0);
  });

  test.each([() => 0, () => expect.unreachable()])('is unaffected by a failed uptime reading: %#', (reading) => {
    const sleep = watch();
    vi.mocked(os.uptime).mockImplementationOnce(reading);
    expect([sleep.check(), sleep.check()]).toEqual([0, 0]);
    time.sleptMs += HOUR_MS;
    vi.mocked(os.uptime).mockImplementationOnce(reading);
    expect((sleep.check() + sleep.check()) / HOUR_MS).toBeCloseTo(1, 3);
  });

  test("is zero when a container briefly reads its host's uptime", () => {
    time.monotonicMs = 5120;
    const sleep = watch();
    vi.mocked(os.uptime).mockReturnValueOnce(604_800);
    expect([sleep.check(), sleep.check()]).toEqual([0, 0]);
  });

  test('is zero when only the wall clock was set', () => {
    const sleep = watch();
    for (const byMs of [HOUR_MS, -2 * HOUR_MS]) {
      time.setMs += byMs;
      expect(sleep.quickCheck()).toBe(0);
    }
  });

  test('is detected by quickCheck without a wall clock jump, once a check is overdue', () => {
    const sleep = watch();
    Object.assign(time, { sleptMs: HOUR_MS, setMs: -HOUR_MS, monotonicMs: time.monotonicMs + 200 });
    expect(sleep.quickCheck()).toBeGreaterThanOrEqual(HOUR_MS);
  });

  test('is detected by check even if the wall clock was set back by the same amount', () => {
    const sleep = watch();
    time.sleptMs += HOUR_MS;
    time.setMs -= HOUR_MS;
    expect(sleep.quickCheck()).toBe(0);
    expect(sleep.check()).toBeGreaterThanOrEqual(HOUR_MS);
  });
});

describe('with uptime in whole seconds', () => {
  const upMs = (): number => time.monotonicMs + time.sleptMs;
  const down = (): number => Math.floor(upMs() / 1000);
  const up = (): number => Math.ceil(upMs() / 1000);
  /** Coarse at times, as when the process is out of file descriptors. */
  const nowAndThen = (): number => (upMs() % 7000 < 3000 ? down() : Math.floor(upMs() / 10) / 100);
  const watch = (uptime: () => number): SuspendDetector => {
    time.monotonicMs = 5432.1;
    vi.spyOn(os, 'uptime').mockImplementation(uptime);
    vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(1e12 + upMs() + time.setMs));
    return new SuspendDetector(() => time.monotonicMs);
  };
  /** Advances by a minute, during which the wall clock is adjusted constantly. */
  const pass = (sleep: SuspendDetector): number => {
    let foundMs = 0;
    for (let turn = 0; turn < 600; turn++) {
      time.monotonicMs += 100.3;
      time.setMs = turn % 2 === 0 ? 0 : 50;
      foundMs += turn % 3 === 0 ? sleep.check() : sleep.quickCheck();
    }
    return foundMs;
  };

  test.each([
    ['rounded down', down],
    ['rounded up', up],
    ['rounded now and then', nowAndThen],
  ])('%s: rounding is not mistaken for a suspend, and a suspend is reported immediately and once', (_how, uptime) => {
    const sleep = watch(uptime);
    expect(pass(sleep)).toBe(0);
    for (const sleptMs of [HOUR_MS, 2500]) {
      time.sleptMs += sleptMs;
      const found = sleep.quickCheck();
      expect(found).toBeGreaterThanOrEqual(sleptMs);
      expect(found).toBeLessThan(sleptMs + 100);
      expect(pass(sleep)).toBe(0);
    }
  });

  test('a suspend shorter than a second is detected soon', () => {
    const sleep = watch(down);
    pass(sleep);
    time.sleptMs += 300;
    const found = pass(sleep);
    expect(found).toBeGreaterThanOrEqual(300);
    expect(found).toBeLessThan(1500);
  });
});

describe('after a suspend', () => {
  // Suspended time accumulates in this process's clock across tests.
  let sleptMs = 0;
  const fallAsleep = (): void => {
    const [uptime, wall] = [os.uptime, Date.now];
    sleptMs += HOUR_MS;
    vi.spyOn(os, 'uptime').mockImplementation(() => uptime() + sleptMs / 1000);
    vi.spyOn(Date, 'now').mockImplementation(() => wall() + sleptMs);
  };

  test('the first clock reading includes the suspended time', async () => {
    const clock = new NodeClock();
    const before = clock.monotonic();
    await new Promise((turned) => setImmediate(turned));
    fallAsleep();
    const after = clock.monotonic();
    expect(after - before).toBeGreaterThanOrEqual(HOUR_MS);
    expect(after - before).toBeLessThan(HOUR_MS + 60_000);
  });

  test('a timer that became due meanwhile fires soon', async () => {
    using env = createNodeEnv({ log: { level: 'silent' } });
    const fired = new Promise<void>((done) => env.timers.at((env.clock.monotonic() + HOUR_MS / 2) as never, done));
    await new Promise((turned) => setImmediate(turned));
    fallAsleep();
    await fired;
  });
});

test('detects no suspend on a platform without uptime', () => {
  using _uptime = vi.spyOn(os, 'uptime').mockImplementation(() => {
    throw new Error('ENOSYS');
  });
  expect(new SuspendDetector(() => 0).check()).toBe(0);
});
