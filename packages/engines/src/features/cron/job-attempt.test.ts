import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('a run that fails with retryable: false is not retried', () =>
  simulated(async (shared, env) => {
    const error = Object.assign(new Error('no'), { retryable: false });
    const job = await shared.cron('j', { everyMs: 1e13, onError() {} }, () => Promise.reject(error));
    await job.runNow();
    await sleep(env, 60_000);
    expect(await job.history()).toMatchObject([{ outcome: 'failed', attempts: 1 }]);
  }));

test('retryDelayMs sets the delay between the attempts of a run', () =>
  simulated(async (shared, env) => {
    const times: number[] = [];
    const options = { everyMs: 1e13, retryDelayMs: (failures: number) => failures * 2000, onError() {} };
    const job = await shared.cron('j', options, () => Promise.reject(times.push(env.clock.monotonic())));
    await job.runNow();
    await sleep(env, 60_000);
    expect(times.map((ms) => Math.round((ms - times[0]!) / 1000))).toEqual([0, 2, 6]);
  }));
