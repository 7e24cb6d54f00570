/** What several may have at a time: permits, and calls per second. */
import { drawId, pause } from '../world.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, withClients } from './subject.ts';

export const shareCases: readonly EngineCase[] = [
  {
    name: 'a semaphore lets in as many as it has permits, and all get their turn',
    run: (subject) =>
      withClients(subject, 3, async (...clients) => {
        let present = 0;
        let most = 0;
        const work = async (): Promise<void> => {
          present += 1;
          most = Math.max(most, present);
          await pause(subject.env, 50);
          present -= 1;
        };
        const semaphores = clients.map(({ shared }) => shared.semaphore('three', { size: 3, timeoutMs: 20_000 }));
        await Promise.all(Array.from({ length: 18 }, (_, i) => semaphores[i % 3]!.run(work)));
        expectThat(most <= 3, `${most} at a time`);
        const held = await Promise.all(semaphores.map((semaphore) => semaphore.acquire()));
        expectEqual(await semaphores[0]!.tryAcquire(), undefined, 'a fourth permit');
        await Promise.all(held.map((each) => each.release()));
      }),
  },
  {
    name: 'the permit of a holder that is gone is free when its time is up, and its writes are refused',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { size: 2, ttlMs: subject.ttlMs };
        const held = [1, 2].map(() => first!.shared.semaphore('gone', options).acquire());
        const [former, other] = await Promise.all(held);
        expectEqual(await second!.shared.semaphore('gone', options).tryAcquire(), undefined, 'a third permit');
        first!.link.set('hold');
        const next = await second!.shared.semaphore('gone', options).acquire();
        const last = await second!.shared.semaphore('gone', options).acquire();
        first!.link.set('pass');
        const put = (): Promise<unknown> => first!.shared.backend.records.put('gone', Uint8Array.of(1), 0n, former);
        await expectCode(put, 'lease-lost', 'the former holder writes');
        await Promise.all([former!, other!, next, last].map((each) => each.release()));
      }),
  },
  {
    name: 'who gives up waiting for a permit leaves none taken',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const held = await first!.shared.semaphore('given up permit', { size: 1 }).acquire();
        const controller = new AbortController();
        const waiting = second!.shared.semaphore('given up permit', { size: 1 }).acquire({ signal: controller.signal });
        await pause(subject.env, 100);
        controller.abort(Object.assign(new Error('enough'), { code: 'enough' }));
        await expectCode(() => waiting, 'enough', 'the rejection');
        await held.release();
        await (await first!.shared.semaphore('given up permit', { size: 1 }).acquire()).release();
      }),
  },
  {
    name: 'many read at a time, and who writes is alone',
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
          await pause(subject.env, 100);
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
        expectEqual([most.write, most.both], [1, 0], 'writers at a time, and readers beside them');
        expectThat(
          tokens.every((token, i) => i === 0 || token > tokens[i - 1]!),
          `tokens of writers grow: ${tokens}`,
        );
        const held = await Promise.all(locks.map((lock) => lock.read.acquire()));
        const controller = new AbortController();
        const waiting = locks[1]!.write.acquire({ signal: controller.signal });
        await pause(subject.env, 100);
        controller.abort(Object.assign(new Error('enough'), { code: 'enough' }));
        await expectCode(() => waiting, 'enough', 'who gives up writing');
        await held[0]!.release();
        await locks[0]!.read.run(() => {});
        await Promise.all(held.map((each) => each.release()));
      }),
  },
  {
    name: 'a limit holds for all clients together, and those who wait get through',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        if (first!.shared.backend.meters === undefined)
          return expectCode(async () => first!.shared.limit('calls', { perSecond: 20 }), 'unsupported', 'a limit');
        const limits = [first!, second!].map(({ shared }) => shared.limit('calls', { perSecond: 20, burst: 5 }));
        const before = subject.env.clock.monotonic();
        await Promise.all(Array.from({ length: 20 }, (_, i) => limits[i % 2]!.acquire()));
        const tookMs = subject.env.clock.monotonic() - before;
        expectThat(tookMs >= 740, `15 beyond the burst take 750 ms at 20 a second, not ${tookMs}`);
        for (const [i, options] of [
          { perSecond: 0.01, burst: 8 },
          { max: 8, windowMs: 600_000 },
        ].entries()) {
          const ask = (j: number) => [first!, second!][j % 2]!.shared.limit(`new ${i}`, options).tryAcquire();
          const verdicts = await Promise.all([0, 1, 2, 3, 4, 5].map(ask));
          expectThat(
            verdicts.every(({ taken }) => taken),
            'a new limit of 8 refuses none of 6 who come at once',
          );
        }
        // However slow the machine is, nothing comes back meanwhile.
        const slow = limits.map((_, i) => [first!, second!][i]!.shared.limit('slow', { perSecond: 0.01, burst: 5 }));
        await slow[0]!.acquire({ amount: 5 });
        const { taken, retryAfterMs } = await slow[1]!.tryAcquire();
        expectThat(!taken && retryAfterMs > 0 && retryAfterMs <= 100_000, `refused for 100 s, not ${retryAfterMs} ms`);
        await expectCode(() => slow[1]!.acquire({ waitMaxMs: 1000 }), 'rate-limited', 'who may not wait as long');
        const controller = new AbortController();
        const waiting = slow[1]!.acquire({ signal: controller.signal });
        controller.abort(Object.assign(new Error('enough'), { code: 'enough' }));
        await expectCode(() => waiting, 'enough', 'who gives up');
        await expectCode(() => limits[0]!.acquire({ amount: 6 }), 'invalid-argument', 'more than the burst');
      }),
  },
  {
    name: 'the whole burst of a new limit can be taken, whatever its rate',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        if (client!.shared.backend.meters === undefined) return;
        // Of these, one call costs no whole number of microseconds.
        for (const perSecond of [6, 7, 15, 17, 19, 22, 24, 26, 34, 36, 60, 1500]) {
          const limit = client!.shared.limit(`whole ${perSecond}`, { perSecond, burst: 1 });
          expectEqual(await limit.tryAcquire(), { taken: true, retryAfterMs: 0 }, `the first of ${perSecond} a second`);
        }
      }),
  },
  {
    name: 'a rate that was raised is not held up by what was spent under the one before',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        if (client!.shared.backend.meters === undefined) return;
        await client!.shared.limit('raised', { perSecond: 0.0001, burst: 1 }).acquire();
        const { retryAfterMs } = await client!.shared.limit('raised', { perSecond: 1, burst: 1 }).tryAcquire();
        expectThat(retryAfterMs <= 1001, `one a second is there within a second, not in ${retryAfterMs} ms`);
      }),
  },
  {
    name: 'a quota whose window was shortened is not held up by what was spent in the one before',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { meters } = client!.shared.backend;
        if (meters?.consumeWithin === undefined) return;
        await meters.consumeWithin('shortened', 9, { max: 10, windowMs: 86_400_000 });
        const quota = { max: 10, windowMs: 500 };
        for (let i = 0; i < 20; i++) if ((await meters.consumeWithin('shortened', 1, quota)).waitMs > 0) break;
        await pause(subject.env, 700);
        expectEqual((await meters.consumeWithin('shortened', 10, quota)).waitMs, 0, 'the wait for all of it');
      }),
  },
  {
    name: 'who needs the whole burst gets it while others take one at a time',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { meters } = first!.shared.backend;
        const once = { perSecond: 0.001, burst: 1 };
        await meters?.consume('ahead', 1, once);
        // Who cannot spend ahead is served by chance.
        if ((await meters?.consume('ahead', 1, once, true))?.isAhead !== true) return;
        const [greedy, small] = [first!, second!].map(({ shared }) =>
          shared.limit('large', { perSecond: 50, burst: 10 }),
        );
        let isServed = false;
        const others = [1, 2, 3].map(async () => {
          while (!isServed) await small!.acquire();
        });
        await pause(subject.env, 300);
        const before = subject.env.clock.monotonic();
        await greedy!.acquire({ amount: 10 });
        const tookMs = subject.env.clock.monotonic() - before;
        isServed = true;
        await Promise.all(others);
        // What it needs comes within 200 ms, if nobody else takes any.
        expectThat(tookMs < 3000, `it took ${tookMs} ms`);
      }),
  },
  {
    name: 'what is left of a limit can be seen, and is all of it once it was reset',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { meters } = first!.shared.backend;
        if (meters?.left === undefined || meters.reset === undefined) return;
        const quota = { max: 10, windowMs: 600_000 };
        for (const rule of [{ perSecond: 0.001, burst: 10 }, ...(meters.consumeWithin === undefined ? [] : [quota])]) {
          const [here, there] = [first!, second!].map(({ shared }) => shared.limit(`left ${'max' in rule}`, rule));
          expectEqual(await here!.remaining(), 10, 'what is left before anybody came');
          await here!.acquire({ amount: 7 });
          expectEqual(await there!.remaining(), 3, 'what is left of 10 after 7');
          await here!.acquire({ amount: 3 });
          expectEqual(
            [(await there!.tryAcquire()).taken, await there!.remaining()],
            [false, 0],
            'one more, and what is left',
          );
          await here!.reset();
          expectEqual(
            [await here!.remaining(), (await here!.tryAcquire()).taken],
            [10, true],
            'what is left after a reset',
          );
          await pause(subject.env, 1000);
          expectEqual((await there!.tryAcquire({ amount: 9 })).taken, true, 'the rest, for who was refused before');
        }
      }),
  },
  {
    name: 'a quota is kept in every window, wherever that begins',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const { meters } = first!.shared.backend;
        const quota = { max: 10, windowMs: 500 };
        if (meters?.consumeWithin === undefined)
          return expectCode(async () => first!.shared.limit('quota', quota), 'unsupported', 'a quota');
        const limits = [first!, second!].map(({ shared }) => shared.limit('quota', quota));
        const asked: number[] = [];
        const answered: number[] = [];
        const call = async (i: number): Promise<void> => {
          await pause(subject.env, 20 * i);
          for (;;) {
            const askedAt = subject.env.clock.monotonic();
            const { taken, retryAfterMs } = await limits[i % 2]!.tryAcquire();
            if (taken) {
              asked.push(askedAt);
              answered.push(subject.env.clock.monotonic());
              return;
            }
            expectThat(retryAfterMs > 0 && retryAfterMs <= 500, `asked to wait for ${retryAfterMs} ms`);
            await pause(subject.env, retryAfterMs);
          }
        };
        await Promise.all(Array.from({ length: 35 }, (_, i) => call(i)));
        // The engine counted each somewhere between the question and the answer.
        for (const times of [asked, answered]) times.sort((a, b) => a - b);
        for (const [i, from] of asked.slice(0, -10).entries()) {
          const lengthMs = answered[i + 10]! - from;
          expectThat(lengthMs >= 499, `11 passed within ${lengthMs} ms`);
        }
        const inTenMinutes = (max: number) => ({ max, windowMs: 600_000 });
        const [ten, twenty] = [10, 20].map((max) => second!.shared.limit('long quota', inTenMinutes(max)));
        expectEqual((await ten!.tryAcquire({ amount: 10 })).taken, true, 'all at once');
        expectEqual((await ten!.tryAcquire()).taken, false, 'one more');
        expectEqual(
          (await twenty!.tryAcquire({ amount: 10 })).taken,
          true,
          'as many again under a quota that has grown',
        );
      }),
  },
  {
    name: 'a value can be fresh, and a window can last, for longer than the engine counts',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const [name, errors] = [`endless ${drawId(subject.env)}`, [] as string[]];
        const onError = (_key: string, error: unknown): void => void errors.push(String(error));
        await shared.cache(name, () => 1, { freshMs: Number.MAX_VALUE, onError }).get('k');
        expectEqual(errors, [], 'errors of the cache');
        if (shared.backend.meters?.consumeWithin === undefined) return;
        const limit = shared.limit(name, { max: 1, windowMs: Number.MAX_VALUE });
        for (const taken of [true, false])
          expectEqual((await limit.tryAcquire()).taken, taken, 'whether a call passes');
      }),
  },
];
