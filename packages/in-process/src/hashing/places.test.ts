import { describe, expect, test } from 'vitest';
import { simulated } from '../platform/simulated.fixture.ts';
import { type BalanceEvent, balance, bloomFilter, hashRing } from './index.ts';

const keys = Array.from({ length: 2_000 }, (_, i) => `user:${i}`);

describe('hashRing', () => {
  test('the owner of a key does not depend on the order of the nodes', () => {
    const [one, other] = [hashRing(['a', 'b', 'c']), hashRing(['c', 'a', 'b'])];
    expect(keys.map(one.owner)).toEqual(keys.map(other.owner));
    expect(one.owners('user:7', 2)).toHaveLength(2);
    expect(one.owners('user:7', 2)[0]).toBe(one.owner('user:7'));
  });
  test('only the keys of an added or removed node move', () => {
    const ring = hashRing(['a', 'b', 'c']);
    const before = keys.map(ring.owner);
    ring.add('d');
    const moved = keys.map(ring.owner).filter((owner, i) => owner !== before[i]);
    expect(new Set(moved)).toEqual(new Set(['d']));
    expect(moved.length / keys.length).toBeCloseTo(1 / 4, 1);
    ring.remove('d');
    expect(keys.map(ring.owner)).toEqual(before);
    expect(ring.nodes).toEqual(['a', 'b', 'c']);
  });
  test('a node with twice the weight gets twice as many keys', () => {
    const ring = hashRing(['a', { id: 'b', weight: 2 }]);
    expect(keys.filter((key) => ring.owner(key) === 'b').length / keys.length).toBeCloseTo(2 / 3, 1);
  });
  test("rejects invalid arguments, using the caller's names", () => {
    expect(() => hashRing([])).toThrow('hashRing: nodes must be a non-empty array');
    expect(() => hashRing(['a'], { pointsPerNode: 0 })).toThrow('hashRing: pointsPerNode must be an integer');
  });
});

describe('bloomFilter', () => {
  test('has no false negatives and few false positives', () => {
    const seen = bloomFilter({ items: 2_000, falsePositives: 0.01 });
    for (const key of keys) seen.add(key);
    expect(keys.every((key) => seen.has(key))).toBe(true);
    expect(keys.filter((key) => seen.has(`not ${key}`)).length).toBeLessThan(50);
    expect(seen.size / keys.length).toBeCloseTo(1, 1);
  });
  test('can be restored from saved bytes', () => {
    const seen = bloomFilter({ items: 10 });
    seen.add('a');
    const later = bloomFilter({ saved: seen.save() });
    later.add('b');
    seen.merge(later.save());
    expect([seen.has('a'), seen.has('b'), seen.has('c')]).toEqual([true, true, false]);
  });
  test('rejects an invalid false positive rate', () => {
    expect(() => bloomFilter({ falsePositives: 1 })).toThrow('falsePositives must be a number between 0 and 1, not 1');
  });
});

describe('balance', () => {
  test('prefers the endpoint with the lower latency', () =>
    simulated(async (env, sleep) => {
      const asked = { fast: 0, slow: 0 };
      const backends = balance(['fast', 'slow'] as const, { env });
      for (let i = 0; i < 200; i++)
        await backends((endpoint) => {
          asked[endpoint] += 1;
          return sleep(endpoint === 'fast' ? 5 : 50);
        });
      expect(asked.fast).toBeGreaterThan(190);
      expect(asked.slow).toBeGreaterThan(0);
    }));
  test('ejects an endpoint that fails repeatedly, and restores it later', () =>
    simulated(async (env, sleep) => {
      const events: BalanceEvent<string>[] = [];
      const backends = balance(['well', 'ill'], { env, failuresMax: 3, outMs: 30_000, onEvent: (e) => events.push(e) });
      let isIll = true;
      const ask = (): Promise<string> =>
        backends((endpoint) => {
          if (endpoint === 'ill' && isIll) throw new Error('refused');
          return endpoint;
        });
      // Concurrent calls choose their endpoints before any failure is known.
      await Promise.allSettled(Array.from({ length: 20 }, ask));
      expect(backends.out).toEqual(['ill']);
      expect(new Set(await Promise.all(Array.from({ length: 50 }, ask)))).toEqual(new Set(['well']));
      isIll = false;
      await sleep(120_000);
      expect(backends.out).toEqual([]);
      await ask();
      expect(events.map(({ kind }) => kind)).toEqual(['taken-out', 'taken-in']);
      expect(new Set(await Promise.all(Array.from({ length: 50 }, ask)))).toEqual(new Set(['well', 'ill']));
    }));
  test('reports no ejected endpoints when too few are healthy and all are used', async () => {
    const fail = (): Promise<never> => Promise.reject(new Error('refused'));
    const only = balance(['a'], { failuresMax: 1 });
    await expect(only(fail)).rejects.toThrow('refused');
    expect([await only((endpoint) => endpoint), only.out]).toEqual(['a', []]);
    const backends = balance(['a', 'b', 'c', 'd'], { failuresMax: 1 });
    while (backends.out.length < 2) await backends(fail).catch(() => undefined);
    const { out } = backends;
    backends.remove(backends.endpoints.find((endpoint) => !out.includes(endpoint))!);
    expect(backends.out).toEqual([]);
  });
  test('does not prefer an endpoint that fails immediately', () =>
    simulated(async (env, sleep) => {
      let refused = 0;
      const backends = balance(['a', 'b', 'broken'], { env, failuresMax: 1_000 });
      for (let i = 0; i < 100; i++)
        await backends(async (endpoint) => {
          if (endpoint !== 'broken') return sleep(20);
          refused += 1;
          throw new Error('refused');
        }).catch(() => undefined);
      expect(refused).toBeLessThan(5);
    }));
  test('counts status 503 as a failure, but not 404 or an abort', async () => {
    const backends = balance(['a', 'b'], { failuresMax: 1 });
    const aborted = AbortSignal.abort();
    await expect(backends(() => Promise.reject(aborted.reason))).rejects.toThrow('abort');
    expect(backends.out).toEqual([]);
    await expect(backends(() => Promise.reject({ response: { status: 404 } }))).rejects.toBeDefined();
    await backends(() => new Response(null, { status: 404 }));
    expect(backends.out).toEqual([]);
    expect((await backends(() => new Response(null, { status: 503 }))).status).toBe(503);
    expect(backends.out).toHaveLength(1);
  });
  test('endpoints of any type can be added and removed', async () => {
    const [one, other] = [{ query: () => 1 }, { query: () => 2 }];
    const pools = balance([one]);
    pools.add(other);
    pools.remove(one);
    expect(pools.endpoints).toEqual([other]);
    expect(await pools((pool) => pool.query())).toBe(2);
    pools.remove(other);
    await expect(pools((pool) => pool.query())).rejects.toThrow('balance: there are no endpoints; call add() first');
  });
});
