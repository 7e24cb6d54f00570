import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

const NOT_FOUND = { code: 'invalid-argument', reason: 'not-found' };
const DAY_MS = 86_400_000;

test('lists the schedule and the next run of a job that has never run', async () => {
  const shared = memory();
  await shared.cron('report', { cron: '30 3 * * *', timeZone: 'Asia/Tokyo' }, () => {});
  const [job] = await shared.cronJobs();
  expect(job).toMatchObject({ runs: [], schedule: { cron: '30 3 * * *', timeZone: 'Asia/Tokyo' } });
  expect(job?.nextRunAt?.toISOString()).toContain('T18:30:00');
  expect(job!.nextRunAt!.getTime() - Date.now()).toBeLessThanOrEqual(DAY_MS);
  await shared.admin.pauseJob('report');
  expect((await shared.cronJobs())[0]?.nextRunAt).toBeUndefined();
  await shared.close();
});

test.each(['this', 'the previous'])('runs, pauses and resumes a job that %s release declared', (release) =>
  simulated(async (shared, env, backend) => {
    const { admin } = new Coordinator(backend, env);
    const work = vi.fn(() => sleep(env, 5000));
    await shared.cron('report', { everyMs: 3_600_000 }, work);
    if (release !== 'this') {
      const record = { schedule: 'every 3600000 ms', doneUntil: env.clock.wall(), runs: [] };
      const { revision } = (await backend.records.get('job/report'))!;
      await backend.records.put('job/report', new TextEncoder().encode(JSON.stringify(record)), revision);
    }
    await admin.pauseJob('report');
    await sleep(env, 2 * 3_600_000);
    expect(work).not.toHaveBeenCalled();
    expect(await admin.runJob('report')).toBe(true);
    while (work.mock.calls.length === 0) await sleep(env, 1000);
    expect(await admin.runJob('report')).toBe(false);
    await expect(admin.removeJob('report')).rejects.toMatchObject({ code: 'in-progress' });
    await admin.resumeJob('report');
    await sleep(env, 70_000);
    expect(work.mock.calls.length).toBeGreaterThanOrEqual(2);
    await shared.close();
  }),
);

test('removes a job that is no longer declared, and creates nothing for an unknown name', () =>
  simulated(async (shared) => {
    await (await shared.cron('report', { everyMs: DAY_MS }, () => {})).stop();
    await shared.admin.removeJob('report');
    for (const method of ['runJob', 'pauseJob', 'resumeJob', 'removeJob'] as const)
      await expect(shared.admin[method]('report')).rejects.toMatchObject(NOT_FOUND);
    expect(await shared.cronJobs()).toEqual([]);
  }));

test('retries a stuck saga once, however many operators ask', () =>
  simulated(async (shared, env, backend) => {
    const { admin } = new Coordinator(backend, env);
    const send = vi.fn<() => unknown>().mockRejectedValueOnce(new Error('no stamps'));
    const sagas = shared.sagas('orders', [
      { name: 'pay', run: () => {} },
      { name: 'send', run: send, attemptsMax: 1 },
    ]);
    void sagas.recover();
    expect((await sagas.run('a/7', {})).kind).toBe('stuck');
    const results = await Promise.all([admin.retrySaga('orders', 'a/7'), admin.retrySaga('orders', 'a/7')]);
    expect(results.sort()).toEqual([false, true]);
    await sleep(env, 6000);
    expect([send.mock.calls.length, await shared.openSagas()]).toEqual([2, []]);
    expect(await admin.retrySaga('orders', 'a/7')).toBe(false);
    await expect(admin.retrySaga('orders', '8')).rejects.toMatchObject(NOT_FOUND);
    await shared.close();
  }));

test('shows the input and history of an unfinished saga', () =>
  simulated(async (shared) => {
    const sagas = shared.sagas('orders', [
      { name: 'pay', run: () => 'receipt' },
      { name: 'send', run: () => Promise.reject(new Error('no stamps')), attemptsMax: 1 },
    ]);
    await sagas.run('a/7', { item: 'tea' });
    const saga = await shared.admin.inspectSaga('orders', 'a/7');
    expect(saga).toMatchObject({ state: 'stuck', step: 'send', input: { item: 'tea' } });
    expect(saga?.events[1]).toMatchObject({ kind: 'done', step: 'pay', result: 'receipt' });
    expect(saga?.events.at(-1)).toMatchObject({ kind: 'stuck', why: expect.stringContaining('no stamps') });
    expect(await shared.admin.inspectSaga('orders', '8')).toBeUndefined();
    await shared.close();
  }));

test('a limited list of sagas starts with the stuck ones, and a search reaches the others', () =>
  simulated(async (shared, env) => {
    const sagas = shared.sagas<boolean>('orders', [
      { name: 'pay', run: () => {} },
      {
        name: 'send',
        run: ({ input }) => (input ? sleep(env, 2000) : Promise.reject(new Error('no'))),
        attemptsMax: 1,
      },
    ]);
    const running = sagas.run('Running', true);
    await sagas.run('stuck', false);
    expect(await shared.openSagas(undefined, { limit: 1 })).toMatchObject([{ id: 'stuck' }]);
    expect(await shared.openSagas(undefined, { limit: 1, search: 'rUN' })).toMatchObject([{ id: 'Running' }]);
    await expect(shared.openSagas(undefined, { limit: 0 })).rejects.toMatchObject({ code: 'invalid-argument' });
    await running;
    await shared.close();
  }));

test('retries and drops dead letters', () =>
  simulated(async (shared, env) => {
    const outbox = shared.outbox('mail');
    await outbox.send(undefined, { key: 'ann', body: 1 }, { key: 'bob', body: 2 });
    const deliver = vi.fn().mockRejectedValueOnce(new Error('down')).mockRejectedValueOnce(new Error('down'));
    void outbox.relay(deliver, { attemptsMax: 1 });
    await sleep(env, 1000);
    expect(await shared.admin.dropDeadLetters('mail', 'ann')).toBe(1);
    expect(await shared.admin.redriveDeadLetters('mail', 'bob')).toBe(1);
    expect(await shared.admin.redriveDeadLetters('mail', 'eve')).toBe(0);
    await sleep(env, 1000);
    expect([deliver.mock.calls.slice(2).map(([{ key }]) => key), await shared.outboxes()]).toEqual([['bob'], []]);
    await shared.close();
  }));
