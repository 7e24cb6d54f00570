import type { Env } from '@quorate/env';
import { expect, test, vi } from 'vitest';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { never, simulated } from '../queue/queue.fixture.ts';
import type { Queue } from '../queue/queue.ts';

const MINUTE_MS = 60_000;
const EVERY_MINUTE = { everyMs: MINUTE_MS };

/** Waits until ten seconds into a minute, and returns a function that numbers the minutes from there. */
async function align(env: Env): Promise<(id: string) => number> {
  await sleep(env, MINUTE_MS - (env.clock.wall() % MINUTE_MS) + 10_000);
  const first = Math.floor(env.clock.wall() / MINUTE_MS);
  return (id) => Date.parse(id.split('@')[1]!) / MINUTE_MS - first;
}

function collect(queue: Queue, minuteOf: (id: string) => number, options = {}): number[] {
  const minutes: number[] = [];
  queue.work(({ id }) => void minutes.push(minuteOf(id)), options);
  return minutes;
}

test.each([
  ['last', [4, 5]],
  ['all', [1, 2, 3, 4, 5]],
  ['none', [5]],
] as const)('after a pause, missed: %s starts the minutes %j', (missed, expected) =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const minutes = collect(open().queue, minuteOf);
    const { schedules } = open().queue;
    await schedules.put('s', { ...EVERY_MINUTE, missed });
    await schedules.pause('s');
    await sleep(env, 4 * MINUTE_MS);
    await schedules.resume('s');
    await sleep(env, MINUTE_MS);
    expect(minutes).toEqual(expected);
  }),
);

test('a schedule shows that it is overdue without a worker, and which times were left out', () =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const { queue, shared } = open();
    await queue.schedules.put('s', EVERY_MINUTE);
    await sleep(env, 3 * MINUTE_MS);
    expect(await shared.schedules()).toEqual([
      { kind: 'queue', name: 'q', active: 1, overdueMs: expect.closeTo(130_000, -2) },
    ]);
    await queue.work(() => {}).stopWhenEmpty({ includeDelayed: true });
    const { last } = (await queue.schedules.get('s'))!;
    expect([minuteOf(last!.id!), +last!.scheduledAt - +last!.missedSince!]).toEqual([3, 2 * MINUTE_MS]);
    expect((await queue.get(last!.id!))?.state).toBe('completed');
  }));

test.each([
  ['skip', [1, 4]],
  ['allow', [1, 2, 3, 4]],
] as const)('with slow jobs, overlap: %s starts the minutes %j', (overlap, expected) =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const { queue } = open();
    const minutes: number[] = [];
    queue.work(({ id }) => sleep(env, minutes.push(minuteOf(id)) && 2.5 * MINUTE_MS));
    await queue.schedules.put('s', { ...EVERY_MINUTE, overlap });
    await sleep(env, 4 * MINUTE_MS);
    expect(minutes).toEqual(expected);
  }),
);

test('a time is started once and overlaps nothing, if its worker crashes before recording it', () =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const { queue, backend, link } = open();
    await queue.schedules.put('s', EVERY_MINUTE);
    const add = backend.queues!.add.bind(backend.queues);
    vi.spyOn(backend.queues!, 'add').mockImplementationOnce(async (...parameters) => {
      link.set('cut');
      await add(...parameters);
      return never();
    });
    queue.work(never);
    await sleep(env, 3 * MINUTE_MS);
    const other = open().queue;
    const minutes: number[] = [];
    other.work(({ id }) => minutes.push(minuteOf(id)) && never());
    await sleep(env, MINUTE_MS);
    expect(minutes).toEqual([1]);
    expect((await other.schedules.get('s'))?.last?.outcome).toBe('skipped');
  }));

test('a schedule survives any number of crashes', () =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const { queue, backend } = open();
    await queue.schedules.put('s', EVERY_MINUTE);
    await sleep(env, MINUTE_MS);
    const claim = { claimId: 'c'.repeat(24), isRepeat: false, limit: 1, ttlMs: 100, acceptsSuspect: true };
    for (let crashes = 0; crashes < 7; crashes++) {
      await backend.queues!.maintain('quorate/schedules/q', { keepMs: 0, keepDeadMs: 0 });
      expect((await backend.queues!.exchange('quorate/schedules/q', [], claim)).jobs).toHaveLength(1);
      await sleep(env, 200);
    }
    const minutes = collect(queue, minuteOf);
    await sleep(env, MINUTE_MS);
    expect(minutes).toEqual([1, 2]);
  }));

test('a put that fails halfway leaves the former times, and its timer ends', () =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const { queue, backend, shared } = open();
    await queue.schedules.put('s', { everyMs: 3 * MINUTE_MS });
    const minutes = collect(queue, minuteOf);
    vi.spyOn(backend.records, 'put').mockRejectedValueOnce(new EngineError('refused', 'no'));
    await expect(queue.schedules.put('s', { everyMs: 1000 })).rejects.toThrow('no');
    await sleep(env, 12 * MINUTE_MS);
    expect([minutes.length, (await shared.schedules())[0]?.active]).toEqual([4, 1]);
  }));

test('new times count from the change, but a time that has come is still started', () =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const { queue } = open();
    await queue.schedules.put('s', EVERY_MINUTE);
    await sleep(env, MINUTE_MS);
    await queue.schedules.put('s', { everyMs: 30_000, missed: 'all' });
    const minutes = collect(queue, minuteOf);
    await sleep(env, 30_000);
    expect(minutes).toEqual([1, 1.5]);
    await queue.schedules.delete('s');
    await sleep(env, 2 * MINUTE_MS);
    expect(minutes).toHaveLength(2);
  }));

test('a schedule that cannot start shows why, and starts its time once it can', () =>
  simulated(async (open, env) => {
    const minuteOf = await align(env);
    const { queue, backend, warnings } = open();
    await queue.schedules.put('s', { ...EVERY_MINUTE, missed: 'all' });
    const add = vi.spyOn(backend.queues!, 'add').mockRejectedValue(new EngineError('refused', 'not allowed'));
    const minutes = collect(queue, minuteOf);
    await sleep(env, MINUTE_MS);
    expect([(await queue.schedules.get('s'))?.error, warnings]).toEqual([
      expect.stringContaining('not allowed'),
      ['QUORATE_QUEUE'],
    ]);
    add.mockRestore();
    await sleep(env, 20_000);
    expect([minutes, (await queue.schedules.get('s'))?.error]).toEqual([[1], undefined]);
  }));

test('the worker of a queue without schedules makes no request for them', () =>
  simulated(async (open, env) => {
    const { backend } = open();
    const queue = new Coordinator<never>(backend, env).queue('q');
    const spies = (['exchange', 'maintain', 'counts'] as const).map((method) => vi.spyOn(backend.queues!, method));
    queue.work(() => {});
    await sleep(env, 10 * MINUTE_MS);
    expect(new Set(spies.flatMap((spy) => spy.mock.calls.map(([name]) => name)))).toEqual(new Set(['q']));
  }));

test('put() refuses what a worker could not start', () =>
  simulated(async (open) => {
    const validate = (value: unknown) => (value === 'ok' ? { value } : { issues: [{ message: 'not ok' }] });
    const { schedules } = open().shared.queue('typed', { schema: { '~standard': { version: 1, validate } } });
    const good = { ...EVERY_MINUTE, input: 'ok' };
    for (const bad of [
      { input: 'ok' },
      { ...good, cron: '* * * * *' },
      { input: 'ok', cron: '61 * * * *' },
      { input: 'ok', cron: '* * * * *', timeZone: 'Mars' },
      { ...good, everyMs: 0.5 },
      { ...good, missed: 'some' },
      { ...good, overlap: 'queue' },
      { ...good, priority: 1e6 },
      { ...good, data: 1 },
      { ...good, input: 'other' },
      undefined,
    ])
      await expect(schedules.put('s', bad as never)).rejects.toMatchObject({ code: 'invalid-argument' });
    for (const id of ['', 'x'.repeat(257)])
      await expect(schedules.put(id, good)).rejects.toMatchObject({ code: 'invalid-argument' });
    expect((await schedules.list()).schedules).toEqual([]);
  }));

test('the runs of a schedule have its tags, and the schedule of a queue refuses them', () =>
  simulated(async (open, env) => {
    await align(env);
    const { queue, shared } = open();
    const reports = shared.workflow('reports', async () => {});
    reports.work();
    await reports.schedules.put('a', { ...EVERY_MINUTE, tags: ['tenant:acme'] });
    await reports.schedules.put('z', EVERY_MINUTE);
    await sleep(env, 2 * MINUTE_MS);
    expect((await reports.find({ tag: 'tenant:acme' })).runs.map(({ id }) => id[0])).toEqual(['a', 'a']);
    expect((await reports.schedules.get('a'))?.tags).toEqual(['tenant:acme']);
    await expect(reports.schedules.put('a', { ...EVERY_MINUTE, tags: Array(17).fill('t') })).rejects.toThrow('16 tags');
    await expect(queue.schedules.put('a', { ...EVERY_MINUTE, tags: ['t'] })).rejects.toThrow('jobs have no tags');
  }));
