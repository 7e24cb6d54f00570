import { describe, expect, expectTypeOf, test, vi } from 'vitest';
import { sleep } from '../../runtime/async/time.ts';
import type { QueueSchema } from '../queue-jobs/schema.ts';
import type { QueueBatchJob } from './job.ts';
import { entries, never, simulated } from './queue.fixture.ts';

test('bad input is refused, and nothing is half-added', () =>
  simulated(async (open) => {
    const { queue, shared } = open();
    const circular: unknown[] = [];
    circular.push(circular);
    const calls = [
      () => queue.add(undefined),
      () => queue.add(Symbol()),
      () => queue.add('x'.repeat(2 ** 20)),
      () => queue.add(1, { delay: 5 } as never),
      () => queue.add(1, { priority: 1.5 }),
      () => queue.add(1, { runAt: new Date(Number.NaN) }),
      () => queue.add(1, { debounce: true }),
      () => queue.add(1, { debounce: true, dedupeKey: 'd', key: 'k', keyConcurrentMax: 2 }),
      () => queue.add(1, { dedupeKey: 'd', whenUsed: 'refuse' }),
      () => queue.add(1, { id: 'x', whenUsed: 'skip' as never }),
      () => queue.add(1, { key: 'quorate/debounce/x' }),
      () => queue.redriveAll({ key: undefined as never }),
      () => queue.add(1, { keyConcurrentMax: 2 }),
      () => queue.addMany([{ data: 1 }, { data: new WeakMap() }]),
      () => queue.addMany([{ data: 1 }, undefined as never]),
      () => queue.addMany(entries(10_001)),
      () => queue.addMany(Array(22).fill({ data: '€'.repeat(2 ** 18) })),
      () => queue.add(circular),
      () => queue.addMany([{ data: 1 }, { data: 2, tx: {} } as never]),
      () => queue.counts({ limit: 0 }),
      () => shared.queues({ max: 1 } as never),
      () => queue.result(7 as never),
      async () => queue.workBatches(() => {}, { sizeMax: 0 }),
      async () => shared.queue('q', { schema: { parse() {} } as never }),
      () => queue.purge('waiting' as never),
      () => queue.list('dead', { cursor: 'x' }),
      async () => queue.work(() => {}, { concurrency: 2 } as never),
      async () => Reflect.apply(shared.queue, shared, ['q', { concurrentMax: 2 }]),
    ];
    for (const call of calls) await expect(call(), String(call)).rejects.toMatchObject({ code: 'invalid-argument' });
    expect((await queue.counts()).waiting).toBe(0);
  }));

test('a failing job is retried with growing delays, dead-lettered, and can be redriven', () =>
  simulated(async (open, env) => {
    const { queue, warnings } = open();
    const times: number[] = [];
    queue.work(() => (times.push(env.clock.monotonic()) <= 4 ? Promise.reject(new Error('no')) : 'done'));
    const id = await queue.add(1, { attemptsMax: 4 });
    await expect(queue.result(id)).rejects.toMatchObject({ code: 'refused', reason: 'job-failed' });
    expect(times[3]! - times[2]!).toBeGreaterThan(2 * (times[1]! - times[0]!));
    expect(await queue.get(id)).toMatchObject({ state: 'dead', attempts: 4, error: 'no' });
    expect(warnings).toEqual(['QUORATE_QUEUE', 'QUORATE_QUEUE']);
    expect(await queue.redrive(id)).toBe(true);
    expect(await queue.result(id)).toBe('done');
  }));

test('a permanent error and a timeout end the attempt, and an unserialisable result does not fail it', () =>
  simulated(async (open) => {
    const { queue } = open();
    let signal: AbortSignal | undefined;
    queue.work((job) => {
      if (job.data === 'permanent') throw Object.assign(new Error('bad address'), { retryable: false });
      if (job.data === 'symbol') return Symbol();
      signal = job.signal;
      return never();
    });
    const ids = await queue.addMany([{ data: 'permanent' }, { data: 'hangs', runMaxMs: 30_000, attemptsMax: 1 }]);
    for (const id of ids) {
      await expect(queue.result(id)).rejects.toMatchObject({ reason: 'job-failed' });
      expect(await queue.get(id)).toMatchObject({ attempts: 1, crashes: 0 });
    }
    expect(signal?.reason).toMatchObject({ code: 'timed-out' });
    const id = await queue.add('symbol');
    await expect(queue.result(id)).rejects.toMatchObject({ code: 'invalid-argument', outcome: 'applied' });
    expect(await queue.get(id)).toMatchObject({ state: 'completed', attempts: 1 });
  }));

test('an idle worker starts a job without polling, and a delayed one on time', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    queue.work(() => env.clock.monotonic(), { pollMs: 60_000 });
    await sleep(env, 100);
    for (const delayMs of [0, 2500]) {
      const addedAt = env.clock.monotonic();
      expect(await queue.result(await queue.add(1, { delayMs }))).toBeCloseTo(addedAt + delayMs);
    }
  }));

test('close() returns interrupted and hanging jobs without spending attempts', () =>
  simulated(async (open, env) => {
    const [{ queue, shared }, other] = [open(), open()];
    const ids = await queue.addMany([{ data: 500 }, { data: 60_000 }, { data: 'hangs' }, { data: 1 }]);
    queue.work(({ data, signal }) => (data === 'hangs' ? never() : sleep(env, data as number, signal)), {
      concurrentMax: 3,
    });
    await sleep(env, 10);
    await shared.close({ jobsMs: 1000, timeoutMs: 1000 });
    const jobs = await Promise.all(ids.map((id) => other.queue.get(id)));
    expect(jobs.map((job) => `${job?.state} ${job?.attempts}`)).toEqual(['completed 1', ...Array(3).fill('waiting 0')]);
    expect(() => queue.work(() => {})).toThrow(expect.objectContaining({ code: 'closed' }));
  }));

test('a partitioned worker is interrupted before its job runs elsewhere, and its late result is rejected', () =>
  simulated(async (open, env) => {
    const [first, second] = [open(), open()];
    const id = await first.queue.add(1);
    let signal: AbortSignal | undefined;
    first.queue.work((job) => {
      signal = job.signal;
      return sleep(env, 15_000).then(() => 'stale');
    });
    await sleep(env, 10);
    first.link.set('cut');
    second.queue.work(async () => {
      const { aborted } = signal!;
      first.link.set('pass');
      await sleep(env, 20_000);
      return aborted;
    });
    expect(await second.queue.result(id)).toBe(true);
    expect(first.warnings).toContain('QUORATE_QUEUE');
  }));

test('jobs that were prefetched behind a slow one go to another worker', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    await queue.addMany(entries(100));
    queue.work(({ data }) => (data === 50 ? never() : undefined), { concurrentMax: 1 });
    await sleep(env, 10);
    expect((await queue.counts()).running).toBeGreaterThan(1);
    open().queue.work(() => {});
    await sleep(env, 2000);
    expect(await queue.counts()).toMatchObject({ completed: 99, running: 1 });
  }));

test('finished jobs are deleted after keepMs, and result() then reports that', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    const worker = queue.work(() => 1, { keepMs: 60_000 });
    const id = await queue.add(1);
    await sleep(env, 80_000);
    await expect(queue.result(id)).rejects.toMatchObject({ reason: 'not-found' });
    await worker.stop();
    await expect(queue.result(await queue.add(2), { waitMaxMs: 100 })).rejects.toMatchObject({ code: 'timed-out' });
  }));

test('queues() lists the queues by name, with capped counts', () =>
  simulated(async (open) => {
    const { queue, shared } = open();
    await queue.addMany(entries(5));
    await shared.queue('paused').pause();
    expect(await shared.queues({ limit: 3 })).toMatchObject([
      { name: 'paused', waiting: 0, isPaused: true },
      { name: 'q', waiting: 3, isPaused: false },
    ]);
  }));

test('purge() reports its progress, and stops when its signal aborts', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    await queue.addMany(entries(1200));
    queue.work(() => {});
    await sleep(env, 100);
    const stop = new AbortController();
    const onProgress = vi.fn(() => stop.abort('enough'));
    await expect(queue.purge('completed', { onProgress, signal: stop.signal })).rejects.toBe('enough');
    expect(onProgress.mock.calls).toEqual([[1000, 1200]]);
    expect(await queue.purge('completed')).toBe(200);
  }));

describe('a schema', () => {
  const schema: QueueSchema<{ at: string }, { at: Date }> = {
    '~standard': {
      version: 1,
      async validate(value) {
        const at = new Date((value as { at: string }).at);
        return Number.isNaN(at.getTime())
          ? { issues: [{ message: 'not a date', path: [{ key: 'at' }] }] }
          : { value: { at } };
      },
    },
  };

  test('refuses a whole addMany() and names the entry', () =>
    simulated(async (open) => {
      const queue = open().shared.queue('q', { schema });
      await expect(queue.addMany([{ data: { at: '2030-01-01' } }, { data: { at: 'soon' } }])).rejects.toMatchObject({
        code: 'invalid-argument',
        reason: 'schema-mismatch',
        message: "entries[1].data does not match the queue's schema: at: not a date",
      });
      // @ts-expect-error: the type of the payload is inferred
      await expect(queue.add({})).rejects.toMatchObject({ reason: 'schema-mismatch' });
      expect((await queue.counts()).waiting).toBe(0);
    }));

  test('gives its output to the handler, and dead-letters a job that was added without it', () =>
    simulated(async (open) => {
      const { shared, queue: unchecked } = open();
      const queue = shared.queue('q', { schema });
      queue.work(({ data }) => {
        expectTypeOf(data).toEqualTypeOf<{ at: Date }>();
        return data.at.getUTCFullYear();
      });
      expect(await queue.result(await queue.add({ at: '2030-01-01' }))).toBe(2030);
      const id = await unchecked.add({ at: 'soon' });
      await expect(queue.result(id)).rejects.toMatchObject({ reason: 'job-failed' });
      expect(await queue.get(id)).toMatchObject({ attempts: 1, data: { at: 'soon' } });
    }));
});

describe('result()', () => {
  test('returns immediately for a local worker, and within a tenth of the wait for a remote one', () =>
    simulated(async (open, env) => {
      const [local, remote] = [open().queue, open().queue];
      local.work(() => sleep(env, 2000));
      const [id, addedAt] = [await local.add(1), env.clock.monotonic()];
      const waitedMs = [local, remote].map((queue) => queue.result(id).then(() => env.clock.monotonic() - addedAt));
      expect(await waitedMs[0]).toBeCloseTo(2000);
      expect(await waitedMs[1]).toBeLessThan(2201);
    }));

  test('reads the jobs of concurrent callers together', () =>
    simulated(async (open, env) => {
      const { queue, backend } = open();
      const ids = await queue.addMany(entries(150));
      queue.work(({ data }) => data);
      await sleep(env, 100);
      const get = vi.spyOn(backend.queues, 'get');
      expect(await Promise.all(ids.map((id) => queue.result(id)))).toEqual([...ids.keys()]);
      expect(get).toHaveBeenCalledTimes(2);
    }));

  test('ends on its timeout, its signal and close(), even if the backend does not respond', () =>
    simulated(async (open, env) => {
      const { queue, link, shared } = open();
      const id = await queue.add(1);
      link.set('hold');
      const startedAt = env.clock.monotonic();
      await expect(queue.result(id, { waitMaxMs: 2000 })).rejects.toMatchObject({ code: 'timed-out' });
      const stop = new AbortController();
      const waits = Promise.allSettled([queue.result(id, { signal: stop.signal }), queue.result(id)]);
      stop.abort('enough');
      await sleep(env, 10);
      const closed = shared.close();
      expect(await waits).toMatchObject([{ reason: 'enough' }, { reason: { code: 'closed' } }]);
      expect(env.clock.monotonic() - startedAt).toBeLessThan(2100);
      await closed;
    }));
});

describe('a batch handler', () => {
  test('gets full batches in order, and no more of them at once than concurrentMax', () =>
    simulated(async (open, env) => {
      const { queue } = open();
      await queue.addMany(entries(10));
      const batches: unknown[][] = [];
      queue.workBatches((jobs) => sleep(env, 1000, void batches.push(jobs.map(({ data }) => data))), {
        sizeMax: 4,
        concurrentMax: 2,
      });
      await sleep(env, 900);
      expect(batches.join(' ')).toBe('0,1,2,3 4,5,6,7');
      await sleep(env, 1200);
      expect(await queue.counts()).toMatchObject({ completed: 10 });
    }));

  test('does not hold back the outcomes of other jobs for a slow one', () =>
    simulated(async (open, env) => {
      const { queue } = open();
      const ids = await queue.addMany(entries(3));
      const states = (): Promise<unknown[]> => Promise.all(ids.map(async (id) => (await queue.get(id))?.state));
      const handler = async ([first, second]: readonly QueueBatchJob[]): Promise<void> => {
        first!.succeed('early');
        second!.fail(new Error('no'));
        await sleep(env, 60_000);
        throw new Error('too late for the first two');
      };
      queue.workBatches(handler, { attemptsMax: 1 });
      await sleep(env, 10);
      expect(await states()).toEqual(['completed', 'dead', 'running']);
      await sleep(env, 60_000);
      expect(await states()).toEqual(['completed', 'dead', 'dead']);
      expect([await queue.result(ids[0]!), (await queue.get(ids[1]!))?.error]).toEqual(['early', 'no']);
    }));

  test('is aborted by a shutdown, which spends no attempts, but not by one cancelled job', () =>
    simulated(async (open, env) => {
      const [{ queue, shared }, other] = [open(), open()];
      const ids = await queue.addMany(entries(2));
      const signals: AbortSignal[] = [];
      queue.workBatches((jobs, { signal }) => {
        signals.push(jobs[0]!.signal, signal);
        return sleep(env, 60_000, signal);
      });
      await sleep(env, 10);
      await queue.cancel(ids[0]!);
      await sleep(env, 5000);
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
      await shared.close();
      expect(signals[1]!.aborted).toBe(true);
      expect(await Promise.all(ids.map((id) => other.queue.get(id)))).toMatchObject([
        { state: 'cancelled' },
        { state: 'waiting', attempts: 0 },
      ]);
    }));

  test('runs without the jobs that a rate limit puts off, and frees its slot after a timeout', () =>
    simulated(async (open, env) => {
      const { queue } = open();
      await queue.addMany(entries(3).map((entry) => ({ ...entry, key: 'k', keyConcurrentMax: 3 })));
      const sizes: number[] = [];
      queue.workBatches((jobs) => (sizes.push(jobs.length) === 1 ? never() : undefined), {
        keyRateLimit: { max: 2, windowMs: 5000 },
        runMaxMs: 1000,
        attemptsMax: 1,
      });
      await sleep(env, 6000);
      expect(sizes).toEqual([2, 1]);
      expect(await queue.counts()).toMatchObject({ dead: 2, completed: 1 });
    }));
});

describe('a worker', () => {
  test('that misses its renewals has its signal aborted, and the stall does not count as a failure', () =>
    simulated(async (open, env, node) => {
      const { queue } = open();
      const reasons: unknown[] = [];
      queue.work(async ({ attempt, signal }) => {
        if (attempt > 1) return 'done';
        node.pause(15_000);
        await sleep(env, 60_000, signal).finally(() => reasons.push(signal.reason));
        return 'stale';
      });
      const id = await queue.add(1, { attemptsMax: 1 });
      expect(await queue.result(id)).toBe('done');
      expect([reasons, await queue.get(id)]).toMatchObject([[{ code: 'lease-lost' }], { crashes: 1 }]);
    }));

  test('keeps the slot of a key for as long as its job runs', () =>
    simulated(async (open, env) => {
      const started: unknown[] = [];
      for (const _ of [1, 2])
        open().queue.work(({ data }) => sleep(env, 5000, void started.push(data)), { ttlMs: 1000 });
      await open().queue.addMany(entries(3).map((entry) => ({ ...entry, key: 'k', keyConcurrentMax: 2 })));
      await sleep(env, 4900);
      expect(started.toSorted()).toEqual([0, 1]);
    }));

  test('gets the jobs of a claim whose response was lost', () =>
    simulated(async (open, env) => {
      const [{ queue }, worker] = [open(), open()];
      const id = await queue.add(1);
      worker.link.set('swallow');
      worker.queue.work(() => {});
      await sleep(env, 500);
      expect(await queue.get(id)).toMatchObject({ state: 'completed', attempts: 1, crashes: 0 });
    }));

  test('finds jobs by polling if its notifications stop', () =>
    simulated(async (open, env) => {
      const { queue, backend } = open();
      backend.queues.wakeups = () => ({ [Symbol.asyncIterator]: () => ({ next: never }) });
      queue.work(() => 'done');
      await sleep(env, 100);
      expect(await queue.result(await queue.add(1), { waitMaxMs: 1200 })).toBe('done');
    }));
});

describe('calls of add() that overlap', () => {
  test('keep their order within a key, and the last debounce wins, even if the first is retried', () =>
    simulated(async (open, env) => {
      const { queue, link } = open();
      link.set('cut');
      const first = [queue.add(1, { key: 'k' }), queue.add('old', { dedupeKey: 'd', debounce: true })];
      await sleep(env, 10);
      link.set('pass');
      const second = [
        queue.addMany([{ data: 2, key: 'k' }]),
        queue.add(3, { key: 'k' }),
        queue.add('new', { dedupeKey: 'd', debounce: true }),
      ];
      await queue.add(0, { key: 'other' });
      expect((await queue.counts()).waiting).toBe(1);
      await Promise.all([...first, ...second]);
      const seen: unknown[] = [];
      queue.work((job) => void (job.key !== 'other' && seen.push(job.data)));
      await sleep(env, 1000);
      expect(seen.toSorted()).toEqual([1, 2, 3, 'new']);
      expect(seen.filter((data) => data !== 'new')).toEqual([1, 2, 3]);
    }));

  test('keep their order through an asynchronous schema, and only the invalid one fails', () =>
    simulated(async (open, env) => {
      const validate = async (value: unknown) => {
        await sleep(env, Number(value));
        return value === 20 ? { issues: [{ message: 'no' }] } : { value };
      };
      const queue = open().shared.queue('q', { schema: { '~standard': { version: 1, validate } } });
      const calls = await Promise.allSettled([30, 20, 10].map((data) => queue.add(data, { key: 'k' })));
      expect(calls.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
      const seen: unknown[] = [];
      queue.work((job) => void seen.push(job.data));
      await sleep(env, 1000);
      expect(seen).toEqual([30, 10]);
    }));

  test('fail together in an outage, instead of timing out one after another', () =>
    simulated(async (open, env) => {
      const { queue, link } = open();
      link.set('hold');
      const startedAt = env.clock.monotonic();
      const errors = await Promise.all(entries(20).map(({ data }) => queue.add(data, { key: 'k' }).catch((e) => e)));
      expect(env.clock.monotonic() - startedAt).toBeLessThan(20_000);
      expect(errors[0]).toMatchObject({ outcome: 'unknown' });
      expect(errors[19]).toMatchObject({ code: 'unavailable', outcome: 'not-applied', cause: errors[0] });
      link.set('pass');
      await queue.add('later', { key: 'k' });
      expect((await queue.list('waiting')).jobs.map(({ data }) => data).toSorted()).toEqual([0, 'later']);
    }));

  test('end before close() resolves', () =>
    simulated(async (open, env) => {
      const { queue, shared, link } = open();
      link.set('hold');
      void queue.add(1, { key: 'k' });
      void queue.add(2, { key: 'k' });
      void sleep(env, 3000).then(() => link.set('pass'));
      await shared.close();
      expect((await open().queue.counts()).waiting).toBe(2);
    }));
});

test('the timeout of addMany() grows with the number of jobs', () =>
  simulated(async (open, env) => {
    const { shared, link } = open();
    const queue = shared.queue('q', { timeoutMs: 1000 });
    link.set('hold');
    void sleep(env, 5000).then(() => link.set('pass'));
    const [small, large] = await Promise.allSettled([queue.addMany(entries(2)), queue.addMany(entries(1001))]);
    expect(small).toMatchObject({ status: 'rejected', reason: { code: 'timed-out' } });
    expect(large.status).toBe('fulfilled');
  }));
