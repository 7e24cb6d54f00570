/** Callers who do not stand still while they wait. */
import { PassThrough } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { limitDispatch } from './limit-dispatch.ts';
import { limitFetch } from './limit-fetch.ts';

test('a rate is used up, and not exceeded, though far more come than it allows, and give up after a second', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('bank', { perSecond: 10, burst: 1 });
    const passed: number[] = [];
    for (let i = 0; i < 500; i++) {
      const patience = new AbortController();
      void sleep(env, 1003).then(() => patience.abort());
      limit.acquire(patience).then(
        () => passed.push(env.clock.monotonic()),
        () => {},
      );
      await sleep(env, 20);
    }
    expect(passed.length).toBeGreaterThan(95);
    expect(Math.min(...passed.slice(1).map((at, i) => at - passed[i]!))).toBeGreaterThan(99);
  }));

test('a request is sent as it was given, though its caller has changed it since', () =>
  simulated(async (shared) => {
    const own = async (url: URL, init?: { headers: Headers }) => `${url.search} ${init?.headers.get('page')}`;
    const fetch = limitFetch(own, shared.limit('bank', { perSecond: 1 }));
    const [url, init] = [new URL('http://bank.example'), { headers: new Headers() }];
    const calls = ['1', '2'].map((page) => {
      url.search = page;
      init.headers.set('page', page);
      return fetch(url, init);
    });
    expect(await Promise.all(calls)).toEqual(['?1 1', '?2 2']);
  }));

test('a request whose body fails while it waits is not sent, and fails with that', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('bank', { perSecond: 1 });
    await limit.acquire();
    const [body, failure, told] = [new PassThrough(), new Error('no such file'), [] as unknown[]];
    limitDispatch(limit)(() => told.push('sent') > 0)({ body }, { onError: (error: Error) => told.push(error) });
    body.emit('error', failure);
    await sleep(env, 2000);
    expect(told).toEqual([failure]);
  }));

test.each([
  ['want amounts that differ', (i: number) => 100 + ((i * 137) % 301), 40, 1003],
  ['wait for less than a turn takes', () => 250, 100, 110],
])(
  'a rate is served to callers who give up, each with an object of its own, and %s',
  (_what, amountOf, everyMs, patienceMs) =>
    simulated(async (shared, env) => {
      let served = 0;
      for (let i = 0; i < 20_000 / everyMs; i++) {
        const [patience, amount] = [new AbortController(), amountOf(i)];
        void sleep(env, patienceMs).then(() => patience.abort());
        const taken = shared
          .limit('model', { perSecond: 1000, burst: 400 })
          .acquire({ amount, signal: patience.signal });
        taken.then(
          () => (served += amount),
          () => {},
        );
        await sleep(env, everyMs);
      }
      expect(served).toBeGreaterThan(18_000);
      expect(served).toBeLessThanOrEqual(20_400);
    }),
);

test('a call of fetch whose body fails while it waits is not made, and fails with that', () =>
  simulated(async (shared) => {
    const body = new PassThrough();
    const call = limitFetch(async (_url: string, _init?: object) => 'sent', shared.limit('bank', { perSecond: 1 }))(
      '/',
      { body },
    );
    body.emit('error', new Error('no such file'));
    await expect(call).rejects.toThrow('no such file');
  }));

test('a Request, a Map and a list of headers are sent as they were given', () =>
  simulated(async (shared) => {
    const own = async (input: Request | string, init?: object) => new Request(input, init).headers.get('user');
    const fetch = limitFetch(own, shared.limit('bank', { perSecond: 1 }));
    const [url, map, list] = ['http://bank.example', new Map<string, string>(), ['']];
    const request = new Request(url);
    const calls = ['ann', 'ben'].flatMap((user) => {
      request.headers.set('user', user);
      map.set('user', user);
      list[0] = user;
      return [fetch(request), fetch(url, { headers: map }), fetch(url, { headers: { user: list } })];
    });
    expect((await Promise.all(calls)).join()).toBe('ann,ann,ann,ben,ben,ben');
  }));

test.each([0, 8])(
  'calls that follow each other closely pass in their order, with an engine that is %i ms away',
  (awayMs) =>
    simulated(async (shared, env, { meters }) => {
      const consume = meters.consume.bind(meters);
      if (awayMs > 0) meters.consume = (...all) => consume(...all).finally(() => sleep(env, awayMs));
      const limit = shared.limit('mail', { perSecond: 200, burst: 1 });
      const [order, calls] = [[] as number[], [] as Promise<unknown>[]];
      for (let i = 0; i < 40; i++) {
        calls.push(limit.run(() => order.push(i)));
        await (awayMs > 0 ? sleep(env, 1) : undefined);
      }
      await Promise.all(calls);
      expect(order).toEqual([...calls.keys()]);
    }),
);

test.each([{ perSecond: 1 }, { max: 1, windowMs: 1000 }])(
  'calls with a signal and without keep their order: %j',
  (rule) =>
    simulated(async (shared) => {
      const limit = shared.limit('mail', rule);
      const { signal } = new AbortController();
      const order: number[] = [];
      await Promise.all([0, 1, 2, 3, 4, 5].map((i) => limit.run(() => order.push(i), i % 2 === 1 ? { signal } : {})));
      expect(order).toEqual([0, 1, 2, 3, 4, 5]);
    }),
);

test('behind a backlog that an engine slower than the rate makes, priority, waitMaxMs and tryTake count as ever', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consume.bind(meters);
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 15));
    const limit = shared.limit('mail', { perSecond: 100, burst: 1 });
    let passed = 0;
    const backlog = Promise.all(Array.from({ length: 200 }, () => limit.run(() => passed++)));
    await sleep(env, 1);
    const bounded = limit.acquire({ waitMaxMs: 100 }).catch(({ code }) => code);
    const after = await Promise.all(
      [limit.tryAcquire(), limit.acquire({ priority: 9 }), bounded].map((call) => call.then(() => passed)),
    );
    expect(Math.max(...after)).toBeLessThan(10);
    expect(await bounded).toBe('rate-limited');
    await backlog;
  }));

test('of a crowd that does not wait, all beyond a quota hear when there is more', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin!.bind(meters);
    meters.consumeWithin = (...all) => consume(...all).finally(() => sleep(env, 15));
    const limit = shared.limit('mail', { max: 10, windowMs: 60_000 });
    const calls = Array.from({ length: 100 }, (_, i) =>
      i % 2 === 0 ? limit.tryAcquire() : limit.acquire({ waitMaxMs: 0 }).catch((error) => error),
    );
    const beyond = (await Promise.all(calls)).slice(10);
    expect(Math.min(...beyond.map(({ retryAfterMs }) => retryAfterMs))).toBeGreaterThan(59_000);
  }));

test('calls that are granted together go on in their order, with a signal and without', () =>
  simulated(async (shared) => {
    const limit = shared.limit('mail', { perSecond: 10 });
    const { signal } = new AbortController();
    const order: number[] = [];
    await Promise.all([{ signal }, {}].map((options, i) => limit.run(() => order.push(i), options)));
    expect(order).toEqual([0, 1]);
  }));

test('no later call that costs as much or more passes an earlier one, though the limit fills while they are asked for', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin!.bind(meters);
    meters.consumeWithin = (...all) => consume(...all).finally(() => sleep(env, 3));
    const limit = shared.limit('mail', { max: 10, windowMs: 20 });
    const amounts = Array.from({ length: 100 }, (_, i) => 1 + ((i * 7) % 9));
    const order: number[] = [];
    await Promise.all(amounts.map((amount, i) => limit.run(() => order.push(i), { amount })));
    const isPassed = (i: number, at: number) => order.slice(0, at).some((j) => j > i && amounts[j]! >= amounts[i]!);
    expect(order.filter(isPassed)).toEqual([]);
  }));

test('who does not wait lets no later one pass an earlier one by being refused', () =>
  simulated(async (shared) => {
    const limit = shared.limit('mail', { perSecond: 4 });
    await limit.acquire({ amount: 4 });
    const order: number[] = [];
    const calls = [{ amount: 4, waitMaxMs: 0 }, { amount: 1 }, { amount: 4 }];
    await Promise.allSettled(calls.map((options, i) => limit.run(() => order.push(i), options)));
    expect(order).toEqual([1, 2]);
  }));

test.each([
  [{ perSecond: 2000 }, 1, 6000],
  [{ max: 100, windowMs: 60_000 }, 5, 100],
  [{ max: 1000, windowMs: 60_000 }, 400, 1000],
])('in a flood, %j answers who does not wait within some rounds, with amounts up to %i', (rule, most, passedMax) =>
  simulated(async (shared, env, { meters }) => {
    const [consume, within] = [meters.consume.bind(meters), meters.consumeWithin!.bind(meters)];
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 2));
    meters.consumeWithin = (...all) => within(...all).finally(() => sleep(env, 2));
    const limit = shared.limit('door', rule);
    const calls: Promise<number>[] = [];
    let passed = 0;
    for (let i = 0; i < 12_000; i++) {
      const since = env.clock.monotonic();
      calls.push(
        limit.tryAcquire({ amount: 1 + ((i * 7) % most) }).then(({ taken }) => {
          passed += Number(taken);
          return env.clock.monotonic() - since;
        }),
      );
      if (i % 6 === 0) await sleep(env, 1);
    }
    expect(Math.max(...(await Promise.all(calls)))).toBeLessThan(200);
    expect(passed).toBeLessThanOrEqual(passedMax * 1.1);
  }),
);

test('all who stand in line have waited for the same silence', () =>
  simulated(async (shared, env, { meters }) => {
    const limit = shared.limit('mail', { perSecond: 1, onFailure: 'allow' });
    const calls = Array.from({ length: 20 }, () => limit.acquire());
    await sleep(env, 100);
    meters.consume = () => new Promise(() => {});
    const since = env.clock.monotonic();
    await Promise.all(calls);
    expect(env.clock.monotonic() - since).toBeLessThan(7000);
  }));

test('who is known to be refused does not pass one who is still being asked for', () =>
  simulated(async (shared) => {
    const limit = shared.limit('mail', { perSecond: 2 });
    await limit.acquire({ amount: 2 });
    await limit.tryAcquire({ amount: 2 });
    const order: number[] = [];
    await Promise.all([1, 2].map((amount) => limit.run(() => order.push(amount), { amount })));
    expect(order).toEqual([1, 2]);
  }));

test.each([
  { perSecond: 10, burst: 1 },
  { max: 1, windowMs: 100 },
])('%j is used up by callers who give up, with an engine that is far', (rule) =>
  simulated(async (shared, env, { meters }) => {
    const [consume, within] = [meters.consume.bind(meters), meters.consumeWithin!.bind(meters)];
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 20));
    meters.consumeWithin = (...all) => within(...all).finally(() => sleep(env, 20));
    const limit = shared.limit('bank', rule);
    let passed = 0;
    for (let i = 0; i < 1000; i++) {
      const patience = new AbortController();
      void sleep(env, 503).then(() => patience.abort());
      limit.run(() => passed++, patience).catch(() => {});
      await sleep(env, 10);
    }
    expect(passed).toBeGreaterThan(70);
  }),
);

test('who does not wait is answered soon behind thousands who are granted of what comes in meanwhile', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consume.bind(meters);
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 2));
    const limit = shared.limit('mail', { perSecond: 2000 });
    let passed = 0;
    const backlog = Promise.all(Array.from({ length: 8000 }, () => limit.run(() => passed++)));
    await limit.tryAcquire();
    expect(passed).toBeLessThan(3000);
    await backlog;
  }));

test('a silence that is over before their turn fails none who stand in line', () =>
  simulated(async (shared, env, { meters }) => {
    const limit = shared.limit('mail', { max: 1, windowMs: 60_000 });
    const calls = Promise.all([limit.acquire(), limit.acquire(), limit.acquire()]);
    await sleep(env, 2000);
    vi.spyOn(meters, 'consumeWithin').mockReturnValueOnce(new Promise(() => {}));
    await expect(limit.tryAcquire()).rejects.toMatchObject({ code: 'timed-out' });
    await expect(calls).resolves.toHaveLength(3);
  }));

test('a signal of older packages ends the wait of a fetch', () =>
  simulated(async (shared) => {
    const call = limitFetch(async () => 'sent', shared.limit('x', { max: 1, windowMs: 60_000 }));
    const signal = Object.assign(new EventTarget(), { aborted: false });
    expect(await call('a', { signal })).toBe('sent');
    const waiting = call('b', { signal });
    signal.dispatchEvent(new Event('abort'));
    await expect(waiting).rejects.toMatchObject({ name: 'AbortError' });
  }));

test('the empty address by which clients probe their fetch spends nothing; any other does', () =>
  simulated(async (shared) => {
    const limit = shared.limit('bank', { max: 1, windowMs: 60_000 });
    expect(await limitFetch(async (url: string) => url, limit)('data:,')).toBe('data:,');
    expect(await limit.remaining()).toBe(1);
    await limitFetch(async (url: string) => url, limit)('data:,rates');
    expect(await limit.remaining()).toBe(0);
  }));
