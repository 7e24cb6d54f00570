import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { PortLink } from '../../conformance/port-link.ts';
import { Coordinator } from '../../coordinator.ts';
import type { AcquireRequest } from '../../ports/backend.ts';
import type { RecordReplacement } from '../../ports/record-store.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { JobContext } from './options.ts';

test.each([
  [5000, 1, 5],
  [600_000, 0, 30],
])('with jobsMs %d, a run of 30 s restarts %i times and close takes %i s', (jobsMs, again, seconds) =>
  simulated(async (other, env, engine) => {
    const shared = new Coordinator<never>(engine, env);
    const work = async ({ signal }: JobContext<never>): Promise<void> => {
      await sleep(env, 30_000, signal);
      await shared.lock('report').run(() => {});
    };
    await (await shared.cron('x', { everyMs: 1e10 }, work)).runNow();
    await sleep(env, 100);
    const [elsewhere, next] = [vi.fn(), vi.fn()];
    await other.cron('x', { everyMs: 1e10 }, elsewhere);
    await shared.cron('y', { everyMs: 1000 }, next);
    const since = env.clock.monotonic();
    await Promise.all([shared.close({ jobsMs }), shared.close()]);
    expect(Math.round((env.clock.monotonic() - since) / 1000)).toBe(seconds);
    await sleep(env, 60_000);
    expect(elsewhere).toHaveBeenCalledTimes(again);
    expect(next).not.toHaveBeenCalled();
  }),
);

test('a run is left to another instance if the response to its claim is lost at close', () =>
  simulated(async (other, env, engine) => {
    const shared = new Coordinator<never>(engine, env);
    const [work, options] = [vi.fn(), { everyMs: 60_000, attemptsMax: 1 }];
    await shared.cron('x', options, work);
    const put = engine.records.put.bind(engine.records);
    await new Promise((resolve) => {
      vi.spyOn(engine.records, 'put').mockImplementationOnce(async (...given) => {
        await put(...given);
        resolve(shared.close());
        throw new EngineError('unavailable', 'no answer');
      });
    });
    const job = await other.cron('x', options, work);
    await sleep(env, 20_000);
    expect(await job.history()).toMatchObject([{ outcome: 'done' }]);
    expect(work).toHaveBeenCalledOnce();
  }));

test.each([
  [{ jobsMs: 300_000 }, 30_000],
  [{}, 9200],
])('close(%j) waits through an outage of %i ms to record the result of a run', (options, awayMs) =>
  simulated(async (other, env, engine) => {
    const link = new PortLink();
    const shared = new Coordinator(link.before(engine), env);
    await (await shared.cron('x', { everyMs: 1e10 }, () => link.set('cut'))).runNow();
    await sleep(env, 100);
    void sleep(env, awayMs).then(() => link.set('pass'));
    await shared.close(options);
    expect(await other.cronJobs()).toMatchObject([{ runs: [{ outcome: 'done' }] }]);
  }),
);

test('an unrecorded result is reported once, before close resolves', () =>
  simulated(async (_other, env, engine) => {
    const [link, onError] = [new PortLink(), vi.fn()];
    const shared = new Coordinator(link.before(engine), env);
    await (await shared.cron('x', { everyMs: 1e10, onError }, () => link.set('cut'))).runNow();
    await sleep(env, 100);
    await shared.close({ timeoutMs: 1000 });
    expect(String(onError.mock.calls)).toContain('may run again');
    await sleep(env, 60_000);
    expect(onError).toHaveBeenCalledOnce();
  }));

test('another instance soon continues an interrupted run, however long the TTL', () =>
  simulated(async (shared, env, engine) => {
    const options = { everyMs: 86_400_000, ttlMs: 1_800_000 };
    const job = await shared.cron('report', options, async ({ signal }) => {
      await new Promise((_resolve, reject) => signal.addEventListener('abort', reject));
    });
    await job.runNow();
    await sleep(env, 1000);
    const [other, work] = [new Coordinator(engine, env), vi.fn()];
    await other.cron('report', options, work);
    await sleep(env, 1000);
    await shared.close();
    await sleep(env, 11_000);
    expect(work).toHaveBeenCalledOnce();
    await other.close();
  }));

test('retried results of many jobs do not keep lengthening a slow request queue', () =>
  simulated(async (shared, env, { records }) => {
    const ended = sleep(env, 5000);
    const declare = (i: number) => shared.cron(`j${i}`, { everyMs: 1e10, onError() {} }, () => ended);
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

test.each([
  { lost: 'none', batches: ['acquireEach 20', 'replaceEach 20'] },
  { lost: 'acquireEach' },
  { lost: 'replaceEach' },
])('twenty jobs that are due together share requests and run once if the lost response is $lost', ({ lost, batches }) =>
  simulated(async (other, env, engine) => {
    const sent: string[] = [];
    const batch =
      <Item, Result>(method: string, each: (item: Item) => Promise<Result>) =>
      async (items: readonly Item[]): Promise<Result[]> => {
        const isLost = method === lost && !sent.some((earlier) => earlier.startsWith(method));
        sent.push(`${method} ${items.length}`);
        const results = await Promise.all(items.map(each));
        if (isLost) throw new EngineError('unavailable', 'no response', { outcome: 'unknown' });
        return results;
      };
    const { leases, records } = engine;
    Object.assign(leases, { acquireEach: batch('acquireEach', (each: AcquireRequest) => leases.acquire(each)) });
    Object.assign(records, {
      getEach: (keys: readonly string[]) => Promise.all(keys.map((key) => records.get(key))),
      replaceEach: batch('replaceEach', async ({ key, value, ifRevision, under }: RecordReplacement) => {
        const { stored, revision } = await records.put(key, value, ifRevision, under);
        return stored ? revision : undefined;
      }),
    });
    const now = engine.now.bind(engine);
    Object.assign(engine, { now: () => sleep(env, 1).then(now) });
    const shared = new Coordinator<never>(engine, env);
    const everyMs = 3_600_000;
    await sleep(env, 2 * everyMs - (env.clock.wall() % everyMs) - 10_000);
    const work = vi.fn();
    for (let job = 0; job < 20; job++) await shared.cron(`job ${job}`, { everyMs }, work);
    await sleep(env, 30_000);
    expect(work).toHaveBeenCalledTimes(20);
    const runs = (await other.cronJobs()).flatMap((job) => job.runs);
    expect(runs).toMatchObject(Array(20).fill({ outcome: 'done', attempts: 1 }));
    if (batches !== undefined) expect(sent.slice(0, 2)).toEqual(batches);
  }),
);
