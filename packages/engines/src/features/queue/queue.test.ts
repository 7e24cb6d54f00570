import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Queue } from './queue.ts';

interface Instance {
  readonly shared: Coordinator;
  readonly queue: Queue;
  readonly link: PortLink;
  readonly warnings: string[];
}

/** Runs a test in virtual time. Each call of `open` returns another instance on the same backend. */
function simulated(run: (open: () => Instance, env: Env) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call((env) => {
    const backend = new MemoryBackend(env);
    return run(() => {
      const [link, warnings] = [new PortLink(), [] as string[]];
      const onWarning = ({ code }: { code: string }): number => warnings.push(code);
      const shared = new Coordinator<never>(link.before(backend), env, undefined, { onWarning });
      return { shared, link, warnings, queue: shared.queue('q') };
    }, env);
  });
  return world.settle(called, 36_000_000);
}

const never = (): Promise<never> => new Promise(() => {});
const entries = (count: number): { data: number }[] => Array.from({ length: count }, (_, data) => ({ data }));

test('bad input is refused, and nothing is half-added', () =>
  simulated(async (open) => {
    const { queue, shared } = open();
    const calls = [
      () => queue.add(undefined),
      () => queue.add(1n),
      () => queue.add('x'.repeat(2 ** 20)),
      () => queue.add(1, { delay: 5 } as never),
      () => queue.add(1, { priority: 1.5 }),
      () => queue.add(1, { runAt: new Date(Number.NaN) }),
      () => queue.add(1, { debounce: true }),
      () => queue.add(1, { keyConcurrentMax: 2 }),
      () => queue.addMany([{ data: 1 }, { data: new Map([[1, 2]]) }]),
      () => queue.addMany([{ data: 1 }, undefined as never]),
      () => queue.addMany(entries(10_001)),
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
      if (job.data === 'bigint') return 1n;
      signal = job.signal;
      return never();
    });
    const ids = await queue.addMany([{ data: 'permanent' }, { data: 'hangs', runMaxMs: 30_000, attemptsMax: 1 }]);
    for (const id of ids) {
      await expect(queue.result(id)).rejects.toMatchObject({ reason: 'job-failed' });
      expect(await queue.get(id)).toMatchObject({ attempts: 1, crashes: 0 });
    }
    expect(signal?.reason).toMatchObject({ code: 'timed-out' });
    expect(await queue.result(await queue.add('bigint'))).toBeUndefined();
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
