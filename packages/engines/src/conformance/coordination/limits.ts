/** Cases for semaphores, read-write locks and rate limits. */

import { sleep } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';

export const limitCases: readonly EngineCase[] = [
  {
    name: 'a semaphore admits at most its size, and every waiter is eventually served',
    run: (subject) =>
      withClients(subject, 3, async (...clients) => {
        let present = 0;
        let most = 0;
        const work = async (): Promise<void> => {
          present += 1;
          most = Math.max(most, present);
          await sleep(subject.env, 50);
          present -= 1;
        };
        const semaphores = clients.map(({ shared }) => shared.semaphore('three', { size: 3, timeoutMs: 20_000 }));
        await Promise.all(Array.from({ length: 18 }, (_, i) => semaphores[i % 3]!.run(work)));
        expectThat(most <= 3, `at most 3 holders are allowed, got ${most}`);
        const held = await Promise.all(semaphores.map((semaphore) => semaphore.acquire()));
        expectEqual(await semaphores[0]!.tryAcquire(), undefined, 'tryAcquire() of a fourth permit');
        await Promise.all(held.map((each) => each.release()));
      }),
  },
  {
    name: "an unreachable holder's permit expires, and its writes are rejected",
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { size: 2, ttlMs: subject.ttlMs };
        const held = [1, 2].map(() => first!.shared.semaphore('gone', options).acquire());
        const [former, other] = await Promise.all(held);
        expectEqual(
          await second!.shared.semaphore('gone', options).tryAcquire(),
          undefined,
          'tryAcquire() of a third permit',
        );
        first!.link.set('hold');
        const next = await second!.shared.semaphore('gone', options).acquire();
        const last = await second!.shared.semaphore('gone', options).acquire();
        first!.link.set('pass');
        const put = (): Promise<unknown> => first!.shared.backend.records.put('gone', Uint8Array.of(1), 0n, former);
        await expectCode(put, 'lease-lost', 'write by the former holder');
        await Promise.all([former!, other!, next, last].map((each) => each.release()));
      }),
  },
  {
    name: 'a cancelled acquire does not leak a permit',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await first!.shared.semaphore('given up permit', { size: 1 }).acquire();
        const controller = new AbortController();
        const waiting = second!.shared.semaphore('given up permit', { size: 1 }).acquire({ signal: controller.signal });
        await sleep(subject.env, 100);
        controller.abort(Object.assign(new Error('enough'), { code: 'enough' }));
        await expectCode(() => waiting, 'enough', 'error of the cancelled acquire');
        await held.release();
        await (await first!.shared.semaphore('given up permit', { size: 1 }).acquire()).release();
      }),
  },
  {
    name: 'a read-write lock admits many readers or one writer',
    run: (subject) =>
      withClients(subject, 3, async (...clients) => {
        const options = { readersMax: 3, timeoutMs: 20_000 };
        const locks = clients.map(({ shared }) => shared.readWriteLock('prices', options));
        const [present, most] = [
          { read: 0, write: 0 },
          { read: 0, write: 0, both: 0 },
        ];
        const visit = (how: 'read' | 'write') => async (): Promise<void> => {
          present[how] += 1;
          most[how] = Math.max(most[how], present[how]);
          if (present.write > 0) most.both = Math.max(most.both, present.read);
          await sleep(subject.env, 100);
          present[how] -= 1;
        };
        const tokens: bigint[] = [];
        const write = (i: number): Promise<void> =>
          locks[i % 3]!.write.run(async ({ token }) => {
            tokens.push(token);
            await visit('write')();
          });
        const read = (i: number): Promise<void> => locks[i % 3]!.read.run(visit('read'));
        await Promise.all(Array.from({ length: 12 }, (_, i) => (i % 4 === 3 ? write(i) : read(i))));
        expectEqual([most.write, most.both], [1, 0], 'maximum concurrent writers, and readers during a write');
        expectThat(
          tokens.every((token, i) => i === 0 || token > tokens[i - 1]!),
          `the writers' tokens must increase, got ${tokens}`,
        );
        const held = await Promise.all(locks.map((lock) => lock.read.acquire()));
        const controller = new AbortController();
        const waiting = locks[1]!.write.acquire({ signal: controller.signal });
        await sleep(subject.env, 100);
        controller.abort(Object.assign(new Error('enough'), { code: 'enough' }));
        await expectCode(() => waiting, 'enough', 'error of the cancelled writer');
        await held[0]!.release();
        await locks[0]!.read.run(() => {});
        await Promise.all(held.map((each) => each.release()));
      }),
  },
  {
    name: 'a rate limit is shared by all clients, and waiting callers are eventually admitted',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        if (first!.shared.backend.meters === undefined)
          return expectCode(
            async () => first!.shared.limit('calls', { perSecond: 20 }),
            'unsupported',
            'limit() on a backend without meters',
          );
        const limits = [first!, second!].map(({ shared }) => shared.limit('calls', { perSecond: 20, burst: 5 }));
        const before = subject.env.clock.monotonic();
        await Promise.all(Array.from({ length: 20 }, (_, i) => limits[i % 2]!.acquire()));
        const tookMs = subject.env.clock.monotonic() - before;
        expectThat(tookMs >= 740, `15 calls beyond the burst must take 750 ms at 20 per second, got ${tookMs} ms`);
        for (const [i, options] of [
          { perSecond: 0.01, burst: 8 },
          { max: 8, windowMs: 600_000 },
        ].entries()) {
          const ask = (j: number) => [first!, second!][j % 2]!.shared.limit(`new ${i}`, options).tryAcquire();
          const verdicts = await Promise.all([0, 1, 2, 3, 4, 5].map(ask));
          expectThat(
            verdicts.every(({ taken }) => taken),
            'a new limit of 8 must admit 6 concurrent calls',
          );
        }
        // The rate is so low that no capacity is refilled during the test, even on a slow machine.
        const slow = limits.map((_, i) => [first!, second!][i]!.shared.limit('slow', { perSecond: 0.01, burst: 5 }));
        await slow[0]!.acquire({ amount: 5 });
        const { taken, retryAfterMs } = await slow[1]!.tryAcquire();
        expectThat(
          !taken && retryAfterMs > 0 && retryAfterMs <= 100_000,
          `the call must be denied with a retryAfterMs of at most 100 s, got ${retryAfterMs} ms`,
        );
        await expectCode(
          () => slow[1]!.acquire({ waitMaxMs: 1000 }),
          'rate-limited',
          'acquire() with a waitMaxMs that is too short',
        );
        const controller = new AbortController();
        const waiting = slow[1]!.acquire({ signal: controller.signal });
        controller.abort(Object.assign(new Error('enough'), { code: 'enough' }));
        await expectCode(() => waiting, 'enough', 'error of the cancelled acquire');
        await expectCode(
          () => limits[0]!.acquire({ amount: 6 }),
          'invalid-argument',
          'acquire() of more than the burst',
        );
      }),
  },
  {
    name: 'a new rate limit allows its full burst at any rate',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        if (client!.shared.backend.meters === undefined) return;
        // At these rates the interval between calls is not a whole number of microseconds, which exposes rounding
        // errors.
        for (const perSecond of [6, 7, 15, 17, 19, 22, 24, 26, 34, 36, 60, 1500]) {
          const limit = client!.shared.limit(`whole ${perSecond}`, { perSecond, burst: 1 });
          expectEqual((await limit.tryAcquire()).taken, true, `first call at ${perSecond} per second`);
        }
      }),
  },
  {
    name: 'a raised rate takes effect despite usage at the earlier rate',
    run: (subject) =>
      withClients(subject, 2, async (older, newer) => {
        if (older!.shared.backend.meters === undefined) return;
        await older!.shared.limit('raised', { perSecond: 0.0001, burst: 1 }).acquire();
        const { retryAfterMs } = await newer!.shared.limit('raised', { perSecond: 1, burst: 1 }).tryAcquire();
        expectThat(retryAfterMs <= 1001, `the wait at 1 per second must be at most a second, got ${retryAfterMs} ms`);
      }),
  },
  {
    name: 'a shortened quota window takes effect despite usage in the earlier window',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { meters } = client!.shared.backend;
        if (meters === undefined) return;
        await meters.consumeWithin('shortened', 9, { max: 10, windowMs: 86_400_000 });
        const quota = { max: 10, windowMs: 500 };
        for (let i = 0; i < 20; i++) if ((await meters.consumeWithin('shortened', 1, quota)).waitMs > 0) break;
        await sleep(subject.env, 700);
        expectEqual((await meters.consumeWithin('shortened', 10, quota)).waitMs, 0, 'wait for the full quota');
      }),
  },
  {
    name: 'a request for the full burst is not starved by small requests',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { meters } = first!.shared.backend;
        const once = { perSecond: 0.001, burst: 1 };
        await meters?.consume('ahead', 1, once);
        // A backend that cannot reserve future capacity does not promise this.
        if ((await meters?.consume('ahead', 1, once, true))?.isAhead !== true) return;
        const [greedy, small] = [first!, second!].map(({ shared }) =>
          shared.limit('large', { perSecond: 50, burst: 10 }),
        );
        let isServed = false;
        const others = [1, 2, 3].map(async () => {
          while (!isServed) await small!.acquire();
        });
        await sleep(subject.env, 300);
        const before = subject.env.clock.monotonic();
        await greedy!.acquire({ amount: 10 });
        const tookMs = subject.env.clock.monotonic() - before;
        isServed = true;
        await Promise.all(others);
        // Without competing requests, the 10 units are available within 200 ms.
        expectThat(tookMs < 3000, `the request must be admitted within 3 s, took ${tookMs} ms`);
      }),
  },
  {
    name: 'remaining() reports the unused capacity of a limit, and reset() restores all of it',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { meters } = first!.shared.backend;
        if (meters === undefined) return;
        const quota = { max: 10, windowMs: 600_000 };
        for (const rule of [{ perSecond: 0.001, burst: 10 }, quota]) {
          const [here, there] = [first!, second!].map(({ shared }) => shared.limit(`left ${'max' in rule}`, rule));
          expectEqual(await here!.remaining(), 10, 'remaining capacity of an unused limit');
          await here!.acquire({ amount: 7 });
          expectEqual(await there!.remaining(), 3, 'remaining capacity after using 7 of 10');
          await here!.acquire({ amount: 3 });
          expectEqual(
            [(await there!.tryAcquire()).taken, await there!.remaining()],
            [false, 0],
            'admission and remaining capacity of an exhausted limit',
          );
          await here!.reset();
          expectEqual(
            [await here!.remaining(), (await here!.tryAcquire()).taken],
            [10, true],
            'remaining capacity and admission after reset()',
          );
          await sleep(subject.env, 1000);
          expectEqual(
            (await there!.tryAcquire({ amount: 9 })).taken,
            true,
            'admission of the client that was denied before reset()',
          );
        }
      }),
  },
  {
    name: 'a quota holds in every sliding window',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { meters } = first!.shared.backend;
        const quota = { max: 10, windowMs: 500 };
        if (meters === undefined)
          return expectCode(
            async () => first!.shared.limit('quota', quota),
            'unsupported',
            'a quota on a backend without rate limits',
          );
        const limits = [first!, second!].map(({ shared }) => shared.limit('quota', quota));
        const asked: number[] = [];
        const answered: number[] = [];
        const call = async (i: number): Promise<void> => {
          await sleep(subject.env, 20 * i);
          for (;;) {
            const askedAt = subject.env.clock.monotonic();
            const { taken, retryAfterMs } = await limits[i % 2]!.tryAcquire();
            if (taken) {
              asked.push(askedAt);
              answered.push(subject.env.clock.monotonic());
              return;
            }
            expectThat(
              retryAfterMs > 0 && retryAfterMs <= 500,
              `retryAfterMs must be within the 500 ms window, got ${retryAfterMs} ms`,
            );
            await sleep(subject.env, retryAfterMs);
          }
        };
        await Promise.all(Array.from({ length: 35 }, (_, i) => call(i)));
        // The backend counted each call at some time between its request and its response.
        for (const times of [asked, answered]) times.sort((a, b) => a - b);
        for (const [i, from] of asked.slice(0, -10).entries()) {
          const lengthMs = answered[i + 10]! - from;
          expectThat(lengthMs >= 499, `at most 10 calls are allowed in 500 ms, but 11 were admitted in ${lengthMs} ms`);
        }
        const inTenMinutes = (max: number) => ({ max, windowMs: 600_000 });
        const ten = first!.shared.limit('long quota', inTenMinutes(10));
        const twenty = second!.shared.limit('long quota', inTenMinutes(20));
        expectEqual((await ten.tryAcquire({ amount: 10 })).taken, true, 'admission of the full quota in one call');
        expectEqual((await ten.tryAcquire()).taken, false, 'admission beyond the quota');
        expectEqual(
          [(await twenty.tryAcquire({ amount: 11 })).taken, (await twenty.tryAcquire({ amount: 10 })).taken],
          [false, true],
          'admission under another max, towards which the earlier calls count',
        );
        expectEqual((await twenty.tryAcquire()).taken, false, 'admission beyond the raised quota');
      }),
  },
  {
    name: 'each key of a limit has its own allowance, and the result reports what is left of it',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { meters } = first!.shared.backend;
        if (meters === undefined) return;
        const keys = ['ann', '', '{a}\0\ud800', 'é'.repeat(5000), undefined];
        for (const rule of [
          { perSecond: 0.001, burst: 3 },
          { max: 3, windowMs: 3_000_000 },
        ]) {
          const [here, there] = [first!, second!].map(({ shared }) => shared.limit(`keys ${'max' in rule}`, rule));
          for (const key of keys) {
            const results = [
              await here!.tryAcquire({ key }),
              await there!.tryAcquire({ key }),
              await here!.tryAcquire({ key, amount: 2 }),
              await there!.tryAcquire({ key }),
            ];
            expectEqual(
              results.map(({ taken, remaining }) => `${taken} ${remaining}`),
              ['true 2', 'true 1', 'false 1', 'true 0'],
              'admission and remaining amount',
            );
            const { resetMs = 0 } = results[3]!;
            expectThat(resetMs > 2_900_000 && resetMs <= 3_000_001, `resetMs must be about 3,000 s, got ${resetMs} ms`);
          }
          await here!.reset({ key: 'ann' });
          expectEqual(
            [await there!.remaining({ key: 'ann' }), await there!.remaining({ key: '' }), await there!.remaining()],
            [3, 0, 0],
            'remaining amounts after resetting one key',
          );
        }
      }),
  },
  {
    name: 'a large quota admits exactly its maximum among concurrent clients',
    run: (subject) =>
      withClients(subject, 3, async (...clients) => {
        if (clients[0]!.shared.backend.meters === undefined) return;
        const monthly = { max: 50_000, windowMs: 30 * 86_400_000, timeoutMs: 20_000 };
        const limits = clients.map(({ shared }) => shared.limit('monthly', monthly));
        let admitted = 0;
        const exhaust = async (limit: (typeof limits)[number]): Promise<void> => {
          while ((await limit.tryAcquire({ amount: 2500 })).taken) admitted += 2500;
        };
        await Promise.all(limits.map(exhaust));
        expectEqual([admitted, await limits[0]!.remaining()], [50_000, 0], 'admitted and remaining amount');
        const { retryAfterMs } = await limits[0]!.tryAcquire();
        expectThat(
          retryAfterMs > monthly.windowMs - 600_000 && retryAfterMs <= monthly.windowMs,
          `retryAfterMs must be just under the window, got ${retryAfterMs} ms`,
        );
      }),
  },
  {
    name: 'a quota with keys releases each call one window after it was counted',
    run: (subject) =>
      withClients(subject, 2, async (...clients) => {
        if (clients[0]!.shared.backend.meters === undefined) return;
        const { clock } = subject.env;
        const limits = clients.map(({ shared }) => shared.limit('sliding', { max: 3, windowMs: 400 }));
        const calls: { readonly startedAt: number; readonly endedAt: number }[] = [];
        for (let i = 0; i < 9; i++) {
          const startedAt = clock.monotonic();
          await limits[i % 2]!.acquire({ key: 'ann' });
          calls.push({ startedAt, endedAt: clock.monotonic() });
          await sleep(subject.env, 30);
        }
        for (const [i, { endedAt }] of calls.slice(3).entries()) {
          const lengthMs = endedAt - calls[i]!.startedAt;
          expectThat(lengthMs >= 399, `at most 3 calls are allowed in 400 ms, but 4 were admitted in ${lengthMs} ms`);
        }
      }),
  },
  {
    name: "freshMs and windowMs may exceed the backend's maximum TTL",
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const [name, errors] = [`endless ${randomId(subject.env)}`, [] as string[]];
        const onError = (_key: string, error: unknown): void => void errors.push(String(error));
        await shared.cache(name, () => 1, { freshMs: Number.MAX_VALUE, onError }).get('k');
        expectEqual(errors, [], 'cache errors');
        if (shared.backend.meters === undefined) return;
        const limit = shared.limit(name, { max: 1, windowMs: Number.MAX_VALUE });
        for (const taken of [true, false])
          expectEqual((await limit.tryAcquire()).taken, taken, 'whether the call was admitted');
      }),
  },
];
