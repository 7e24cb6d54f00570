import { expect, test } from 'vitest';
import type { Coordinator } from '../../../../coordinator.ts';
import { sleep } from '../../../../runtime/async/time.ts';
import type { WorkflowLimitOptions } from '../../definition/scope.ts';
import { TICKET_QUEUE } from '../../storage/format/run.ts';
import { type Setting, simulated, untilAborted } from '../../workflow.fixture.ts';

const ids = (count: number): string[] => Array.from({ length: count }, (_, index) => `run ${index}`);

/** Records when the steps start, and how many overlap. */
class Load {
  readonly started: { readonly id: string; readonly atMs: number; readonly attempt: number }[] = [];
  peak = 0;
  #running = 0;
  readonly #env: Setting['env'];

  constructor(env: Setting['env']) {
    this.#env = env;
  }

  async work(id: string, attempt: number, ms: number): Promise<void> {
    this.started.push({ id, attempt, atMs: this.#env.clock.monotonic() });
    this.peak = Math.max(this.peak, ++this.#running);
    await sleep(this.#env, ms);
    this.#running--;
  }

  define(shared: Coordinator, limits: WorkflowLimitOptions, ms: number) {
    return shared.workflow('calls', (wf) =>
      wf.step('call', ({ attempt }) => this.work(wf.id, attempt, ms), { ...limits, attemptsMax: 1 }),
    );
  }
}

test('a freed permit goes to the longest-waiting step without a pause', () =>
  simulated(async ({ env, shared, pass }) => {
    const load = new Load(env);
    const calls = load.define(shared, { concurrencyKey: 'acme' }, 10_000);
    calls.work();
    for (const id of ids(20)) {
      await calls.start(id, undefined);
      await pass(5);
    }
    await pass(201_000);
    expect(load.started.map(({ id }) => id)).toEqual(ids(20));
    expect(load.peak).toBe(1);
    expect((await calls.get('run 19'))?.state).toBe('completed');
  }));

test('three workers keep the permits of a key busy, and never exceed them', () =>
  simulated(async ({ env, open, pass }) => {
    const load = new Load(env);
    const all = [0, 1, 2].map(() => load.define(open().shared, { concurrencyKey: 'acme', concurrentMax: 5 }, 1000));
    for (const calls of all) calls.work();
    for (const id of ids(100)) await all[0]!.start(id, undefined);
    await pass(25_000);
    expect({ peak: load.peak, count: load.started.length }).toEqual({ peak: 5, count: 100 });
  }));

test('a step that waits for minutes holds no slot, and has one entry for that', () =>
  simulated(async ({ env, shared, pass }) => {
    const load = new Load(env);
    const calls = shared.workflow('calls', (wf, tenant: string) =>
      wf.step('call', ({ attempt }) => load.work(wf.id, attempt, tenant === 'slow' ? 600_000 : 0), {
        concurrencyKey: tenant,
      }),
    );
    calls.work({ concurrentMax: 2 });
    for (const id of ids(4)) await calls.start(id, 'slow');
    await pass(500_000);
    await calls.start('other', 'quick');
    await calls.result('other', { waitMaxMs: 1000 });
    expect(await calls.get('run 3')).toMatchObject({ state: 'waiting', steps: [{ state: 'waiting', failures: [] }] });
    expect((await calls.history('run 3')).journal).toHaveLength(1);
  }));

test.each([
  { options: { perSecond: 10, burst: 1 }, lastMs: 30_000 },
  { options: { max: 100, windowMs: 60_000 }, lastMs: 120_000 },
])('two workers drain a backlog at the rate of $options', ({ options, lastMs }) =>
  simulated(async ({ env, open, pass }) => {
    const load = new Load(env);
    const all = [open(), open()].map(({ shared }) =>
      load.define(shared, { rateLimit: shared.limit('api', options) }, 0),
    );
    for (const calls of all) calls.work();
    for (const id of ids(300)) await all[0]!.start(id, undefined);
    await pass(2 * lastMs);
    expect(load.started.map(({ attempt }) => attempt)).toEqual(Array(300).fill(1));
    const tookMs = load.started.at(-1)!.atMs - load.started[0]!.atMs;
    expect(tookMs).toBeGreaterThanOrEqual(0.99 * lastMs);
    expect(tookMs).toBeLessThan(1.25 * lastMs);
  }),
);

test.each([
  { max: 5, limits: { concurrencyKey: 'acme', concurrentMax: 5 } },
  { max: 3, limits: {} },
])('a backlog uses every window of a quota of $max with $limits', ({ max, limits }) =>
  simulated(async ({ env, shared, pass }) => {
    const load = new Load(env);
    const calls = load.define(shared, { ...limits, rateLimit: shared.limit('api', { max, windowMs: 60_000 }) }, 0);
    await Promise.all(ids(10 * max).map((id) => calls.start(id, undefined)));
    calls.work();
    await pass(570_000);
    const minutes = load.started.map(({ atMs }) => Math.floor((atMs - load.started[0]!.atMs) / 60_000));
    expect(minutes).toEqual(ids(10 * max).map((_, index) => Math.floor(index / max)));
  }),
);

test('keys alternate at a rate limit, across workers and workflows, and after a deployment', () =>
  simulated(async ({ open, pass }) => {
    const served: string[] = [];
    const define = (shared: Coordinator, name: string) =>
      shared.workflow(name, (wf, tenant: string) =>
        wf.step('call', () => void served.push(tenant), {
          rateLimit: shared.limit('api', { max: 4, windowMs: 60_000 }),
          concurrencyKey: tenant,
          concurrentMax: 50,
        }),
      );
    const before = open().shared;
    const reports = define(before, 'reports');
    reports.work();
    for (const id of ids(40)) await reports.start(id, 'large');
    await pass(10_000);
    await before.close();
    const [first, second] = [define(open().shared, 'reports'), define(open().shared, 'exports')];
    for (const each of [first, second]) each.work();
    await second.start('only', 'small');
    await pass(60_000);
    expect(served).toHaveLength(8);
    expect(served).toContain('small');
  }));

test('terminated runs, and a workflow without workers, do not hold up a line', () =>
  simulated(async ({ shared, pass }) => {
    const rateLimit = shared.limit('api', { max: 1, windowMs: 60_000 });
    const define = (name: string) => shared.workflow(name, (wf) => wf.step('call', () => 'done', { rateLimit }));
    const [stopped, running] = [define('stopped'), define('running')];
    const worker = stopped.work();
    for (const id of ids(10)) await stopped.start(id, undefined);
    await pass(1000);
    await worker.stop();
    for (const id of ids(5)) await stopped.terminate(id);
    running.work();
    await running.start('a', undefined);
    expect(await running.result('a', { waitMaxMs: 60_000 })).toBe('done');
  }));

test('a step that was stored as waiting, and is in no line, runs', () =>
  simulated(async ({ env, shared, backend, pass }) => {
    const load = new Load(env);
    const calls = load.define(shared, { concurrencyKey: 'acme' }, 10_000);
    calls.work();
    // Commit e23f4470 wrote the same entry, and no ticket.
    const add = backend.queues!.add.bind(backend.queues);
    backend.queues!.add = async (queue, jobs) => (queue === TICKET_QUEUE ? [] : add(queue, jobs));
    for (const id of ids(3)) await calls.start(id, undefined);
    await pass(1000);
    backend.queues!.add = add;
    await pass(700_000);
    expect({ peak: load.peak, count: load.started.length }).toEqual({ peak: 1, count: 3 });
  }));

test('stopWhenEmpty() runs the steps that only wait for each other', () =>
  simulated(async ({ env, shared }) => {
    const load = new Load(env);
    const calls = load.define(shared, { concurrentMax: 2 }, 1000);
    for (const id of ids(9)) await calls.start(id, undefined);
    await calls.work().stopWhenEmpty();
    expect({ peak: load.peak, count: load.started.length }).toEqual({ peak: 2, count: 9 });
  }));

test('the parallel steps of one run share their limit, and count once towards entriesMax', () =>
  simulated(async ({ env, shared }) => {
    const load = new Load(env);
    const calls = shared.workflow(
      'calls',
      (wf) => Promise.all(ids(100).map((id) => wf.step('call', () => load.work(id, 1, 100), { concurrentMax: 4 }))),
      { entriesMax: 110 },
    );
    calls.work();
    await calls.start('all', undefined);
    await calls.result('all', { waitMaxMs: 3000 });
    expect({ peak: load.peak, count: load.started.length }).toEqual({ peak: 4, count: 100 });
    expect((await calls.replay(['all'])).mismatches).toEqual([]);
  }));

test('a step that waits for its rate limit holds no permit', () =>
  simulated(async ({ env, shared, pass }) => {
    const load = new Load(env);
    const rateLimit = shared.limit('api', { max: 1, windowMs: 3_600_000 });
    const calls = shared.workflow('calls', (wf, isLimited: boolean) =>
      wf.step('call', () => load.work(wf.id, 1, 0), { concurrencyKey: 'acme', ...(isLimited && { rateLimit }) }),
    );
    calls.work();
    await rateLimit.acquire();
    await calls.start('limited', true);
    await pass(100);
    await calls.start('free', false);
    await pass(100);
    expect(load.started.map(({ id }) => id)).toEqual(['free']);
  }));

test('cancelled steps in the line delay a new one by seconds at most', () =>
  simulated(async ({ env, shared, pass }) => {
    const load = new Load(env);
    const calls = load.define(shared, { rateLimit: shared.limit('api', { perSecond: 1 }) }, 0);
    calls.work();
    for (const id of ids(200)) await calls.start(id, undefined);
    await pass(500);
    for (const id of ids(200)) await calls.cancel(id);
    await pass(100);
    expect((await calls.get('run 199'))?.state).toBe('cancelled');
    await calls.start('new', undefined);
    await calls.result('new', { waitMaxMs: 6000 });
    expect(load.started.map(({ id }) => id)).toEqual(['run 0', 'new']);
  }));

test('waiting steps continue elsewhere when the worker that holds the permit is cut off', () =>
  simulated(async ({ open, pass }) => {
    const define = (shared: Coordinator, work: typeof untilAborted | (() => string)) =>
      shared.workflow('calls', (wf) => wf.step<string>('call', work, { concurrencyKey: 'acme', attemptsMax: 1 }));
    const doomed = open();
    const first = define(doomed.shared, untilAborted);
    first.work();
    for (const id of ids(3)) await first.start(id, undefined);
    await pass(1000);
    doomed.link.set('cut');
    const second = define(open().shared, () => 'done');
    second.work();
    expect(await Promise.all(ids(3).map((id) => second.result(id)))).toEqual(['done', 'done', 'done']);
  }));

test('a step that loses its permit is stopped, and runs again without using an attempt', () =>
  simulated(async ({ shared, backend, pass }) => {
    let count = 0;
    const calls = shared.workflow('calls', (wf) =>
      wf.step('call', (step) => (++count === 1 ? untilAborted(step) : step.attempt), { concurrencyKey: 'acme' }),
    );
    calls.work();
    await calls.start('a', undefined);
    await pass(100);
    const { renew } = backend.leases;
    backend.leases.renew = async () => false;
    await pass(4000);
    backend.leases.renew = renew;
    expect({ attempt: await calls.result('a'), count }).toEqual({ attempt: 1, count: 2 });
  }));

test.each([
  [{ concurrentMax: 0 }, 'concurrentMax must be an integer from 1 to 100'],
  [{ concurrencyKey: 7 }, 'concurrencyKey must be a string'],
  [{ rateLimit: { perSecond: 5 } }, 'rateLimit must be a rate limiter from shared.limit()'],
])('the limits %j make the run stuck', (limits, message) =>
  simulated(async ({ env, shared }) => {
    const calls = new Load(env).define(shared, limits as WorkflowLimitOptions, 0);
    calls.work();
    await calls.start('a', undefined);
    await expect(calls.result('a')).rejects.toThrow(message);
  }),
);
