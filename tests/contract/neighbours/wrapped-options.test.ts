/** A wrapper passes on every option of the call that it wraps. */
import { type Coordinator, limitDispatch, limitFetch, type QueueJobOptions, type RateLimiter } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { type Sandbox, sandbox } from '@quorate/engines/testing';
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { World } from '@quorate/sim/world';
import { describe, expect, test, vi } from 'vitest';

const ignore = (): void => {};

/** For each option: its value with those that it needs, and what the store must receive. The compiler requires a row. */
const JOB_SAMPLES: { readonly [Name in keyof Required<QueueJobOptions>]: readonly [QueueJobOptions, object] } = {
  id: [{ id: 'chosen' }, { options: expect.stringContaining('"id":"chosen"') }],
  whenUsed: [{ whenUsed: 'ignore' }, {}],
  delayMs: [{ delayMs: 7000 }, { delayMs: 7000 }],
  runAt: [{ runAt: new Date(9e12) }, { runAtMs: 9e12 }],
  key: [{ key: 'chosen' }, { key: 'chosen' }],
  keyConcurrentMax: [{ key: 'chosen', keyConcurrentMax: 7 }, { keyConcurrentMax: 7 }],
  priority: [{ priority: 7 }, { priority: 7 }],
  dedupeKey: [{ dedupeKey: 'chosen' }, { dedupeKey: 'chosen' }],
  debounce: [
    { dedupeKey: 'chosen', debounce: { waitMaxMs: 7000 } },
    { replaces: true, waitMaxMs: 7000 },
  ],
  attemptsMax: [{ attemptsMax: 7 }, { options: expect.stringContaining('"attemptsMax":7') }],
  runMaxMs: [{ runMaxMs: 7000 }, { options: expect.stringContaining('"runMaxMs":7000') }],
};

const SHARED = ['key', 'keyConcurrentMax', 'priority'];
const JOB_OPTIONS = {
  add: Object.keys(JOB_SAMPLES),
  schedule: SHARED,
  start: [...SHARED, 'whenUsed', 'delayMs', 'runAt'],
  child: [...SHARED, 'delayMs'],
};

/** Unlike a sandbox, this lets a test observe the requests to the backend. */
function simulated(run: (shared: Coordinator, env: Env) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('node');
  node.start(ignore);
  return world.settle(
    node.call((env) => run(memory({ env, onWarning: ignore }), env)),
    60_000,
  );
}

interface JobWrapper {
  readonly accepts: readonly string[];
  /** Adds one job or run named `target`. */
  add(shared: Coordinator, options: object): unknown;
}

const target = (shared: Coordinator) => shared.workflow('target', async () => {});
const publish = (shared: Coordinator) => shared.stream('events').append([{ key: 'key', body: 1 }]);
const EARLIEST = { from: 'earliest' } as const;

const JOB_WRAPPERS: Record<string, JobWrapper> = {
  'add()': { accepts: JOB_OPTIONS.add, add: (shared, options) => shared.queue('target').add(1, options) },
  'addMany()': {
    accepts: JOB_OPTIONS.add,
    add: (shared, options) => shared.queue('target').addMany([{ data: 1, ...options }]),
  },
  "a queue's trigger": {
    accepts: JOB_OPTIONS.add,
    add(shared, options) {
      shared.queue('target').on(shared.stream('events'), () => ({ data: 1, ...options }), EARLIEST);
      return publish(shared);
    },
  },
  "a queue's schedule": {
    accepts: JOB_OPTIONS.schedule,
    add(shared, options) {
      shared.queue('target').work(ignore);
      return shared.queue('target').schedules.put('often', { everyMs: 1000, ...options });
    },
  },
  'start()': { accepts: JOB_OPTIONS.start, add: (shared, options) => target(shared).start('run', undefined, options) },
  "a workflow's trigger": {
    accepts: JOB_OPTIONS.start,
    add(shared, options) {
      target(shared).on(shared.stream('events'), () => ({ start: 'run', ...options }), EARLIEST);
      return publish(shared);
    },
  },
  "a workflow's schedule": {
    accepts: JOB_OPTIONS.schedule,
    add(shared, options) {
      const workflow = target(shared);
      workflow.work();
      return workflow.schedules.put('often', { everyMs: 1000, ...options });
    },
  },
  'wf.child()': {
    accepts: JOB_OPTIONS.child,
    add(shared, options) {
      const child = target(shared);
      const parent = shared.workflow('parent', (wf) => wf.child('child', child, undefined, options));
      parent.work();
      return parent.start('run');
    },
  },
};

test.each(Object.keys(JOB_WRAPPERS))(
  '%s passes on each option of a job, also when it is the only one',
  async (name) => {
    const { accepts, add } = JOB_WRAPPERS[name]!;
    for (const option of accepts)
      await simulated(async (shared, env) => {
        const store = vi.spyOn(shared.backend.queues!, 'add');
        const [options, expected] = JOB_SAMPLES[option as keyof QueueJobOptions];
        await add(shared, options);
        await sleep(env, 2500);
        const added = store.mock.calls.find(([queue]) => queue === 'target' || queue === 'workflow/target');
        expect(added?.[1][0], option).toMatchObject(expected);
        await shared.close();
      });
  },
);

/** Each makes one call that costs `amount`. */
const LIMIT_WRAPPERS: Record<string, (limit: RateLimiter, amount: number, shared: Coordinator) => unknown> = {
  'acquire()': (limit, amount) => limit.acquire({ amount }),
  'run()': (limit, amount) => limit.run(ignore, { amount }),
  'limitFetch()': (limit, amount) =>
    limitFetch(async () => new Response(), limit, { amount })('https://provider.example/'),
  'limitDispatch()': (limit, amount) =>
    new Promise((resolve) => limitDispatch(limit, { amount })(resolve as never)({} as never, {} as never)),
  async 'a step'(rateLimit, amount, shared) {
    const workflow = shared.workflow('workflow', (wf) => wf.step('step', ignore, { rateLimit, amount }));
    workflow.work();
    await workflow.start('run');
    await workflow.result('run');
  },
};

test.each(Object.keys(LIMIT_WRAPPERS))('%s passes on the amount of a rate limit', async (name) => {
  for (const amount of [0, 7]) {
    await using world = sandbox({ ioMaxMs: 0 });
    const shared = world.instance();
    const limit = shared.limit('limit', { max: 10, windowMs: 3_600_000 });
    await world.result(Promise.resolve(LIMIT_WRAPPERS[name]!(limit, amount, shared)));
    expect(await limit.remaining()).toBe(10 - amount);
  }
});

describe('the amount of a step', () => {
  /** Each run makes `batches` concurrent steps that cost `amount`. */
  function embeddings(world: Sandbox, burst: number) {
    const shared = world.instance({ onWarning: ignore });
    const rateLimit = shared.limit('tokens', { perSecond: 100 * burst, burst });
    const calls: string[] = [];
    const workflow = shared.workflow('documents', async (wf, input: { batches: number; amount: number }) => {
      const limits = { rateLimit, amount: input.amount, concurrencyKey: wf.id, concurrentMax: 4 };
      await Promise.all(Array.from({ length: input.batches }, () => wf.step('embed', () => calls.push(wf.id), limits)));
      await wf.receive('go', { timeoutMs: 60_000 });
    });
    workflow.work();
    return { shared, workflow, calls };
  }

  test('lets a small tenant take its turn among large ones', async () => {
    await using world = sandbox({ ioMaxMs: 0 });
    const { workflow, calls } = embeddings(world, 7500);
    for (let n = 0; n < 10; n++) await workflow.start(`large ${n}`, { batches: 15, amount: 7500 - 100 * n });
    await world.advance(200);
    const before = calls.length;
    await workflow.start('small', { batches: 1, amount: 7500 });
    await world.advance(30_000);
    expect(calls).toHaveLength(151);
    expect(calls.indexOf('small') - before).toBeLessThan(50);
  });

  test('fails the step if the limit can never grant it, but does not break a replay', async () => {
    await using world = sandbox({ ioMaxMs: 0 });
    const before = embeddings(world, 100);
    await before.workflow.start('earlier', { batches: 1, amount: 80 });
    await world.advance(1000);
    await world.result(before.shared.close());
    const { workflow } = embeddings(world, 50);
    await workflow.start('later', { batches: 1, amount: 80 });
    await world.advance(120_000);
    expect(await Promise.all(['earlier', 'later'].map((id) => workflow.get(id)))).toMatchObject([
      { state: 'completed' },
      { state: 'failed', error: expect.stringContaining('amount must be at most 50') },
    ]);
  });
});
