import type { Env } from '@quorate/env';
import { describe, expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { MemoryBackend } from '../../backends/memory/index.ts';
import { lostWakeups } from '../../backends/memory/lost-wakeups.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Backend } from '../../ports/backend.ts';
import { EngineError } from '../errors/engine-error.ts';
import { intercept } from '../intercept.ts';
import { sleep } from './time.ts';

const YEAR_MS = 365 * 86_400_000;

interface Faults {
  /** Whether the server drops its notifications. */
  readonly isSilent?: boolean;
  /** Whether it reports that they arrive. */
  readonly isNotified?: boolean;
  readonly due?: Backend['due'];
}

/** A coordinator that sees the memory backend as a server, and the requests that it has sent. */
function remote(env: Env, server: MemoryBackend, faults: Faults = {}) {
  const requests: string[] = [];
  const counted = <Port extends object>(port: Port): Port => {
    const view = intercept(port, (method, _, send) => {
      requests.push(method);
      return send();
    });
    const get = (_: Port, name: PropertyKey): unknown => {
      if (name === 'released') return undefined;
      return name === 'wakeups' && faults.isSilent === true ? lostWakeups : Reflect.get(view, name);
    };
    return new Proxy(view, { get });
  };
  const due: Backend['due'] = async (queries) => {
    requests.push('due');
    return (await server.due(queries)).map((answer) => answer && { ...answer, isNotified: faults.isNotified === true });
  };
  const backend = {
    ...{ name: 'remote', guarantees: server.guarantees, logs: counted(server.logs) },
    ...{ leases: counted(server.leases), records: counted(server.records) },
    ...{ queues: counted(server.queues), outboxes: counted(server.outboxes) },
    streams: counted(server.streams),
    now: counted({ now: () => server.now() }).now,
    due: 'due' in faults ? faults.due : due,
  } as Backend;
  return { shared: new Coordinator(backend, env, undefined, { onWarning() {} }), requests };
}

async function startService(shared: Coordinator): Promise<void> {
  for (let queue = 0; queue < 5; queue++) shared.queue(`queue ${queue}`).work(() => {});
  void shared.outbox('events').relay(() => {});
  void shared.sagas('orders', [{ name: 'step', run() {} }]).recover();
  await shared.cron('yearly', { everyMs: YEAR_MS }, () => {});
}

async function requestsPerSecond(env: Env, requests: string[]): Promise<number> {
  await sleep(env, 70_000);
  requests.length = 0;
  await sleep(env, 120_000);
  return requests.length / 120;
}

/** Returns the time from `add()` on the server to the handler of a worker that has been idle for a minute. */
function latencyMs(faults: Faults, pollMs?: number): Promise<number> {
  return simulated(async (sender, env, server) => {
    const { shared } = remote(env, server, faults);
    const started = new Promise<number>((resolve) =>
      shared.queue('q').work(() => resolve(env.clock.monotonic()), { pollMs }),
    );
    await sleep(env, 61_100);
    const addedAt = env.clock.monotonic();
    await sender.queue('q').add(1);
    return (await started) - addedAt;
  });
}

describe('an idle coordinator', () => {
  test('sends one request a second besides its renewals, as a leader and on standby', () =>
    simulated(async (_, env, server) => {
      const [leader, standby] = [remote(env, server), remote(env, server)];
      for (const { shared } of [leader, standby]) await startService(shared);
      await Promise.all([leader, standby].map(({ requests }) => requestsPerSecond(env, requests)));
      for (const { requests } of [leader, standby]) {
        // The list of workers is renewed every 30 seconds.
        expect(requests.filter((method) => !['due', 'renew', 'now'].includes(method))).toEqual(Array(4).fill('put'));
        expect(requests.filter((method) => method !== 'renew' && method !== 'put').length).toBeLessThanOrEqual(123);
      }
    }));

  test.each([
    { isNotified: false, rate: 1 },
    { isNotified: true, rate: 0.2 },
  ])('with workers on 200 queues sends $rate requests a second if isNotified is $isNotified', ({ isNotified, rate }) =>
    simulated(async (_, env, server) => {
      const { shared, requests } = remote(env, server, { isNotified });
      for (let queue = 0; queue < 200; queue++) shared.queue(`queue ${queue}`).work(() => {});
      expect(await requestsPerSecond(env, requests)).toBeCloseTo(rate + 1 / 30, 1);
    }),
  );

  test.each([
    { slowMs: 2000, pollsMax: 0 },
    { slowMs: 3500, pollsMax: 1 },
  ])('polls each queue at most $pollsMax times after one answer that takes $slowMs ms', ({ slowMs, pollsMax }) =>
    simulated(async (_, env, server) => {
      let delayMs = 0;
      const due: Backend['due'] = async (queries) => {
        const ms = delayMs;
        delayMs = 0;
        await sleep(env, ms);
        return server.due(queries);
      };
      const { shared, requests } = remote(env, server, { due });
      shared.queue('q').work(() => {});
      await sleep(env, 2500);
      [requests.length, delayMs] = [0, slowMs];
      await sleep(env, 30_000);
      expect(requests.filter((method) => method === 'exchange').length).toBeLessThanOrEqual(pollsMax);
    }),
  );

  test('on memory() sets only an hourly timer for its queues, and still runs and deletes jobs on time', () =>
    simulated(async (_, env, server) => {
      let timers = 0;
      const at: Env['timers']['at'] = (when, callback) => {
        timers += 1;
        return env.timers.at(when, callback);
      };
      const queue = new Coordinator(server, { clock: env.clock, random: env.random, timers: { at } }).queue('q');
      const ranAt: number[] = [];
      queue.work(() => void ranAt.push(Math.round(env.clock.monotonic() / 1000 - startedAt)));
      const startedAt = env.clock.monotonic() / 1000;
      await queue.add(1, { delayMs: 3_600_000 });
      // The job is added to the statistics at the end of its minute.
      await sleep(env, 62_000);
      timers = 0;
      await sleep(env, 3_000_000);
      expect(timers).toBe(0);
      await sleep(env, 4_200_000);
      expect({ ranAt, completed: (await queue.counts()).completed }).toEqual({ ranAt: [3600], completed: 0 });
    }));
});

describe('a job is started', () => {
  const fails: Backend['due'] = () => Promise.reject(new EngineError('refused', 'no'));

  test.each<[string, number, Faults, number?]>([
    ['immediately if its notification arrives', 1, { isNotified: true }],
    ['within a second without notifications', 1000, { isSilent: true }],
    ['within five seconds if its notification is lost', 5000, { isSilent: true, isNotified: true }],
    ['within an explicit pollMs, whatever the backend reports', 200, { isSilent: true, isNotified: true }, 200],
    ['within a second on a backend without due()', 1000, { isSilent: true, due: undefined }],
    [
      'within a second if due() does not know queues',
      1000,
      { isSilent: true, due: async (queries) => queries.map(() => undefined) },
    ],
    ['within a second if due() fails', 1000, { isSilent: true, due: fails }],
    ['within a second if due() hangs', 1000, { isSilent: true, due: () => new Promise(() => {}) }],
  ])('%s', async (_, maxMs, faults, pollMs) => {
    expect(await latencyMs(faults, pollMs)).toBeLessThanOrEqual(maxMs);
  });
});

describe('after work that no notification has announced', () => {
  /** Sends an item, and three more after pauses. Returns how long each of those took to reach its handler. */
  async function delaysMs(env: Env, send: () => Promise<unknown>, start: (handle: () => void) => void) {
    let handle = (): void => {};
    start(() => handle());
    const delays: number[] = [];
    for (const pauseMs of [1500, 20, 100, 2000]) {
      await sleep(env, pauseMs);
      const sentAt = env.clock.monotonic();
      const handled = new Promise<void>((resolve) => {
        handle = resolve;
      });
      await send();
      await handled;
      delays.push(env.clock.monotonic() - sentAt);
    }
    return delays.slice(1);
  }

  function expectQuick([first, second, third]: readonly number[]): void {
    expect(first).toBeLessThanOrEqual(6);
    expect(second).toBeLessThanOrEqual(26);
    expect(third).toBeLessThanOrEqual(501);
  }

  test('a worker finds a job within a quarter of the pause before it', () =>
    simulated(async (sender, env, server) => {
      const queue = remote(env, server, { isSilent: true }).shared.queue('q');
      const add = () => sender.queue('q').add(1);
      expectQuick(await delaysMs(env, add, (handle) => queue.work(handle)));
    }));

  test('a consumer finds an event within a quarter of the pause before it', () =>
    simulated(async (sender, env, server) => {
      const stream = remote(env, server, { isSilent: true }).shared.stream('s');
      const append = () => sender.stream('s').append([{ key: 'key', body: 1 }]);
      expectQuick(await delaysMs(env, append, (handle) => stream.consume('group', handle)));
    }));

  /** Runs one job in the first of 20 queues. Returns the queues in each request during the next ten seconds. */
  function pollsAfterJob(options: { isNotified?: boolean; slowMs?: number; pollMs?: number }) {
    return simulated(async (sender, env, server) => {
      const { isNotified = false, slowMs = 0, pollMs } = options;
      const polls: string[][] = [];
      const due: Backend['due'] = async (queries) => {
        polls.push(queries.flatMap((query) => (query.kind === 'queue' ? query.name : [])));
        if (slowMs > 0) await sleep(env, slowMs);
        return (await server.due(queries)).map((answer) => answer && { ...answer, isNotified });
      };
      const { shared, requests } = remote(env, server, { isSilent: true, due });
      const handled = new Promise((resolve) => shared.queue('busy').work(resolve, { pollMs }));
      for (let queue = 1; queue < 20; queue++) shared.queue(`idle ${queue}`).work(() => {});
      await sleep(env, 1500);
      await sender.queue('busy').add(1);
      await handled;
      polls.length = 0;
      await sleep(env, 10_000);
      const soon = polls.splice(0);
      requests.length = 0;
      await sleep(env, 10_000);
      return { soon, later: polls, exchanges: requests.filter((method) => method === 'exchange').length };
    });
  }

  test('only that queue is polled more often, and for less than ten seconds', async () => {
    const { soon, later, exchanges } = await pollsAfterJob({});
    expect(soon.length).toBeGreaterThan(30);
    expect(soon.length).toBeLessThanOrEqual(45);
    expect(soon.filter((names) => names.includes('idle 1')).length).toBeLessThanOrEqual(11);
    expect({ polls: later.length, exchanges }).toEqual({ polls: 10, exchanges: 0 });
  });

  test('a slow server is polled less often', async () => {
    expect((await pollsAfterJob({ slowMs: 200 })).soon.length).toBeLessThanOrEqual(20);
  });

  test.each([{ isNotified: true }, { pollMs: 1000 }])('nothing is polled more often with %o', async (options) => {
    expect((await pollsAfterJob(options)).soon.length).toBeLessThanOrEqual(11);
  });
});

test('without notifications, a standby takes over a relay within a second, and finds a later message within another', () =>
  simulated(async (sender, env, server) => {
    const [leader, standby] = [remote(env, server), remote(env, server, { isSilent: true })];
    const delivered: unknown[] = [];
    void leader.shared.outbox('events').relay(() => {});
    await sleep(env, 100);
    void standby.shared.outbox('events').relay(({ body }) => void delivered.push(body));
    await sleep(env, 60_000);
    await leader.shared.close();
    await sender.outbox('events').send(undefined, { key: 'key', body: 'first' });
    await sleep(env, 1100);
    expect(delivered).toEqual(['first']);
    await sleep(env, 60_000);
    await sender.outbox('events').send(undefined, { key: 'key', body: 'second' });
    await sleep(env, 1100);
    expect(delivered).toEqual(['first', 'second']);
  }));

test('an idle cron job notices within a minute that another process has requested a run', () =>
  simulated(async (operator, env, server) => {
    let runs = 0;
    await remote(env, server).shared.cron('yearly', { everyMs: YEAR_MS }, () => void runs++);
    await sleep(env, 600_000);
    await operator.admin.runJob('yearly');
    await sleep(env, 61_000);
    expect(runs).toBe(1);
  }));
