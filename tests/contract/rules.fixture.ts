/** The rules of docs/internals/runtime.md as checks. A rule with several parts has a check for each. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn, setTimeout as realSleep } from 'node:timers/promises';
import { errorDetailsOf } from '@quorate/engines/internal';
import type { Env } from '@quorate/env';
import { expect, vi } from 'vitest';
import { ACTOR_CALLS, type CheckName, QUEUES, type Started, TTL_MS } from './features.fixture.ts';
import { AROUND, AROUND_FAILS } from './hooks.fixture.ts';
import { type Facility, type Instance, type Trial, whenAborted } from './trial.fixture.ts';

interface Check {
  readonly title: string;
  readonly needs?: Facility;
  run(trial: Trial): Promise<void>;
}

class PaymentError extends Error {
  readonly code = 'declined';
  readonly status = 402;
  readonly retryable = false;
}

function chargeCard(): never {
  throw new PaymentError('the card was declined', { cause: new RangeError('over the limit') });
}

const inputs = (count: number, prefix = 'tenant'): string[] => Array.from({ length: count }, (_, n) => `${prefix}${n}`);

const ignore = (): void => {};
const submit = (started: Started, input: string): void => void started.submit(input).catch(ignore);

/** An `Env` that stands for another process. */
const copyOf = (env: Env, changes: Partial<Env> = {}): Env => ({ ...env, ...changes });

/** Submits `input`, and waits for its durable outcome: `done`, or the details of its error. */
async function outcomeOf(trial: Trial, started: Started, input: string): Promise<unknown> {
  if (started.stored === undefined) return started.submit(input).then(() => 'done', errorDetailsOf);
  const { shared } = trial.instance();
  let outcome: unknown;
  submit(started, input);
  await trial.until(`the outcome of ${input}`, async () => {
    outcome = await started.stored!(shared, input);
    return outcome !== undefined;
  });
  return outcome;
}

/** Returns a function that uses a lock, a queue and an actor of the instance. */
async function otherFeatures(trial: Trial, instance: Instance): Promise<() => Promise<void>> {
  const { shared } = instance;
  const name = `${trial.name}-other`;
  // Two groups of actors are handed over at the same time.
  const hasActors = shared.capabilities.includes('actors') && trial.feature.capability !== 'actors';
  const actors = hasActors ? await trial.start(instance, ignore, { name, feature: ACTOR_CALLS }) : undefined;
  return async () => {
    await shared.lock(name).run(ignore);
    if (shared.capabilities.includes('queues')) await shared.queue(name).add(1);
    await actors?.submit('other');
  };
}

export const CHECKS: Readonly<Record<CheckName, Check>> = {
  around: AROUND,
  aroundFails: AROUND_FAILS,
  context: {
    title: "Context: a callback sees its own caller's async context or none",
    async run(trial) {
      const tenant = new AsyncLocalStorage<string>();
      const { timers, tasks } = trial.env;
      // A shared timer or batch belongs to whichever request came first.
      const env = copyOf(trial.env, {
        timers: { at: (when, fire) => timers.at(when, () => tenant.run('stranger', fire)) },
        tasks: Object.assign(Object.create(tasks), {
          defer: (task: () => void) => tasks.defer(() => tenant.run('stranger', task)),
        }),
      });
      const seen = new Map<string, string | undefined>();
      const started = await trial.start(trial.instance({ env }), async (input) => {
        seen.set(input, tenant.getStore());
        await trial.sleep(5);
      });
      const all = inputs(6);
      for (const input of all) tenant.run(input, () => submit(started, input));
      await trial.until('all handlers', () => seen.size === all.length);
      tenant.disable();
      expect([...seen].filter(([input, store]) => store !== undefined && store !== input)).toEqual([]);
    },
  },

  errors: {
    title: 'Errors: a failure keeps its class name, message, code, plain fields, stack and causes',
    async run(trial) {
      expect(await outcomeOf(trial, await trial.start(trial.instance(), chargeCard), 'order')).toMatchObject({
        name: 'PaymentError',
        message: 'the card was declined',
        code: 'declined',
        fields: { status: 402 },
        stack: expect.stringContaining('chargeCard'),
        cause: { name: 'RangeError', message: 'over the limit' },
      });
    },
  },

  hidesStack: {
    title: 'Errors: what a caller may send to an HTTP client has no stack',
    async run(trial) {
      const handle = vi.fn(chargeCard);
      const started = await trial.start(trial.instance(), handle);
      const received = await started.submit('order').catch((error: unknown) => error);
      await trial.until('the handler', () => handle.mock.calls.length > 0);
      expect(JSON.stringify([received])).not.toContain('chargeCard');
    },
  },

  outcomes: {
    title: 'Outcomes: a failed Response, or work that nothing has started, is not done',
    async run(trial) {
      const results = { status: () => new Response('', { status: 500 }), generator: async function* () {} };
      for (const [problem, result] of Object.entries(results)) {
        const handle = vi.fn<() => unknown>().mockImplementationOnce(result);
        const started = await trial.start(trial.instance(), handle, { name: `${trial.name}-${problem}` });
        const outcome = await outcomeOf(trial, started, 'order');
        if (outcome === 'done') await trial.until('another attempt', () => handle.mock.calls.length > 1);
        else expect(outcome).toMatchObject({ message: expect.stringContaining(problem) });
      }
    },
  },

  conflicts: {
    title: 'Declarations: a second, different one is refused, and the first keeps working',
    async run(trial) {
      const instance = trial.instance();
      const first = vi.fn();
      const second = vi.fn();
      const started = await trial.start(instance, first);
      await expect(trial.start(instance, second)).rejects.toThrow('hotReload');
      submit(started, 'order');
      await trial.until('the first handler', () => first.mock.calls.length > 0);
      expect(second).not.toHaveBeenCalled();
    },
  },

  hotReload: {
    title: 'Declarations: with hotReload, the later one replaces the earlier',
    async run(trial) {
      const instance = trial.instance({ hotReload: true });
      const first = vi.fn();
      const second = vi.fn();
      await trial.start(instance, first);
      const started = await trial.start(instance, second);
      for (const input of inputs(4)) submit(started, input);
      await trial.until('the second handler', () => first.mock.calls.length + second.mock.calls.length >= 4);
      expect(first).not.toHaveBeenCalled();
    },
  },

  retries: {
    title: 'Retries: retryAfterMs delays the next attempt, and retryable: false rules it out',
    async run(trial) {
      const retryAfterMs = 1600;
      const startedAt: number[] = [];
      const started = await trial.start(trial.instance(), () => {
        if (startedAt.push(trial.env.clock.monotonic()) > 1) chargeCard();
        throw Object.assign(new Error('try later'), { retryAfterMs });
      });
      await outcomeOf(trial, started, 'order');
      expect(startedAt).toHaveLength(2);
      // Stores round to milliseconds, on their own clock.
      expect(startedAt[1]! - startedAt[0]!).toBeGreaterThan(retryAfterMs - 20);
    },
  },

  drains: {
    title: 'Shutdown: no work is taken during the grace periods',
    async run(trial) {
      const [instance, handle, finish] = [trial.instance(), vi.fn(), new AbortController()];
      const started = await trial.start(instance, handle);
      const waiting = vi.fn(() => whenAborted(finish.signal));
      submit(await trial.start(instance, waiting, { name: `${trial.name}-slow`, feature: QUEUES }), 'slow');
      await trial.until('the slow job', () => waiting.mock.calls.length > 0);
      const closed = instance.shared.close({ jobsMs: trial.patienceMs });
      submit(started, 'late');
      await trial.sleep(700);
      finish.abort();
      await closed;
      expect(handle).not.toHaveBeenCalled();
    },
  },

  finishes: {
    title: 'Shutdown: running work finishes while every feature still answers',
    async run(trial) {
      const instance = trial.instance();
      const useOthers = await otherFeatures(trial, instance);
      let [closed, end]: [Promise<void> | undefined, unknown] = [undefined, 'still running'];
      const started = await trial.start(instance, async (_, signal) => {
        closed = instance.shared.close({ jobsMs: trial.patienceMs, requestsMs: trial.patienceMs });
        await trial.sleep(100);
        end = await useOthers().then(() => (signal?.aborted === true ? 'aborted' : 'finished'), String);
      });
      submit(started, 'order');
      await trial.until('the handler', () => closed !== undefined);
      await closed;
      expect(end).toBe('finished');
    },
  },

  aborts: {
    title: 'Shutdown: work that is left is aborted, and its locks are released',
    async run(trial) {
      const instance = trial.instance();
      let received: AbortSignal | undefined;
      const started = await trial.start(instance, (_, signal) => {
        received = signal;
        return whenAborted(signal!).then(() => signal!.throwIfAborted());
      });
      submit(started, 'order');
      await trial.until('the handler', () => received !== undefined);
      await instance.shared.close({ timeoutMs: 1000 });
      const locks = await trial.instance().shared.locks();
      const held = locks.map(({ name }) => name).filter((name) => name.split(/\W/).includes(trial.name));
      expect({ isAborted: received!.aborted, held }).toEqual({ isAborted: true, held: [] });
    },
  },

  connections: {
    title: 'Connections: renewals and commits proceed while handlers occupy the pool',
    needs: 'pool',
    async run(trial) {
      const instance = trial.instance();
      const ends: string[] = [];
      let release = ignore;
      const started = await trial.start(instance, async (_, signal) => {
        if (release === ignore) release = instance.connection.occupyPool!();
        await trial.sleep(1.2 * TTL_MS);
        ends.push(signal?.aborted === true ? 'aborted' : 'finished');
      });
      try {
        let outcome: unknown;
        outcomeOf(trial, started, 'order').then((result) => (outcome = result), ignore);
        await trial.until('the handler and its commit', () => outcome !== undefined && ends.length > 0);
        expect({ outcome, ends }).toEqual({ outcome: 'done', ends: ['finished'] });
      } finally {
        release();
      }
    },
  },

  retriesLeavePool: {
    title: 'Connections: retries of blocked requests do not fill the pool',
    needs: 'virtual-time',
    async run(trial) {
      const poolSize = 20;
      const instance = trial.instance({ poolSize });
      const started = await trial.start(instance, () => {
        instance.link = 'blocked';
      });
      submit(started, 'order');
      await trial.until('the handler', () => instance.link === 'blocked');
      await trial.sleep(240_000);
      expect(instance.blockedRequests.length, [...new Set(instance.blockedRequests)].join()).toBeLessThan(poolSize);
    },
  },

  fairness: {
    title: 'Fairness: slow and failing work does not delay other names',
    async run(trial) {
      const instance = trial.instance();
      const handlers = { slow: vi.fn(() => trial.hang()), failing: vi.fn(() => Promise.reject(new Error('no'))) };
      for (const [kind, handler] of Object.entries(handlers)) {
        // Quorate does not await a listener, so its rejection would be unhandled.
        const handle = (): Promise<void> => {
          const result = handler();
          result.catch(ignore);
          return result;
        };
        const started = await trial.start(instance, handle, { name: `${trial.name}-${kind}` });
        // Fewer than the transactions that a pool admits.
        for (const input of inputs(3, kind)) submit(started, input);
        await trial.until(`the ${kind} handler`, () => handler.mock.calls.length > 0);
      }
      const handle = vi.fn();
      submit(await trial.start(instance, handle), 'order');
      await trial.until('the healthy handler', () => handle.mock.calls.length > 0);
    },
  },

  yields: {
    title: 'Fairness: a burst yields to the event loop',
    needs: 'event-loop',
    async run(trial) {
      const all = inputs(4);
      const runsByTurn = new Map<number, number>();
      let [turn, runs] = [0, 0];
      const started = await trial.start(trial.instance(), () => {
        for (const until = performance.now() + 20; performance.now() < until;);
        runsByTurn.set(turn, (runsByTurn.get(turn) ?? 0) + 1);
        runs += 1;
      });
      for (const input of all) submit(started, input);
      for (
        const deadline = performance.now() + trial.patienceMs;
        runs < all.length && performance.now() < deadline;
        turn++
      )
        await nextTurn();
      expect(runs).toBe(all.length);
      expect(Math.max(...runsByTurn.values())).toBeLessThan(all.length);
    },
  },

  crashes: {
    title: 'Crashes: a suspect never starts together with a suspect of another feature',
    async run(trial) {
      const startBoth = (instance: Instance, handle: () => unknown): Promise<Started[]> =>
        Promise.all([
          trial.start(instance, handle),
          trial.start(instance, handle, { name: `${trial.name}-other`, feature: QUEUES }),
        ]);
      for (const isFirst of [true, false]) {
        const [instance, handle] = [trial.instance({ env: copyOf(trial.env) }), vi.fn(() => trial.hang())];
        for (const started of await startBoth(instance, handle)) if (isFirst) submit(started, 'order');
        await trial.until('both handlers', () => handle.mock.calls.length === 2);
        instance.link = 'cut';
        await trial.sleep(1.1 * TTL_MS);
      }
      // The first time slice of a suspect ends after a fifth of its `ttlMs`. These features isolate it for longer.
      const handlerMs = ['sagas', 'cron jobs'].includes(trial.feature.name) ? 1.5 * TTL_MS : TTL_MS / 20;
      const events: string[] = [];
      await startBoth(trial.instance({ env: copyOf(trial.env) }), async () => {
        if (events.push('start') === 1) await trial.sleep(handlerMs);
        events.push('end');
      });
      await trial.until('both suspects', () => events.length === 4);
      expect(events).toEqual(['start', 'end', 'start', 'end']);
    },
  },

  fakeTimers: {
    title: 'Fake timers: starting and closing need no clock advance',
    needs: 'fake-timers',
    async run(trial) {
      const giveUp = new AbortController();
      const hung = realSleep(trial.patienceMs, 'hung', { signal: giveUp.signal }).catch(ignore);
      vi.useFakeTimers();
      try {
        const instance = trial.instance();
        const startAndClose = trial.start(instance, ignore).then(() => instance.shared.close());
        expect(await Promise.race([startAndClose.then(() => 'closed'), hung])).toBe('closed');
      } finally {
        giveUp.abort();
        vi.useRealTimers();
      }
    },
  },
};
