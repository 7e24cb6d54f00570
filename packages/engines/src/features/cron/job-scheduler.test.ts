import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/port-link.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const everyMs = 60_000;

test('a job does not start if another instance pauses it after its record was prefetched', () =>
  simulated(async (shared, env) => {
    const work = vi.fn();
    const other = await shared.cron('x', { everyMs }, work);
    await other.stop();
    await shared.cron('x', { everyMs }, work);
    await sleep(env, everyMs - (env.clock.wall() % everyMs) - 100);
    await other.pause();
    await sleep(env, 5000);
    expect(work).not.toHaveBeenCalled();
  }));

test('the retryAfterMs of an error applies even if the instance was stopping', () =>
  simulated(async (shared, env) => {
    const first = await shared.cron('x', { everyMs: 1e10 }, async () => {
      await sleep(env, 1000);
      throw Object.assign(new Error('later'), { retryAfterMs: 30_000 });
    });
    await first.runNow();
    await sleep(env, 100);
    await first.stop();
    const work = vi.fn();
    await shared.cron('x', { everyMs: 1e10 }, work);
    await sleep(env, 29_000);
    expect(work).not.toHaveBeenCalled();
    await sleep(env, 2000);
    expect(work).toHaveBeenCalledOnce();
  }));

test('a time that passes during an outage counts as missed', () =>
  simulated(async (shared, env, engine) => {
    const work = vi.fn();
    const job = await shared.cron('x', { everyMs: 10 * everyMs, missed: 'none' }, work);
    const silent = vi.spyOn(engine.records, 'get').mockReturnValue(new Promise(() => {}));
    await sleep(env, 14 * everyMs - (env.clock.wall() % (10 * everyMs)));
    silent.mockRestore();
    await sleep(env, everyMs);
    expect(await job.history()).toMatchObject([{ outcome: 'missed' }]);
    expect(work).not.toHaveBeenCalled();
  }));

test('warns if all scheduled times are in the past', async () => {
  await using shared = memory();
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await shared.cron('x', { cron: '0 0 3 * * * 1999', timeZone: 'UTC' }, () => {});
  expect(warn.mock.calls).toMatchObject([[expect.stringContaining('1999'), { code: 'QUORATE_JOB' }]]);
});

test("onError receives the handler's own error even if the result cannot be recorded", () =>
  simulated(async (shared, env, engine) => {
    const [onError, error] = [vi.fn(), new Error('mine')];
    const job = await shared.cron('x', { everyMs: 1e10, attemptsMax: 1, onError }, () => {
      vi.spyOn(engine.records, 'put').mockRejectedValue(new EngineError('unavailable', 'away'));
      throw error;
    });
    await job.runNow();
    await sleep(env, 1000);
    await job.stop();
    expect(onError.mock.calls).toMatchObject([[error, { outcome: 'failed', error: expect.stringContaining('mine') }]]);
  }));

test('a run that is handed over at close does not make the next one missed', () =>
  simulated(async (shared, env, engine) => {
    let closed: Promise<void> | undefined;
    for (const each of [new Coordinator(engine, env), new Coordinator(engine, env)])
      await each.cron('x', { everyMs: 5000, missed: 'none' }, async ({ signal }) => {
        await sleep(env, 200);
        closed ??= each.close();
        await sleep(env, 100);
        signal.throwIfAborted();
      });
    await sleep(env, 17_000);
    await closed;
    const [job] = await shared.cronJobs();
    expect(job!.runs.slice(-3).map(({ outcome }) => outcome)).toEqual(['done', 'done', 'done']);
  }));

test('refuses two concurrent schedules for one job, but not consecutive ones', async () => {
  await using shared = memory();
  const work = (): void => {};
  await (await shared.cron('x', { everyMs: 1e9 }, work)).stop();
  await shared.cron('x', { everyMs: 2e9 }, work);
  await expect(shared.cron('x', { everyMs: 3e9 }, work)).rejects.toThrow('hotReload');
  expect(await shared.cronJobs()).toHaveLength(1);
});

test.each([8000, 8500, 15_000, 22_000, 40_000, 50_000])(
  'a run that ends during an outage of %i ms is not repeated',
  (awayMs) =>
    simulated(async (_, env, engine) => {
      const link = new PortLink();
      const work = vi.fn(() => sleep(env, 2000));
      for (let i = 0; i < 8; i++)
        await new Coordinator(link.before(engine), env).cron('x', { everyMs: 2 * everyMs }, work);
      while (work.mock.calls.length === 0) await sleep(env, 500);
      await sleep(env, 500);
      link.set('cut');
      await sleep(env, awayMs);
      link.set('pass');
      await sleep(env, 30_000);
      expect(work).toHaveBeenCalledOnce();
    }),
);

test.each([
  [4000, 'done', 0],
  [30_000, 'running', 1],
])('a run that ends during an outage of %i ms while closing is recorded as %s', (awayMs, outcome, errors) =>
  simulated(async (other, env, engine) => {
    const [link, onError] = [new PortLink(), vi.fn()];
    const shared = new Coordinator(link.before(engine), env);
    const job = await shared.cron('x', { everyMs: 1e10, onError }, () => link.set('cut'));
    await job.runNow();
    await sleep(env, 100);
    await Promise.all([shared.close(), sleep(env, awayMs).then(() => link.set('pass'))]);
    expect(await other.cronJobs()).toMatchObject([{ runs: [{ outcome }] }]);
    expect(onError).toHaveBeenCalledTimes(errors);
  }),
);

test('a run whose lease is lost before it starts uses no attempt', () =>
  simulated(async (shared, env, engine) => {
    const work = vi.fn();
    await shared.cron('x', { everyMs, attemptsMax: 1, ttlMs: 1000 }, work);
    const put = engine.records.put.bind(engine.records);
    await new Promise((resolve) => {
      vi.spyOn(engine.records, 'put').mockImplementationOnce(async (...given) => {
        const answer = await put(...given);
        engine.leases.forget();
        resolve(await sleep(env, 2000));
        return answer;
      });
    });
    await sleep(env, 5000);
    expect(work).toHaveBeenCalledOnce();
  }));

test('a time that passes during an outage is caught up, even after an instance with another schedule has come and gone', () =>
  simulated(async (shared, env, backend) => {
    const { records } = backend;
    const hourMs = 60 * everyMs;
    await sleep(env, hourMs - (env.clock.wall() % hourMs) + 5 * everyMs);
    const work = vi.fn();
    await shared.cron('x', { everyMs: hourMs }, work);
    await (await new Coordinator(backend, env).cron('x', { everyMs: hourMs / 2 }, work)).stop();
    await sleep(env, 50 * everyMs);
    const away = vi.spyOn(records, 'get').mockRejectedValue(new EngineError('unavailable', 'away'));
    await sleep(env, 10 * everyMs);
    away.mockRestore();
    await sleep(env, everyMs);
    expect(work.mock.calls.map(([{ scheduledAt }]) => scheduledAt.getUTCMinutes())).toEqual([0]);
  }));

test('the end time of a run is correct although its claim was slow', () =>
  simulated(async (shared, env, { records }) => {
    const work = vi.fn(() => env.clock.wall());
    const job = await shared.cron('x', { everyMs }, work);
    const put = records.put.bind(records);
    vi.spyOn(records, 'put').mockImplementationOnce((...given) => put(...given).finally(() => sleep(env, 3000)));
    await sleep(env, everyMs + 4000);
    expect((await job.history()).at(-1)?.endedAt?.getTime()).toBeCloseTo(work.mock.results[0]!.value, -1);
  }));

test('a late response with the server time does not shorten the retry delay', () =>
  simulated(async (shared, env, engine) => {
    const begun: number[] = [];
    await shared.cron('x', { everyMs, retryDelayMs: () => 5000, attemptsMax: 2, onError() {} }, () => {
      begun.push(env.clock.monotonic());
      throw new Error('no');
    });
    await sleep(env, everyMs - (env.clock.wall() % everyMs) - 100);
    vi.spyOn(engine, 'now').mockImplementationOnce(async () => {
      const now = env.clock.wall();
      await sleep(env, 3000);
      return now;
    });
    await sleep(env, 20_000);
    expect(begun[1]! - begun[0]!).toBeCloseTo(5000, -2);
  }));

test('concurrent runNow calls cause one write and one run', () =>
  simulated(async (shared, env, { records }) => {
    const work = vi.fn();
    const job = await shared.cron('x', { everyMs: 1e10 }, work);
    const put = vi.spyOn(records, 'put');
    expect(await Promise.all(Array.from({ length: 50 }, () => job.runNow()))).not.toContain(false);
    await sleep(env, 1000);
    // The other two writes are the claim and the result.
    expect(put).toHaveBeenCalledTimes(3);
    expect(work).toHaveBeenCalledOnce();
  }));

test.each(['history', 'pause', 'runNow'] as const)('%s of hundreds of jobs concurrently does not time out', (call) =>
  simulated(async (shared, env, { records }) => {
    const jobs = await Promise.all(
      Array.from({ length: 400 }, (_, i) => shared.cron(`${i}`, { everyMs: 1e10 }, () => {})),
    );
    await sleep(env, 1000);
    const get = records.get.bind(records);
    let queue = Promise.resolve();
    vi.spyOn(records, 'get').mockImplementation((key) => {
      queue = queue.then(() => sleep(env, 20));
      return queue.then(() => get(key));
    });
    await expect(Promise.all(jobs.map((job) => job[call]()))).resolves.toHaveLength(400);
  }),
);

test('a job continues when its history exceeds the record size, even if the backend then disconnects', () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    const spy = vi.spyOn(records, 'put').mockImplementation((key, value, ...rest) => {
      if (value!.length <= 40_000) return put(key, value, ...rest);
      spy.mockRejectedValueOnce(new EngineError('unavailable', 'write EPIPE'));
      return Promise.reject(new EngineError('refused', 'too large', { reason: 'too-large' }));
    });
    const work = vi.fn().mockRejectedValue(new Error('x'.repeat(500)));
    await shared.cron('x', { everyMs: 1000, historyMax: 1000, attemptsMax: 1, onError() {} }, work);
    await sleep(env, 200_500);
    expect(work.mock.calls.length).toBeGreaterThanOrEqual(200);
  }));

test('runNow() causes one run even if its write is sent again after that run has ended', () =>
  simulated(async (shared, env, { records }) => {
    const work = vi.fn();
    const job = await shared.cron('x', { everyMs: 1e12, timeoutMs: 200_000 }, work);
    const put = records.put.bind(records);
    vi.spyOn(records, 'put').mockImplementationOnce(async (...given) => {
      await put(...given);
      while (work.mock.calls.length === 0) await sleep(env, 1000);
      return put(...given);
    });
    expect(await job.runNow()).toBe(true);
    await sleep(env, 120_000);
    expect(work).toHaveBeenCalledOnce();
  }));
