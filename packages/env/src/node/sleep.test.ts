import os from 'node:os';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { NodeClock } from './clock.ts';
import { createNodeEnv } from './index.ts';
import { SleepWatch } from './sleep.ts';

const HOUR_MS = 3_600_000;
const time = { monotonicMs: 5000, sleptMs: 0, setMs: 0 };

beforeEach(() => {
  Object.assign(time, { monotonicMs: 5000, sleptMs: 0, setMs: 0 });
});
afterEach(() => vi.restoreAllMocks());

describe('what the machine slept', () => {
  const watch = (): SleepWatch => {
    vi.spyOn(os, 'uptime').mockImplementation(() => Math.floor((time.monotonicMs + time.sleptMs) / 10) / 100);
    vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(1e12 + time.monotonicMs + time.sleptMs + time.setMs));
    return new SleepWatch(() => time.monotonicMs);
  };

  test('is found once, and hardly more than that', () => {
    const sleep = watch();
    time.monotonicMs += 100;
    expect(sleep.glance()).toBe(0);
    time.sleptMs += HOUR_MS;
    const found = sleep.glance();
    expect(found).toBeGreaterThanOrEqual(HOUR_MS);
    expect(found).toBeLessThan(HOUR_MS + 100);
    time.monotonicMs += 100;
    expect(sleep.glance()).toBe(0);
  });

  test.each([() => 0, () => expect.unreachable()])('is not changed by a reading that fails: %#', (reading) => {
    const sleep = watch();
    vi.mocked(os.uptime).mockImplementationOnce(reading);
    expect([sleep.look(), sleep.look()]).toEqual([0, 0]);
    time.sleptMs += HOUR_MS;
    vi.mocked(os.uptime).mockImplementationOnce(reading);
    expect((sleep.look() + sleep.look()) / HOUR_MS).toBeCloseTo(1, 3);
  });

  test('is nothing when a container reads the time of its host for a moment', () => {
    time.monotonicMs = 5120;
    const sleep = watch();
    vi.mocked(os.uptime).mockReturnValueOnce(604_800);
    expect([sleep.look(), sleep.look()]).toEqual([0, 0]);
  });

  test('is nothing when only the wall clock was set', () => {
    const sleep = watch();
    for (const byMs of [HOUR_MS, -2 * HOUR_MS]) {
      time.setMs += byMs;
      expect(sleep.glance()).toBe(0);
    }
  });

  test('is found by a glance, whatever the wall clock says, when nobody has looked for a while', () => {
    const sleep = watch();
    Object.assign(time, { sleptMs: HOUR_MS, setMs: -HOUR_MS, monotonicMs: time.monotonicMs + 200 });
    expect(sleep.glance()).toBeGreaterThanOrEqual(HOUR_MS);
  });

  test('is found by a look also when the wall clock was set back as far', () => {
    const sleep = watch();
    time.sleptMs += HOUR_MS;
    time.setMs -= HOUR_MS;
    expect(sleep.glance()).toBe(0);
    expect(sleep.look()).toBeGreaterThanOrEqual(HOUR_MS);
  });
});

describe('where the time since the start is known only to whole seconds', () => {
  const upMs = (): number => time.monotonicMs + time.sleptMs;
  const down = (): number => Math.floor(upMs() / 1000);
  const up = (): number => Math.ceil(upMs() / 1000);
  /** As when there is no file left to be opened. */
  const nowAndThen = (): number => (upMs() % 7000 < 3000 ? down() : Math.floor(upMs() / 10) / 100);
  const watch = (uptime: () => number): SleepWatch => {
    time.monotonicMs = 5432.1;
    vi.spyOn(os, 'uptime').mockImplementation(uptime);
    vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(1e12 + upMs() + time.setMs));
    return new SleepWatch(() => time.monotonicMs);
  };
  /** A minute, in which the wall clock is set all the time. */
  const pass = (sleep: SleepWatch): number => {
    let foundMs = 0;
    for (let turn = 0; turn < 600; turn++) {
      time.monotonicMs += 100.3;
      time.setMs = turn % 2 === 0 ? 0 : 50;
      foundMs += turn % 3 === 0 ? sleep.look() : sleep.glance();
    }
    return foundMs;
  };

  test.each([
    ['rounded down', down],
    ['rounded up', up],
    ['rounded now and then', nowAndThen],
  ])('%s: no second is taken for a sleep, and a sleep is found at once, and once', (_how, uptime) => {
    const sleep = watch(uptime);
    expect(pass(sleep)).toBe(0);
    for (const sleptMs of [HOUR_MS, 2500]) {
      time.sleptMs += sleptMs;
      const found = sleep.glance();
      expect(found).toBeGreaterThanOrEqual(sleptMs);
      expect(found).toBeLessThan(sleptMs + 100);
      expect(pass(sleep)).toBe(0);
    }
  });

  test('a sleep of less than a second is found before long', () => {
    const sleep = watch(down);
    pass(sleep);
    time.sleptMs += 300;
    const found = pass(sleep);
    expect(found).toBeGreaterThanOrEqual(300);
    expect(found).toBeLessThan(1500);
  });
});

describe('after the machine slept', () => {
  // What was slept stays so for the clock of this process, after each test as well.
  let sleptMs = 0;
  const fallAsleep = (): void => {
    const [uptime, wall] = [os.uptime, Date.now];
    sleptMs += HOUR_MS;
    vi.spyOn(os, 'uptime').mockImplementation(() => uptime() + sleptMs / 1000);
    vi.spyOn(Date, 'now').mockImplementation(() => wall() + sleptMs);
  };

  test('the first reading of the clock counts that time', async () => {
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

test('a platform that tells no uptime has no sleep', () => {
  using _uptime = vi.spyOn(os, 'uptime').mockImplementation(() => {
    throw new Error('ENOSYS');
  });
  expect(new SleepWatch(() => 0).look()).toBe(0);
});
