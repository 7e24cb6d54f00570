import { describe, expect, test } from 'vitest';
import type { CallContext } from '../call.ts';
import { Deferred, FakeTime, outcomeOf, settle } from '../world.fixture.ts';
import { StaleWhileRevalidate, type StaleWhileRevalidateOptions } from './stale-while-revalidate.ts';

const setUp = (options: Partial<StaleWhileRevalidateOptions<number>> = {}) => {
  const time = new FakeTime();
  const errors: unknown[] = [];
  const cache = new StaleWhileRevalidate<number>(time, {
    freshMs: 600,
    staleMs: 30,
    staleIfErrorMs: 1_200,
    onError: (_key, error) => errors.push(error),
    ...options,
  });
  let fetches = 0;
  const fetch = (): number => ++fetches;
  return { time, cache, errors, fetch, fetches: () => fetches };
};

describe('RFC 5861', () => {
  test('section 3: max-age=600, stale-while-revalidate=30 serves stale data for 30 more while revalidating', async () => {
    const { time, cache, fetch, fetches } = setUp();
    expect(await cache.get('k', fetch)).toEqual({ value: 1, freshness: 'fresh', ageMs: 0 });
    await time.advance(599);
    expect(await cache.get('k', fetch)).toEqual({ value: 1, freshness: 'fresh', ageMs: 599 });
    await time.advance(30);
    expect(await cache.get('k', fetch)).toEqual({ value: 1, freshness: 'stale', ageMs: 629 });
    await settle();
    expect(fetches()).toBe(2);
    expect(await cache.get('k', fetch)).toEqual({ value: 2, freshness: 'fresh', ageMs: 0 });
    await time.advance(630);
    expect(await cache.get('k', fetch)).toEqual({ value: 3, freshness: 'fresh', ageMs: 0 });
  });

  test('section 4: max-age=600, stale-if-error=1200 serves stale data for 1200 more if fetching fails', async () => {
    const { time, cache, fetch, errors } = setUp();
    await cache.get('k', fetch);
    const fail = (): Promise<number> => Promise.reject(new Error('down'));
    await time.advance(1_799);
    expect(await cache.get('k', fail)).toEqual({ value: 1, freshness: 'stale-if-error', ageMs: 1_799 });
    expect(errors).toHaveLength(1);
    await time.advance(1);
    await expect(cache.get('k', fail)).rejects.toThrow('down');
  });

  test('a background failure is reported, and the stale value is kept', async () => {
    const { time, cache, fetch, errors } = setUp();
    await cache.get('k', fetch);
    await time.advance(610);
    await cache.get('k', () => Promise.reject(new Error('down')));
    await settle();
    expect(errors).toEqual([new Error('down')]);
    expect((await cache.get('k', fetch)).value).toBe(1);
  });
});

describe('a stale-while-revalidate cache', () => {
  test('coalesces concurrent fetches, with or without a cached value', async () => {
    const { time, cache, fetches, fetch } = setUp();
    const all = await Promise.all([cache.get('k', fetch), cache.get('k', fetch), cache.get('other', fetch)]);
    expect(all.map(({ value }) => value)).toEqual([1, 1, 2]);
    await time.advance(610);
    await Promise.all([cache.get('k', fetch), cache.get('k', fetch)]);
    await settle();
    expect(fetches()).toBe(3);
  });

  test('accounts for the initial age of a value, and peek does not count as a use', async () => {
    const { time, cache, fetches, fetch } = setUp({ ageMs: (value) => value * 500 });
    expect([cache.peek('k'), (await cache.get('k', fetch)).value, cache.peek('k')]).toEqual([undefined, 1, 1]);
    await time.advance(99);
    expect(await cache.get('k', fetch)).toEqual({ value: 1, freshness: 'fresh', ageMs: 599 });
    await time.advance(1);
    expect(await cache.get('k', fetch)).toEqual({ value: 1, freshness: 'stale', ageMs: 600 });
    await settle();
    expect([cache.peek('k'), fetches()]).toEqual([2, 2]);
  });

  test('cancels a fetch only when its last waiter cancels', async () => {
    const { cache } = setUp();
    const answer = new Deferred<number>();
    let signal: AbortSignal | undefined;
    const fetch = (call: CallContext): Promise<number> => {
      signal = call.signal;
      return answer.promise;
    };
    const [a, b] = [new AbortController(), new AbortController()];
    const outcomes = [cache.get('k', fetch, a.signal), cache.get('k', fetch, b.signal)].map(outcomeOf);
    await settle();
    a.abort('a left');
    await settle();
    expect([outcomes[0]!.error, outcomes[1]!.state, signal?.aborted]).toEqual(['a left', 'pending', false]);
    b.abort('b left');
    await settle();
    expect([signal?.aborted, cache.fetching]).toEqual([true, 0]);
    answer.resolve(9);
    await settle();
    expect(cache.size).toBe(0);
  });

  test('a signal first read after all waiters cancelled is aborted with their reason', async () => {
    const { cache } = setUp();
    const answer = new Deferred<number>();
    let late: AbortSignal | undefined;
    const fetch = async (call: CallContext): Promise<number> => {
      const value = await answer.promise;
      late = call.signal;
      return value;
    };
    const controller = new AbortController();
    const outcome = outcomeOf(cache.get('k', fetch, controller.signal));
    await settle();
    controller.abort('left');
    await settle();
    answer.resolve(1);
    await settle();
    expect([outcome.error, late?.aborted, late?.reason]).toEqual(['left', true, 'left']);
  });

  test('does not cancel a background fetch when a waiter cancels', async () => {
    const { time, cache, fetch } = setUp();
    await cache.get('k', fetch);
    await time.advance(610);
    const answer = new Deferred<number>();
    let signal: AbortSignal | undefined;
    const slow = (call: CallContext): Promise<number> => {
      signal = call.signal;
      return answer.promise;
    };
    expect((await cache.get('k', slow)).freshness).toBe('stale');
    await time.advance(100);
    const controller = new AbortController();
    const joined = outcomeOf(cache.get('k', fetch, controller.signal));
    await settle();
    controller.abort('left');
    await settle();
    expect([joined.error, signal?.aborted, cache.fetching]).toEqual(['left', false, 1]);
    answer.resolve(7);
    await settle();
    expect((await cache.get('k', fetch)).value).toBe(7);
  });

  describe('whose fetch in the background hangs', () => {
    const hung = async (options: Partial<StaleWhileRevalidateOptions<number>> = {}) => {
      const all = setUp(options);
      await all.cache.get('k', all.fetch);
      await all.time.advance(610);
      const answer = new Deferred<number>();
      const signals: AbortSignal[] = [];
      await all.cache.get('k', ({ signal }) => {
        signals.push(signal);
        return answer.promise;
      });
      return { ...all, answer, signals };
    };

    test('starts a new fetch after a waiter cancels, and resolves all waiters', async () => {
      const { time, cache, fetch, signals } = await hung();
      await time.advance(100);
      const controller = new AbortController();
      const [left, patient] = [outcomeOf(cache.get('k', fetch, controller.signal)), outcomeOf(cache.get('k', fetch))];
      controller.abort('left');
      await settle();
      expect([left.error, patient.state]).toEqual(['left', 'pending']);
      expect((await cache.get('k', fetch)).value).toBe(2);
      await settle();
      expect([patient.value?.value, signals[0]?.aborted, cache.fetching]).toEqual([2, true, 0]);
    });

    test('starts a new fetch after refreshMaxMs, even while serving stale data', async () => {
      const { time, cache, fetch } = await hung({ staleMs: 100_000, refreshMaxMs: 1_000 });
      await time.advance(1_000);
      expect((await cache.get('k', fetch)).value).toBe(1);
      await settle();
      expect((await cache.get('k', fetch)).value).toBe(1);
      await time.advance(1);
      expect((await cache.get('k', fetch)).value).toBe(1);
      await settle();
      expect((await cache.get('k', fetch)).value).toBe(2);
    });

    test('uses its result if it finishes first, unless the key was invalidated', async () => {
      for (const isForgotten of [false, true]) {
        const { time, cache, answer, fetch } = await hung();
        await time.advance(30_001);
        const next = new Deferred<number>();
        const waiting = outcomeOf(cache.get('k', () => next.promise));
        await settle();
        expect(cache.fetching).toBe(2);
        if (isForgotten) cache.forget('k');
        answer.resolve(7);
        await settle();
        expect((await cache.get('k', fetch)).value).toBe(isForgotten ? 2 : 7);
        next.resolve(8);
        await settle();
        expect(waiting.value?.value).toBe(8);
      }
    });
  });

  test('fetches again for a waiter if the original caller aborted', async () => {
    const { cache, fetch } = setUp();
    const left = new DOMException('left', 'AbortError');
    const outcomes = [cache.get('k', () => Promise.reject(left)), cache.get('k', fetch), cache.get('k', fetch)].map(
      outcomeOf,
    );
    await settle();
    expect(outcomes.map(({ error, value }) => error ?? value?.value)).toEqual([left, 1, 1]);
  });

  test('evicts the least recently used entry', async () => {
    const { cache, fetch } = setUp({ entriesMax: 2 });
    for (const key of ['a', 'b', 'a', 'c']) await cache.get(key, fetch);
    expect(cache.size).toBe(2);
    expect((await cache.get('a', fetch)).value).toBe(1);
    expect((await cache.get('b', fetch)).value).toBe(4);
  });

  test('does not cache a fetch that started before the key was invalidated', async () => {
    const { cache, fetch } = setUp();
    const answer = new Deferred<number>();
    const old = cache.get('k', () => answer.promise);
    await settle();
    cache.forget('k');
    answer.resolve(99);
    expect((await old).value).toBe(99);
    expect((await cache.get('k', fetch)).value).toBe(1);
  });
});

test('keys() lists cached and in-flight keys', async () => {
  const { cache, fetch } = setUp({ entriesMax: 1 });
  for (const key of ['pushed out', 'kept']) await cache.get(key, fetch);
  void cache.get('fetched', () => new Promise(() => {}));
  expect([...cache.keys()]).toEqual(['kept', 'fetched']);
});
