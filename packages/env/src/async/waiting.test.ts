import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import {
  EarliestTimer,
  KernelDriver,
  retry,
  sleep,
  sleepUnlessAborted,
  WakeableWait,
  waitAtMost,
  withTimeout,
} from './index.ts';
import { ManualTime } from './time.fixture.ts';

const never = new Promise<never>(() => {});

test('an abort rejects sleep, resolves sleepUnlessAborted, and leaves no timer', async () => {
  const [time, stop] = [new ManualTime(), new AbortController()];
  const [strict, lenient] = [sleep(time, 10, undefined, stop.signal), sleepUnlessAborted(time, 10, stop.signal)];
  stop.abort('stopped');
  await expect(strict).rejects.toBe('stopped');
  await lenient;
  expect(time.pending.size).toBe(0);
});

test("a timeout rejects with the caller's error, and a call that settles in time leaves no timer", async () => {
  const time = new ManualTime();
  const late = withTimeout(
    time,
    10,
    () => never,
    (deadline) => `late at ${deadline}`,
  ).catch((error: unknown) => error);
  expect(await withTimeout(time, 50, async () => 'done', String)).toBe('done');
  await waitAtMost(time, 50, Promise.resolve());
  const bounded = waitAtMost(time, 10, never);
  await time.advance(10);
  await bounded;
  expect({ late: await late, timers: time.pending.size }).toEqual({ late: 'late at 10', timers: 0 });
});

test('retry pauses between attempts, and rejects with the error that is not retried', async () => {
  const time = new ManualTime();
  const times: number[] = [];
  const attempt = (number: number): Promise<never> => {
    times.push(time.now);
    return Promise.reject(number);
  };
  const failure = retry(time, attempt, { delayMs: (failures) => 10 * failures, retryIf: (error) => error !== 3 }).catch(
    String,
  );
  await time.advance(100);
  expect({ times, failure: await failure }).toEqual({ times: [0, 10, 30], failure: '3' });
});

test('a wake ends only the waits in progress whose condition holds', async () => {
  const time = new ManualTime();
  const wait = new WakeableWait(time);
  const ended: string[] = [];
  wait.wake();
  void wait.until(Infinity).then(() => ended.push(`endless at ${time.now}`));
  void wait.until(20, () => false).then(() => ended.push(`conditional at ${time.now}`));
  await time.advance(5);
  wait.wake();
  await time.advance(100);
  expect(ended).toEqual(['endless at 5', 'conditional at 20']);
});

test('an earliest timer fires once for the earliest deadline, and never after disposal', async () => {
  const time = new ManualTime();
  const fired: number[] = [];
  const timer = new EarliestTimer(time, (at) => fired.push(at));
  for (const at of [30, 10, 20]) timer.arm(Instant.of(at));
  await time.advance(50);
  timer[Symbol.dispose]();
  timer.arm(Instant.of(60));
  await time.advance(50);
  expect(fired).toEqual([10]);
});

test('a kernel driver executes nested effects in order, and ticks at the deadline', async () => {
  const time = new ManualTime();
  const executed: string[] = [];
  const kernel = {
    deadline: Instant.of(10) as Instant | undefined,
    step({ kind }: { kind: string }, _: Instant, out: string[]): void {
      if (kind === 'tick') this.deadline = undefined;
      out.push(`${kind} 1`, `${kind} 2`);
    },
  };
  const driver: KernelDriver<{ kind: string }, string> = new KernelDriver(time, kernel, (effect: string) => {
    if (effect === 'outer 1') driver.feed({ kind: 'inner' });
    executed.push(effect);
  });
  driver.feed({ kind: 'outer' });
  await time.advance(10);
  expect(executed).toEqual(['outer 1', 'outer 2', 'inner 1', 'inner 2', 'tick 1', 'tick 2']);
});
