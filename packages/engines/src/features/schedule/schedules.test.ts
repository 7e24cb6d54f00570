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

test.each([
  ['last', [6]],
  ['all', [1, 2, 3, 4, 6]],
  ['none', []],
] as const)('after two changes without a worker, missed: %s starts the minutes %j', (missed, expected) =>
  simulated(async (open, env) => {
    await sleep(env, 10 * MINUTE_MS - (env.clock.wall() % (10 * MINUTE_MS)));
    const first = env.clock.wall() / MINUTE_MS;
    const { queue } = open();
    for (const everyMs of [MINUTE_MS, 2 * MINUTE_MS]) {
      await queue.schedules.put('s', { everyMs, missed });
      await sleep(env, 3.75 * MINUTE_MS);
    }
    await queue.schedules.put('s', { everyMs: 10 * MINUTE_MS, missed });
    const next = (await queue.schedules.get('s'))!.nextAt.map((at) => at.getTime() / MINUTE_MS - first);
    const minutes = collect(queue, (id) => Date.parse(id.split('@')[1]!) / MINUTE_MS - first);
    await sleep(env, MINUTE_MS);
    expect({ next, minutes }).toEqual({ next: [1, 2, 3, 4, 6], minutes: expected });
  }),
);

test('a stored record of format 2 starts its former times', () =>
  simulated(async (open, env) => {
    const { queue, backend } = open();
    await queue.schedules.put('s', EVERY_MINUTE);
    const [{ key, revision }] = (await backend.records.list('schedule/')) as [{ key: string; revision: bigint }];
    const stored = `{"format":2,"definition":{"everyMs":70000000000,"missed":"all","overlap":"allow"},"since":1735689000000,
      "former":[{"everyMs":60000,"since":1735688870000,"until":1735689000000}],"nextAt":1735688880000,"queue":"q"}`;
    await backend.records.put(key, new TextEncoder().encode(stored), revision);
    await queue.schedules.pause('s');
    await queue.schedules.resume('s');
    const times = collect(queue, (id) => Date.parse(id.split('@')[1]!));
    await sleep(env, 1000);
    expect(times).toEqual([1735688880000, 1735688940000, 1735689000000]);
  }));

test.each(['last', 'all'] as const)(
  'with missed: %s, a job that outlasts three times is reported until it ends',
  (missed) =>
    simulated(async (open, env) => {
      await align(env);
      const { queue } = open();
      await queue.schedules.put('s', { ...EVERY_MINUTE, missed });
      await sleep(env, 2 * MINUTE_MS);
      const { promise, resolve } = Promise.withResolvers<void>();
      queue.work(() => promise);
      const error = async () => (await queue.schedules.get('s'))?.error;
      await sleep(env, 2 * MINUTE_MS);
      expect(await error()).toBeUndefined();
      await sleep(env, 2 * MINUTE_MS);
      expect(await error()).toMatch(/skipped .* s@.* has not finished/);
      resolve();
      await sleep(env, 1.5 * MINUTE_MS);
      expect(await error()).toBeUndefined();
    }),
);

test('a stuck run is reported at the first time that it makes skip', () =>
  simulated(async (open, env) => {
    await align(env);
    const reports = open().shared.workflow('reports', async () => JSON.parse('null').rows);
    reports.work();
    await reports.schedules.put('s', EVERY_MINUTE);
    await sleep(env, 2 * MINUTE_MS);
    expect((await reports.schedules.get('s'))?.error).toContain('has not finished');
  }));

test('runNow() starts a paused schedule without moving its times, and refuses to overlap', () =>
  simulated(async (open, env) => {
    await align(env);
    const { shared } = open();
    const { schedules } = shared.admin.workflow('reports');
    await schedules.put('s', { ...EVERY_MINUTE, input: 7, tags: ['a'] });
    const { nextAt } = (await schedules.get('s'))!;
    await schedules.pause('s');
    const id = (await schedules.runNow('s'))!;
    await expect(schedules.runNow('s')).rejects.toMatchObject({ code: 'refused', reason: 'run-unfinished' });
    const reports = shared.workflow('reports', async (_wf, input: number) => 2 * input, { version: 3 });
    reports.work();
    await reports.result(id);
    expect(await reports.get(id)).toMatchObject({ result: 14, tags: ['a'], version: 3 });
    await schedules.resume('s');
    expect(await schedules.get('s')).toMatchObject({ nextAt, last: { id, outcome: 'started' } });
    expect([await schedules.runNow('s'), await schedules.runNow('other')]).toEqual([
      expect.not.stringContaining(id),
      undefined,
    ]);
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
