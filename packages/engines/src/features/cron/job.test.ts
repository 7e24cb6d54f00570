import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { observe } from '../../runtime/tracing/observe.ts';
import { WITHOUT_CODEC } from '../../runtime/values/values.ts';
import type { Job, JobHandler, JobOptions } from './job.ts';
import { JOB_PREFIX } from './job-record.ts';
import { encodeRecord } from './record-format.ts';

/** Runs `work` in one simulated process with an in-memory backend. */
async function simulated(work: (shared: Coordinator, env: Env, engine: MemoryBackend) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const run = node.call(async (env) => {
    const engine = new MemoryBackend(env);
    const shared = new Coordinator(engine, env);
    await work(shared, env, engine);
    await shared.close();
  });
  await world.settle(run, 36_000_000);
}

const MINUTE_MS = 60_000;

describe('a job', () => {
  test('gives each run a distinct scheduledAt, even if requested exactly at a scheduled time', () =>
    simulated(async (shared, env) => {
      const times: number[] = [];
      const job = await shared.cron('j', { everyMs: MINUTE_MS }, ({ scheduledAt }) => void times.push(+scheduledAt));
      await sleep(env, MINUTE_MS - (env.clock.wall() % MINUTE_MS));
      while (times.length < 3) await job.runNow().then(() => sleep(env, 0));
      await sleep(env, 1000);
      expect(times).toEqual([...new Set(times)]);
    }));

  test.each([1, 3])('can be run while paused after its process has crashed, with %i attempts', (attemptsMax) =>
    simulated(async (shared, env, engine) => {
      const orphan = { scheduledAt: 0, startedAt: 0, attempts: 1, outcome: 'running', token: '999' } as const;
      await engine.records.put(
        `${JOB_PREFIX}j`,
        encodeRecord(WITHOUT_CODEC, { schedule: '', doneUntil: 0, runs: [orphan], isPaused: true }),
        0n,
      );
      let runs = 0;
      const job = await shared.cron('j', { everyMs: MINUTE_MS, attemptsMax }, () => void runs++);
      expect(await job.runNow()).toBe(true);
      await sleep(env, 5 * MINUTE_MS);
      expect(runs).toBe(1);
    }),
  );

  test.each([
    [45_000, 45],
    [1, 10],
    [1e12, 3600],
  ])('whose error has a retryAfterMs of %d is retried after %d seconds', (retryAfterMs, seconds) =>
    simulated(async (shared, env) => {
      const times: number[] = [];
      const job = await shared.cron('x', { everyMs: 1e10, attemptsMax: 2, onError() {} }, () => {
        times.push(env.clock.monotonic());
        throw Object.assign(new Error('later'), { retryAfterMs });
      });
      await job.runNow();
      await sleep(env, 61 * MINUTE_MS);
      expect(Math.round((times[1]! - times[0]!) / 1000)).toBe(seconds);
    }),
  );

  test('that was declared inside a lock waits for that lock', () =>
    simulated(async (shared, env) => {
      const errors: unknown[] = [];
      await shared.lock('k').run(async () => {
        await shared.cron('x', { everyMs: 1000, onError: (error) => errors.push(error) }, () =>
          shared.lock('k').run(() => {}),
        );
        await sleep(env, 3000);
      });
      expect(errors).toEqual([]);
    }));

  test('is retried with increasing delays, and reports each failure', () =>
    simulated(async (shared, env) => {
      const [attempts, told]: [number[], unknown[]] = [[], []];
      const start = (Math.floor(env.clock.wall() / MINUTE_MS) + 1) * MINUTE_MS;
      const job = await shared.cron(
        'x',
        { everyMs: MINUTE_MS, attemptsMax: 3, onError: (error, run) => told.push([String(error), run?.outcome]) },
        ({ attempt, scheduledAt }) => {
          if (scheduledAt.getTime() > start) return;
          attempts.push(attempt, Math.round((env.clock.wall() - start) / 1000));
          throw new Error(`no paper ${attempt}`);
        },
      );
      await sleep(env, 2.5 * MINUTE_MS);
      expect(attempts).toEqual([1, 0, 2, 10, 3, 30]);
      expect(told).toEqual([
        ['Error: no paper 1', 'retrying'],
        ['Error: no paper 2', 'retrying'],
        ['Error: no paper 3', 'failed'],
      ]);
      const [next, failed] = await job.history();
      expect([next?.outcome, next?.attempts]).toEqual(['done', 1]);
      expect(failed).toMatchObject({ outcome: 'failed', attempts: 3, error: 'Error: no paper 3' });
    }));

  test.each([
    ['last', [0, 5, 6], 'done'],
    ['all', [0, 1, 2, 3, 4, 5, 6], 'done'],
    ['none', [0, 6], 'missed'],
  ] as const)('applies missed: %s after a run that took too long', (missed, expected, outcome) =>
    simulated(async (shared, env) => {
      const ran: number[] = [];
      let first: number | undefined;
      const job = await shared.cron('x', { everyMs: 5 * MINUTE_MS, missed }, async ({ scheduledAt }) => {
        first ??= scheduledAt.getTime();
        ran.push((scheduledAt.getTime() - first) / (5 * MINUTE_MS));
        if (ran.length === 1) await sleep(env, 27 * MINUTE_MS);
      });
      await sleep(env, 38 * MINUTE_MS);
      expect(ran).toEqual(expected);
      const fifth = (await job.history()).find((run) => run.scheduledAt.getTime() === first! + 25 * MINUTE_MS);
      expect(fifth?.outcome).toBe(outcome);
      expect(fifth?.missedSince?.getTime()).toBe(missed === 'all' ? undefined : first! + 5 * MINUTE_MS);
    }),
  );

  test('with missed: none skips a time that passed during a slightly long run', () =>
    simulated(async (shared, env) => {
      const ran: number[] = [];
      await shared.cron('x', { everyMs: 10_000, missed: 'none' }, async () => {
        ran.push(env.clock.wall() % 100_000);
        await sleep(env, 25_000);
      });
      await sleep(env, 95_000);
      expect(ran.map((at) => Math.floor((at - ran[0]! + 100_000) / 1000) % 100)).toEqual([0, 30, 60]);
    }));

  test('with a short interval moves to another instance soon after its runner stops', () =>
    simulated(async (shared, env, engine) => {
      const ran: string[] = [];
      const others = { a: shared, b: new Coordinator(engine, env) };
      const jobs = new Map<string, Job>();
      for (const [name, each] of Object.entries(others)) {
        const job = await each.cron('x', { everyMs: 300 }, async () => {
          ran.push(name);
          await sleep(env, 50);
        });
        jobs.set(name, job);
      }
      await sleep(env, 1500);
      const first = ran.at(-1)!;
      await jobs.get(first)!.stop();
      await sleep(env, 1500);
      expect(ran.at(-1)).not.toBe(first);
    }));

  test('that hangs is aborted after runMaxMs and then abandoned, so that later runs start', () =>
    simulated(async (shared, env, engine) => {
      const [ran, told]: [string[], unknown[]] = [[], []];
      const onError = (error: unknown, run?: { readonly outcome: string }): unknown => told.push([error, run?.outcome]);
      const options = { everyMs: MINUTE_MS, runMaxMs: 20_000, ttlMs: 5000, onError };
      let stoppedAfterMs = 0;
      for (const [name, each] of Object.entries({ a: shared, b: new Coordinator(engine, env) }))
        await each.cron('x', options, async ({ attempt, signal }) => {
          const since = env.clock.monotonic();
          ran.push(`${name}${attempt}`);
          if (ran.length > 1) return;
          signal.addEventListener('abort', () => {
            stoppedAfterMs = env.clock.monotonic() - since;
          });
          await new Promise(() => {});
        });
      await sleep(env, 1.9 * MINUTE_MS);
      expect(stoppedAfterMs).toBe(20_000);
      const late = { code: 'timed-out', message: 'cron job x exceeded its runMaxMs of 20000' };
      expect(told).toEqual([[expect.objectContaining(late), 'retrying']]);
      expect(ran.map((each) => each.slice(1))).toEqual(['1', '2', ...ran.slice(2).map(() => '1')]);
      expect(ran.length).toBeGreaterThan(1);
    }));

  test('that rejects after runMaxMs fails with the timeout, whatever its own error', () =>
    simulated(async (shared, env) => {
      const told: unknown[] = [];
      const options = { everyMs: MINUTE_MS, runMaxMs: 1000, attemptsMax: 1, onError: (e: unknown) => told.push(e) };
      const job = await shared.cron('x', options, async ({ signal }) => {
        while (!signal.aborted) await sleep(env, 10);
        throw Object.assign(new Error('cut off'), { retryAfterMs: 7 });
      });
      await sleep(env, MINUTE_MS + 2000);
      expect(told[0]).toMatchObject({ code: 'timed-out', retryAfterMs: 7, cause: { message: 'cut off' } });
      expect((await job.history()).at(-1)).toMatchObject({ outcome: 'failed', attempts: 1 });
    }));

  test('continues whatever its handler or onError throws', () =>
    simulated(async (shared, env) => {
      const warnings: string[] = [];
      const warn = (warning: Error): void => void warnings.push(warning.message);
      process.on('warning', warn);
      const thrown = [Object.create(null), undefined, new TypeError('fetch failed', { cause: new Error('no route') })];
      const onError = async (): Promise<void> => {
        throw new Error('no chat');
      };
      const job = await shared.cron('x', { everyMs: 1000, attemptsMax: 1, onError }, () => {
        if (thrown.length > 0) throw thrown.shift();
      });
      await sleep(env, 4500);
      await new Promise((resolve) => process.nextTick(resolve));
      process.off('warning', warn);
      expect((await job.history()).map(({ outcome, error }) => error ?? outcome)).toEqual([
        'done',
        'TypeError: fetch failed: no route',
        'undefined',
        'an object that cannot be shown',
      ]);
      expect(warnings).toEqual(Array(3).fill('onError of cron job x failed: no chat'));
    }));

  test('does not abort the signal of a handler that has returned', () =>
    simulated(async (shared, env) => {
      const aborted: (() => boolean[])[] = [];
      const job = await shared.cron('x', { everyMs: 365 * 1440 * MINUTE_MS }, ({ signal, held }) => {
        aborted.push(() => [signal.aborted, held.signal.aborted]);
      });
      await job.runNow();
      await sleep(env, MINUTE_MS);
      await job.stop();
      expect(aborted.map((read) => read())).toEqual([[false, true]]);
    }));

  test('can be stopped by its own handler, which then finishes', () =>
    simulated(async (shared, env) => {
      const seen: string[] = [];
      const job: Job = await shared.cron('x', { everyMs: MINUTE_MS }, async ({ signal }) => {
        seen.push('begun');
        await job.stop();
        await job.stop();
        seen.push(signal.aborted ? 'told to stop' : 'not told');
        await sleep(env, 100);
        // Work that the handler left behind is no longer part of the run.
        void sleep(env, 100).then(async () => {
          await job.stop();
          seen.push('over');
        });
      });
      await sleep(env, 5 * MINUTE_MS);
      expect(seen).toEqual(['begun', 'told to stop', 'over']);
      expect(await job.history()).toMatchObject([{ outcome: 'done', attempts: 1 }]);
    }));

  test('that is stopped is taken over by another instance without using an attempt', () =>
    simulated(async (shared, env, engine) => {
      const other = new Coordinator(engine, env);
      const seen: unknown[] = [];
      const options = { everyMs: 60 * MINUTE_MS, attemptsMax: 2 };
      const work =
        (name: string): JobHandler<never> =>
        async ({ attempt, signal, scheduledAt }) => {
          seen.push([name, attempt, scheduledAt.getTime()]);
          while (name === 'first' && !signal.aborted) await sleep(env, 100);
          signal.throwIfAborted();
        };
      await shared.cron('x', options, work('first'));
      await sleep(env, 61 * MINUTE_MS);
      const job = await other.cron('x', options, work('second'));
      await shared.close();
      await sleep(env, MINUTE_MS);
      const at = (seen[0] as unknown[])[2];
      expect(seen).toEqual([
        ['first', 1, at],
        ['second', 1, at],
      ]);
      expect(await job.history()).toMatchObject([{ outcome: 'done', attempts: 1 }]);
      await job.stop();
    }));

  test('with one attempt is not restarted after an interruption, and reports it', () =>
    simulated(async (shared, env, engine) => {
      const other = new Coordinator(engine, env);
      const [begun, told]: [unknown[], unknown[]] = [[], []];
      const onError: JobOptions['onError'] = (error, run) => told.push([(error as Error).message, run?.outcome]);
      const options = { everyMs: 60 * MINUTE_MS, attemptsMax: 1, onError };
      const work: JobHandler<never> = async ({ signal, scheduledAt }) => {
        begun.push(scheduledAt.getTime());
        while (!signal.aborted) await sleep(env, 100);
        signal.throwIfAborted();
      };
      await shared.cron('x', options, work);
      await sleep(env, 61 * MINUTE_MS);
      const job = await other.cron('x', options, work);
      await shared.close();
      await sleep(env, 10 * MINUTE_MS);
      expect(begun).toHaveLength(1);
      expect(told).toEqual([['the coordinator is closing or has been closed', 'failed']]);
      expect(await job.history()).toMatchObject([{ outcome: 'failed', attempts: 1 }]);
      await sleep(env, 50 * MINUTE_MS);
      expect(begun).toEqual([begun[0], (begun[0] as number) + 60 * MINUTE_MS]);
      await other.close();
    }));

  test('with one attempt is left to another instance if it is stopped before the handler starts', () =>
    simulated(async (shared, env, engine) => {
      const other = new Coordinator(engine, env);
      const begun: string[] = [];
      const options = { everyMs: 60 * MINUTE_MS, attemptsMax: 1 };
      const first = await shared.cron('x', options, () => begun.push('first'));
      const put = engine.records.put.bind(engine.records);
      engine.records.put = (key, value, revision, under) => {
        if (under !== undefined) void first.stop();
        return put(key, value, revision, under);
      };
      await sleep(env, 61 * MINUTE_MS);
      engine.records.put = put;
      const job = await other.cron('x', options, () => begun.push('second'));
      await sleep(env, MINUTE_MS);
      expect(begun).toEqual(['second']);
      expect(await job.history()).toMatchObject([{ outcome: 'done', attempts: 1 }]);
      await other.close();
    }));

  test.each([
    ['an older version interrupted without counting the attempt', { attempts: 0 }],
    ['failed while more attempts were allowed', { attempts: 1, error: 'Error: no paper' }],
  ])('with one attempt does not restart a run that %s', (_, left) =>
    simulated(async (shared, env, engine) => {
      const begun: number[] = [];
      const options = { everyMs: 60 * MINUTE_MS, attemptsMax: 1, onError: () => {} };
      const job = await shared.cron('x', options, ({ scheduledAt }) => begun.push(scheduledAt.getTime()));
      const kept = await engine.records.get('job/x');
      const record = JSON.parse(new TextDecoder().decode(kept!.value));
      const at = record.doneUntil;
      const run = { scheduledAt: at, startedAt: at, endedAt: at, outcome: 'retrying', retryAt: at, ...left };
      const changed = new TextEncoder().encode(JSON.stringify({ ...record, runs: [run] }));
      await engine.records.put('job/x', changed, kept!.revision);
      await sleep(env, 2 * MINUTE_MS);
      expect(begun).not.toContain(at);
      expect((await job.history()).at(-1)).toMatchObject({ outcome: 'failed', ...left });
    }),
  );

  test('whose process crashed in the last attempt is marked as failed and reported by the next instance', () =>
    simulated(async (shared, env, engine) => {
      const told: unknown[] = [];
      const options: JobOptions = {
        everyMs: 60 * MINUTE_MS,
        attemptsMax: 1,
        onError: (error) => told.push(String(error)),
      };
      const job = await shared.cron('x', options, () => {});
      const kept = await engine.records.get('job/x');
      const record = JSON.parse(new TextDecoder().decode(kept!.value));
      const run = {
        scheduledAt: record.doneUntil,
        startedAt: record.doneUntil,
        attempts: 1,
        outcome: 'running',
        token: '7',
      };
      const changed = new TextEncoder().encode(JSON.stringify({ ...record, runs: [run] }));
      const counted: string[] = [];
      using _ = observe((kind) => (outcome) => void counted.push(`${kind} ${outcome}`));
      await engine.records.put('job/x', changed, kept!.revision);
      await sleep(env, 2 * MINUTE_MS);
      expect(told).toEqual([
        'Error: the process running it exited, or was disconnected or blocked for longer than ttlMs',
      ]);
      expect(counted).toContain('job.run failed');
      expect(await job.history()).toMatchObject([{ outcome: 'failed', attempts: 1 }]);
    }));

  test('that a wrong clock has recorded as run in the future reports why it does not run', () =>
    simulated(async (shared, env, engine) => {
      const told: unknown[] = [];
      const now = engine.now.bind(engine);
      engine.now = async () => (await now()) + 1000 * 24 * 60 * MINUTE_MS;
      await (await shared.cron('x', { everyMs: MINUTE_MS }, () => {})).stop();
      engine.now = now;
      await shared.cron('x', { everyMs: MINUTE_MS, onError: (error) => told.push(String(error)) }, () => {});
      await sleep(env, 5 * MINUTE_MS);
      expect(told).toEqual([
        expect.stringContaining('a clock was wrong. It resumes at that time, or when you delete the record job/x'),
      ]);
    }));

  test('keeps historyMax runs, and lists them', () =>
    simulated(async (shared, env) => {
      await shared.cron('x', { everyMs: 1000, historyMax: 3 }, () => {});
      await sleep(env, 10_000);
      const jobs = await shared.cronJobs();
      expect(jobs.map(({ name, runs }) => [name, runs.length])).toEqual([['x', 3]]);
      const times = jobs[0]!.runs.map(({ scheduledAt }) => scheduledAt.getTime());
      expect(times).toEqual([times[0]!, times[0]! - 1000, times[0]! - 2000]);
    }));

  test('runs on runNow(), which also starts a pending retry immediately', () =>
    simulated(async (shared, env) => {
      const attempts: number[] = [];
      const job = await shared.cron('x', { everyMs: 60 * MINUTE_MS, onError: () => {} }, async ({ attempt }) => {
        attempts.push(attempt);
        expect(await job.runNow()).toBe(false);
        if (attempts.length === 2) throw new Error('no paper');
      });
      for (const expected of [[1], [1, 1], [1, 1, 2]]) {
        expect(await job.runNow()).toBe(true);
        await sleep(env, 1000);
        expect(attempts).toEqual(expected);
      }
      await sleep(env, 60 * MINUTE_MS);
      expect(attempts).toEqual([1, 1, 2, 1]);
      expect((await job.history()).map(({ outcome }) => outcome)).toEqual(['done', 'done', 'done']);
    }));

  test('that is paused starts only requested runs on any instance, and applies missed when resumed', () =>
    simulated(async (shared, env, engine) => {
      const ran: number[] = [];
      const options = { everyMs: 10 * MINUTE_MS, onError: () => {} };
      const work = (): void => {
        ran.push(Math.floor(env.clock.wall() / MINUTE_MS));
        if (ran.length === 1) throw new Error('no paper');
      };
      const job = await shared.cron('x', options, work);
      const other = new Coordinator(engine, env);
      await other.cron('x', options, work);
      await job.runNow();
      await sleep(env, 1000);
      await job.pause();
      expect(await shared.cronJobs()).toMatchObject([{ name: 'x', isPaused: true }]);
      await sleep(env, 35 * MINUTE_MS);
      expect(ran).toHaveLength(1);
      await job.runNow();
      await sleep(env, 1000);
      expect(ran).toHaveLength(2);
      await sleep(env, 20 * MINUTE_MS);
      expect(ran).toHaveLength(2);
      await job.resume();
      await sleep(env, 2 * MINUTE_MS);
      expect(ran).toHaveLength(3);
      expect((await job.history())[0]).toHaveProperty('missedSince');
      expect((await shared.cronJobs())[0]).not.toHaveProperty('isPaused');
      await other.close();
    }));

  test('does not catch up on earlier times after a schedule change', () =>
    simulated(async (shared, env) => {
      const old = await shared.cron('x', { everyMs: 60 * MINUTE_MS }, () => {});
      await sleep(env, 90 * MINUTE_MS);
      await old.stop();
      await sleep(env, 5 * MINUTE_MS);
      let ran = 0;
      await shared.cron('x', { everyMs: 7 * MINUTE_MS }, () => ran++);
      await sleep(env, 1000);
      expect(ran).toBe(0);
      await sleep(env, 7 * MINUTE_MS);
      expect(ran).toBe(1);
    }));

  test.each<[Partial<JobOptions>, string]>([
    [{ missed: 'some' as never }, "missed must be 'last', 'all' or 'none', not 'some'"],
    [{ attemptsMax: 0 }, 'attemptsMax must be an integer from 1 to 1000, not 0'],
    [{ concurrentMax: 0 }, 'concurrentMax must be an integer >= 1, not 0'],
    [{ historyMax: 1.5 }, 'historyMax must be an integer from 1 to 1000, not 1.5'],
  ])('rejects %o with the reason', (options, message) =>
    simulated(async (shared) => {
      await expect(shared.cron('x', { everyMs: 1, ...options }, () => {})).rejects.toThrow(message);
    }),
  );
});

test('a slow pause() is not overtaken by a later resume()', () =>
  simulated(async (shared, env, { records }) => {
    let runs = 0;
    const job = await shared.cron('x', { everyMs: MINUTE_MS }, () => void runs++);
    const [put, delays] = [records.put.bind(records), [100]];
    records.put = (...all) => sleep(env, delays.pop() ?? 0).then(() => put(...all));
    await Promise.all([job.pause(), sleep(env, 10).then(() => job.resume())]);
    await sleep(env, 3 * MINUTE_MS);
    expect(runs).toBeGreaterThan(1);
  }));
