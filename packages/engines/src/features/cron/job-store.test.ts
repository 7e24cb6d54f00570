import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('warns once if the backend has lost the record', () =>
  simulated(async (shared, env, { records }) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    await shared.cron('night', { everyMs: 10_000 }, () => {});
    await sleep(env, 25_000);
    await records.put('job/night', undefined, (await records.get('job/night'))!.revision);
    await sleep(env, 100_000);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('job night has disappeared'), { code: 'QUORATE_JOB' }]]);
  }));

test('an empty record is not listed as a job', () =>
  simulated(async (shared, _env, { records }) => {
    await records.put('job/', new Uint8Array(), 0n);
    await using _job = await shared.cron('report', { everyMs: 1e10 }, () => {});
    expect(await shared.cronJobs()).toMatchObject([{ name: 'report', runs: [] }]);
  }));

test('a short run reads the record only before it is due', () =>
  simulated(async (shared, env, { records }) => {
    const run = vi.fn();
    await using _job = await shared.cron('tick', { everyMs: 10_000 }, run);
    while (run.mock.calls.length === 0) await sleep(env, 100);
    await sleep(env, 1000);
    const get = vi.spyOn(records, 'get');
    await sleep(env, 50_000);
    expect({ runs: run.mock.calls.length - 1, reads: get.mock.calls.length }).toEqual({ runs: 5, reads: 5 });
  }));

test('the result of a short run keeps a pause that was set during the run', () =>
  simulated(async (shared, env) => {
    const run = vi.fn(() => sleep(env, 1000));
    await using job = await shared.cron('tick', { everyMs: 10_000 }, run);
    while (run.mock.calls.length === 0) await sleep(env, 100);
    await job.pause();
    await sleep(env, 60_000);
    expect(await job.history()).toMatchObject([{ outcome: 'done' }]);
  }));
