import { expect, test } from 'vitest';
import { simulated } from '../api/simulated.fixture.ts';
import { sleep } from './async/time.ts';
import { ServerClock } from './server-clock.ts';

/** Returns how far the estimate is ahead of the server, after one request with these delays. */
const errorMs = (requestMs: number, responseMs: number, serverAheadMs: number): Promise<number> =>
  simulated(async (_shared, env) => {
    const serverTime = (): number => env.clock.wall() + serverAheadMs;
    const now = async (): Promise<number> => {
      await sleep(env, requestMs);
      const time = serverTime();
      await sleep(env, responseMs);
      return time;
    };
    const clock = new ServerClock(env, { now });
    await clock.refresh();
    await sleep(env, 1000);
    return clock.now() - serverTime();
  });

test.each([
  ['request', 400, 1],
  ['response', 1, 400],
])('a slow %s does not shift the estimate if the clocks agree', async (_slow, requestMs, responseMs) => {
  expect(Math.abs(await errorMs(requestMs, responseMs, 0))).toBeLessThanOrEqual(1);
});

test.each([60_000, -60_000])('the estimate follows a server that is %d ms ahead', async (serverAheadMs) => {
  expect(Math.abs(await errorMs(20, 20, serverAheadMs))).toBeLessThanOrEqual(2);
});
