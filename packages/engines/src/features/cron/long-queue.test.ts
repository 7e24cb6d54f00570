import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('ends of many jobs that stand in a long queue do not make it ever longer', () =>
  simulated(async (shared, env, { records }) => {
    const ended = sleep(env, 5000);
    const declare = (i: number) => shared.job(`j${i}`, { everyMs: 1e10, onError() {} }, () => ended);
    const jobs = await Promise.all(Array.from({ length: 500 }, (_, i) => declare(i)));
    await Promise.all(jobs.map((job) => job.runNow()));
    await sleep(env, 4000);
    const [get, put] = [records.get.bind(records), records.put.bind(records)];
    let [queue, waiting] = [Promise.resolve(), 0];
    const inLine = <T>(ask: () => Promise<T>): Promise<T> => {
      waiting += 1;
      queue = queue.then(() => sleep(env, 25));
      return queue.then(ask).finally(() => waiting--);
    };
    records.get = (...given) => inLine(() => get(...given));
    records.put = (...given) => inLine(() => put(...given));
    await sleep(env, 120_000);
    Object.assign(records, { get, put });
    expect(waiting).toBeLessThan(100);
    for (const job of jobs) expect(await job.history()).toMatchObject([{ outcome: 'done', attempts: 1 }]);
  }));
