import { expect, test, vi } from 'vitest';
import { sleep } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { entries, never, simulated } from '../queue.fixture.ts';

const HOUR_MS = 3_600_000;

test('a rate limit of the queue holds in every window, keeps the order, and spends no attempts', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    await queue.addMany(entries(50));
    const starts: { at: number; data: unknown; attempt: number }[] = [];
    const handler = ({ data, attempt }: { data: unknown; attempt: number }) =>
      void starts.push({ at: env.clock.monotonic(), data, attempt });
    const options = { queueRateLimit: { max: 10, windowMs: 1000 } };
    await Promise.all(
      [queue, open().queue].map((each) => each.work(handler, options).stopWhenEmpty({ includeDelayed: true })),
    );
    for (const [index, { at }] of starts.slice(10).entries())
      expect(at - starts[index]!.at).toBeGreaterThanOrEqual(999);
    expect(starts.at(-1)!.at - starts[0]!.at).toBeLessThan(4500);
    expect(starts.map(({ attempt }) => attempt)).toEqual(Array(50).fill(1));
    expect(Math.max(...starts.map(({ data }, index) => Math.abs(Number(data) - index)))).toBeLessThan(20);
  }));

test('a job that its key limit puts off can still be debounced', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    const ran: unknown[] = [];
    queue.work(({ data }) => void ran.push(data), { keyRateLimit: { max: 1, windowMs: 4000 } });
    await queue.result(await queue.add('first', { key: 'k' }));
    const options = { key: 'k', dedupeKey: 'd', debounce: true };
    await queue.add('stale', options);
    await sleep(env, 1500);
    await queue.result(await queue.add('latest', options));
    expect(ran).toEqual(['first', 'latest']);
  }));

test('a worker stops when it can claim nothing, and leaves delayed jobs and their keys for later', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    await queue.addMany([{ data: 1, key: 'k', delayMs: 60_000 }, { data: 2, key: 'k' }, { data: 'parent' }]);
    const handler = async ({ data }: { data: unknown }) => {
      await sleep(env, 5000);
      if (data === 'parent') await queue.add('child');
    };
    await queue.work(handler).stopWhenEmpty();
    expect(await queue.counts()).toMatchObject({ completed: 2, delayed: 1, waiting: 1 });
    await queue.work(handler).stopWhenEmpty({ includeDelayed: true });
    expect(await queue.counts()).toMatchObject({ completed: 4 });
  }));

test('a script learns that the backend refuses its worker', () =>
  simulated(async (open) => {
    const { queue, backend } = open();
    vi.spyOn(backend.queues!, 'exchange').mockRejectedValue(new EngineError('not-prepared', 'no tables'));
    await expect(queue.work(() => {}).stopWhenEmpty()).rejects.toMatchObject({ code: 'not-prepared' });
  }));

test('a result that the server refuses as too large makes result() reject, and the worker goes on', () =>
  simulated(async (open) => {
    const { queue, backend } = open();
    const store = backend.queues!;
    const exchange = store.exchange.bind(store);
    vi.spyOn(store, 'exchange').mockImplementation(async (name, settlements, claim) => {
      if (JSON.stringify(settlements).length > 5000)
        throw new EngineError('refused', 'too large', { reason: 'too-large' });
      return exchange(name, settlements, claim);
    });
    const ids = await queue.addMany([{ data: 2 }, { data: 9000 }]);
    await queue.work(({ data }) => 'x'.repeat(Number(data))).stopWhenEmpty();
    expect(await queue.result(ids[0]!)).toBe('xx');
    await expect(queue.result(ids[1]!)).rejects.toMatchObject({ reason: 'too-large', outcome: 'applied' });
  }));

test('result() is woken by another instance instead of polling', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    const id = await queue.add('x');
    const reads = vi.spyOn(backend.queues!, 'get');
    let endedAt = 0;
    open().queue.work(async () => {
      await sleep(env, 32_345);
      endedAt = env.clock.monotonic();
      return 'x'.repeat(100_000);
    });
    expect(await queue.result(id)).toHaveLength(100_000);
    expect(env.clock.monotonic() - endedAt).toBeLessThan(20);
    expect(reads.mock.calls.length).toBeLessThan(25);
  }));

test('with keepMs 0, a caller in the same process still gets the result or the error', () =>
  simulated(async (open) => {
    const { queue } = open();
    const [good, bad] = await queue.addMany([{ data: 1 }, { data: 0, attemptsMax: 1 }]);
    const results = Promise.allSettled([queue.result(good!), queue.result(bad!)]);
    await queue
      .work(({ data }) => data || Promise.reject(new RangeError('zero')), { keepMs: 0, keepDeadMs: 0 })
      .stopWhenEmpty();
    expect(await results).toMatchObject([
      { value: 1 },
      { reason: { reason: 'job-failed', cause: { name: 'RangeError' } } },
    ]);
    expect([await queue.get(good!), await queue.get(bad!)]).toEqual([undefined, undefined]);
  }));

test('a hook runs once although a response is lost, and its failure only warns', () =>
  simulated(async (open) => {
    const { queue, link, warnings } = open();
    await queue.add('x');
    const onCompleted = vi.fn(() => Promise.reject(new Error('hook')));
    await queue.work(() => link.set('swallow'), { onCompleted }).stopWhenEmpty();
    expect([onCompleted.mock.calls.length, warnings]).toEqual([1, expect.arrayContaining(['QUORATE_QUEUE'])]);
    expect(await queue.counts()).toMatchObject({ completed: 1 });
  }));

test('hooks can await the stop of their worker, and other callers of stop() wait for the hooks', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    await queue.addMany(entries(2));
    const events: string[] = [];
    const hook = async () => {
      await sleep(env, 1000);
      await worker.stop();
      events.push('hook');
    };
    const worker = queue.work(({ data }) => data || Promise.reject(new Error('zero')), {
      attemptsMax: 1,
      onCompleted: hook,
      onDeadLetter: hook,
    });
    await sleep(env, 500);
    await worker.stop();
    expect(events).toEqual(['hook', 'hook']);
  }));

test('a worker that stops when it is empty runs the jobs that its hooks add', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    await queue.add(0);
    const onCompleted = async ({ data }: { data: unknown }) => {
      await sleep(env, 200);
      if (Number(data) < 3) await queue.add(Number(data) + 1);
    };
    const startedAt = env.clock.monotonic();
    await queue.work(() => {}, { onCompleted, pollMs: HOUR_MS }).stopWhenEmpty();
    expect(await queue.counts()).toMatchObject({ completed: 4, waiting: 0 });
    expect(env.clock.monotonic() - startedAt).toBeLessThan(2000);
  }));

test('a job that was cancelled while it failed is not reported as a dead letter', () =>
  simulated(async (open) => {
    const { queue } = open();
    await queue.add('x', { attemptsMax: 1 });
    const onDeadLetter = vi.fn();
    await queue
      .work(({ id }) => queue.cancel(id).then(() => Promise.reject(new Error('no'))), { onDeadLetter })
      .stopWhenEmpty();
    expect([onDeadLetter.mock.calls, (await queue.counts()).cancelled]).toEqual([[], 1]);
  }));

test('the log and the errors of a job stay within their limits, and keep the latest', () =>
  simulated(async (open) => {
    const { queue, backend } = open();
    const id = await queue.add('x', { attemptsMax: 30 });
    const handler = ({ attempt, log }: { attempt: number; log(line: string): void }) => {
      for (let line = 0; line < 20; line++) log(`${attempt}.${line} ${'é'.repeat(3000)}`);
      throw new Error(`${attempt} ${'"'.repeat(3000)}`);
    };
    await queue.work(handler, { retryDelayMs: () => 0 }).stopWhenEmpty();
    const { log, errors } = (await queue.get(id))!;
    expect(log.at(-1)!.message).toMatch(/^30\.19 é{1994}$/);
    expect(errors.length).toBeGreaterThan(20);
    expect([errors[0]!.stack, errors.at(-1)]).toEqual([
      undefined,
      expect.objectContaining({ attempt: 30, stack: expect.any(String) }),
    ]);
    expect(Buffer.byteLength((await backend.queues!.get('q', [id]))[0]!.options!)).toBeLessThan(40_000);
  }));

test('log lines are visible while the job runs', () =>
  simulated(async (open, env) => {
    const { queue } = open();
    const id = await queue.add('x');
    queue.work(({ log }) => {
      log('started');
      return never();
    });
    await sleep(env, 500);
    expect((await queue.get(id))!.log).toMatchObject([{ attempt: 1, message: 'started' }]);
    expect(await queue.delete(id)).toBe(false);
    await expect(queue.deleteAll({ waitMaxMs: 1000 })).rejects.toMatchObject({ code: 'timed-out' });
    expect(await queue.counts()).toMatchObject({ running: 1, isPaused: false });
  }));

test('delete() leaves a job running that is claimed after it has read its state', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    const id = await queue.add('x');
    const get = backend.queues.get.bind(backend.queues);
    vi.spyOn(backend.queues, 'get').mockImplementationOnce(async (...parameters) => {
      const jobs = await get(...parameters);
      open().queue.work(() => sleep(env, 60_000));
      await sleep(env, 100);
      return jobs;
    });
    expect(await queue.delete(id)).toBe(false);
    await sleep(env, 61_000);
    expect(await queue.get(id)).toMatchObject({ state: 'completed' });
  }));

test('a postponement holds if the handler catches it, and spares the rest of a batch', () =>
  simulated(async (open) => {
    const { queue } = open();
    await queue.add('caught');
    await queue
      .work(async ({ postpone }) => (async () => postpone({ delayMs: HOUR_MS }))().catch(() => {}))
      .stopWhenEmpty();
    await queue.addMany(entries(3));
    await queue.workBatches(([first]) => first!.postpone({ delayMs: HOUR_MS })).stopWhenEmpty();
    expect(await queue.counts()).toMatchObject({ delayed: 2, completed: 2 });
  }));

test('cancelling a large backlog reports progress, and spares other keys', () =>
  simulated(async (open) => {
    const { queue } = open();
    await queue.addMany(
      entries(2500).map(({ data }) => ({ data, key: data % 5 === 0 ? 'b' : 'a', keyConcurrentMax: 3 })),
    );
    const onProgress = vi.fn();
    expect(await queue.cancelAll({ key: 'a', onProgress })).toBe(2000);
    expect(onProgress).toHaveBeenLastCalledWith(2000, 2000);
    expect(await queue.counts()).toMatchObject({ waiting: 500, cancelled: 2000 });
  }));

test('deleting a queue returns for the jobs that a purge has skipped', () =>
  simulated(async (open) => {
    const { queue, backend } = open();
    await queue.addMany(entries(3));
    vi.spyOn(backend.queues!, 'purge').mockResolvedValueOnce(0);
    expect([await queue.deleteAll(), await backend.queues!.names()]).toEqual([3, []]);
  }));

test('workers are listed in other instances while they run', () =>
  simulated(async (open, env) => {
    const [{ queue }, other] = [open(), open()];
    const worker = other.queue.work(() => {}, { concurrentMax: 3 });
    other.shared.queue('unrelated').work(() => {});
    await sleep(env, 2000);
    expect(await queue.workers()).toMatchObject([{ queue: 'q', concurrentMax: 3, running: 0 }]);
    await worker.stop();
    await sleep(env, 2000);
    expect(await queue.workers()).toEqual([]);
  }));

test('contradictory and empty options are refused', () =>
  simulated(async (open) => {
    const { queue } = open();
    const calls = [
      () => queue.add(1, { id: '' }),
      () => queue.add(1, { id: 17 as never }),
      () => queue.add(1, { id: 'a', dedupeKey: 'b' }),
      () => queue.update('a', {}),
      () => queue.update('a', { delayMs: 1, runAt: new Date(0) }),
      () => queue.cancelAll({ state: 'running' as never }),
      async () => queue.work(() => {}, { keepMax: -1 }),
      async () => queue.work(() => {}, { queueConcurrentMax: 0 }),
    ];
    for (const call of calls) await expect(call(), String(call)).rejects.toMatchObject({ code: 'invalid-argument' });
  }));
