import { expect, test, vi } from 'vitest';
import { sleep } from '../../runtime/async/time.ts';
import { simulated } from './queue.fixture.ts';

/** A subscription to a backend in this process ends with its last caller. */
const remote = <T extends object>(backend: T): T => Object.assign(backend, { isInProcess: false });

test('consecutive calls of result() share one subscription, wait for no poll, and then leave none open', () =>
  simulated(async (open, env) => {
    const backend = remote(open().backend);
    const { queue } = open();
    const endings = vi.spyOn(backend.queues, 'endings');
    let endedAt = 0;
    open().queue.work(async () => {
      await sleep(env, 7);
      endedAt = env.clock.monotonic();
    });
    const delays: number[] = [];
    for (let count = 0; count < 30; count++) {
      await queue.result(await queue.add('x'));
      delays.push(env.clock.monotonic() - endedAt);
    }
    expect(Math.max(...delays)).toBeLessThan(1);
    expect(endings).toHaveBeenCalledOnce();
    await sleep(env, 150);
    expect(endings.mock.calls[0]![1].aborted).toBe(true);
  }));

test('close() ends a subscription that has outlasted its callers', () =>
  simulated(async (open, env) => {
    const backend = remote(open().backend);
    const { shared, queue } = open();
    const endings = vi.spyOn(backend.queues, 'endings');
    open().queue.work(() => sleep(env, 7));
    await queue.result(await queue.add('x'));
    expect(endings.mock.calls[0]![1].aborted).toBe(false);
    await shared.close();
    expect(endings.mock.calls[0]![1].aborted).toBe(true);
  }));

test('a job that ends unannounced just after the subscription is found soon', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    vi.spyOn(backend.queues, 'endings').mockImplementation(async function* (_queue, signal) {
      yield;
      await sleep(env, 60_000, signal);
    });
    open().queue.work(() => sleep(env, 5));
    const startedAt = env.clock.monotonic();
    await queue.result(await queue.add('x'));
    expect(env.clock.monotonic() - startedAt).toBeLessThan(25);
  }));

test('a caller does not read at every announcement of a busy queue', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    const other = open().queue;
    other.work(({ data }) => sleep(env, data as number), { concurrentMax: 2 });
    const reads = vi.spyOn(backend.queues, 'get');
    const result = queue.result(await queue.add(1000));
    for (let count = 0; count < 1000; count++) await Promise.all([other.add(0), sleep(env, 1)]);
    await result;
    expect(reads.mock.calls.length).toBeLessThan(150);
  }));

test('an announcement that names jobs wakes only their callers', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    const other = open().queue;
    const [quick, slow] = await other.addMany([{ data: 400 }, { data: 5000 }]);
    const endings = async function* (_queue: string, signal: AbortSignal) {
      yield undefined;
      await sleep(env, 401);
      yield [quick!];
      await sleep(env, 60_000, signal);
    };
    Object.assign(backend.queues, { endings });
    other.work(({ data }) => sleep(env, data as number));
    const startedAt = env.clock.monotonic();
    const last = queue.result(slow!);
    const first = queue.result(quick!);
    await sleep(env, 390);
    const reads = vi.spyOn(backend.queues, 'get');
    await first;
    expect(env.clock.monotonic() - startedAt).toBeLessThan(410);
    expect(reads.mock.calls.flatMap(([, ids]) => ids)).toEqual([quick]);
    await last;
  }));

test('callers that wait for many jobs do not read their payloads again whenever one ends', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    const [count, size] = [30, 50_000];
    const ids = await queue.addMany(Array.from({ length: count }, () => ({ data: 'x'.repeat(size) })));
    const reads = vi.spyOn(backend.queues, 'get');
    open().queue.work(() => sleep(env, 60), { concurrentMax: 1 });
    await Promise.all(ids.map((id) => queue.result(id)));
    const jobs = (await Promise.all(reads.mock.results.map(({ value }) => value))).flat();
    expect(jobs.length).toBeGreaterThanOrEqual(count);
    expect(JSON.stringify(jobs).length).toBeLessThan(2 * count * size);
  }));

test('without announcements, many callers poll at the same times', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    vi.spyOn(backend.queues, 'endings').mockImplementation(async function* () {});
    const results: Promise<unknown>[] = [];
    for (let count = 0; count < 200; count++) {
      results.push(queue.result(await queue.add('x'), { waitMaxMs: 1000 }).catch(() => {}));
      await sleep(env, 0.3);
    }
    await sleep(env, 100);
    const times = new Set<number>();
    const get = backend.queues.get.bind(backend.queues);
    backend.queues.get = (...parameters) => {
      times.add(env.clock.monotonic());
      return get(...parameters);
    };
    await sleep(env, 320);
    expect(times.size).toBe(10);
    await Promise.all(results);
  }));
