import { describe, expect, test } from 'vitest';
import { Instant } from '../../base/index.ts';
import { seeded } from '../../testing/random.fixture.ts';
import {
  Endpoints,
  LeastRequest,
  NO_SLOT,
  OutstandingRequests,
  RoundRobin,
  SmoothRoundRobin,
  TwoChoices,
} from '../index.ts';
import { populate } from './traffic.fixture.ts';

const at = Instant.of;

/** Places n balls into n bins and returns the maximum load. */
function fullestOf(n: number, choices: number, seed: number): number {
  const endpoints = populate(new Endpoints({ endpointsMax: n }), n);
  const metric = new OutstandingRequests(endpoints);
  const picker = new TwoChoices(seeded(seed), { endpoints, metric, choices });
  let fullest = 0;
  for (let ball = 0; ball < n; ball++) {
    const slot = picker.pick(at(0));
    metric.begin(slot);
    fullest = Math.max(fullest, endpoints.pendingOf(slot));
  }
  return fullest;
}

describe('two choices', () => {
  test('keep the maximum load within ln ln n / ln 2 + 2', () => {
    for (const n of [1000, 30_000])
      for (const seed of [1, 2]) expect(fullestOf(n, 2, seed)).toBeLessThanOrEqual(Math.log2(Math.log(n)) + 2);
  });

  test('are exponentially better than one', () => {
    // ln n / ln ln n for n = 30,000 is 4.4; the fullest of one random choice has about twice as many.
    for (const seed of [1, 2]) expect(fullestOf(30_000, 1, seed)).toBeGreaterThanOrEqual(7);
  });

  test('are almost as good as four choices', () => {
    expect(fullestOf(30_000, 2, 1) - fullestOf(30_000, 4, 1)).toBeLessThanOrEqual(2);
  });

  test('never choose the fuller of two', () => {
    const endpoints = populate(new Endpoints(), 2);
    endpoints.begin(endpoints.slotOf('e0'));
    const picker = new TwoChoices(seeded(1), { endpoints, metric: new OutstandingRequests(endpoints) });
    for (let i = 0; i < 1000; i++) expect(picker.pick(at(0))).toBe(endpoints.slotOf('e1'));
  });

  test('follow weights while all are idle', () => {
    const endpoints = populate(new Endpoints(), 4, (i) => ({ weight: i + 1 }));
    const picker = new TwoChoices(seeded(7), { endpoints, metric: new OutstandingRequests(endpoints) });
    const counts = [0, 0, 0, 0];
    for (let i = 0; i < 40_000; i++) counts[picker.pick(at(0))]! += 1;
    expect(counts.map((count) => count / 40_000)).toEqual(
      [0.1, 0.2, 0.3, 0.4].map((share) => expect.closeTo(share, 2)),
    );
  });

  test('return NO_SLOT without endpoints', () => {
    const endpoints = new Endpoints();
    const metric = new OutstandingRequests(endpoints);
    for (const picker of [
      new TwoChoices(seeded(1), { endpoints, metric }),
      new LeastRequest(seeded(1), { endpoints }),
      new RoundRobin(seeded(1), { endpoints }),
      new SmoothRoundRobin({ endpoints }),
    ])
      expect(picker.pick(at(0))).toBe(NO_SLOT);
  });
});

describe('least request with weights', () => {
  test('picks in proportion to weight while nothing is outstanding', () => {
    const endpoints = new Endpoints();
    for (const [id, weight] of [
      ['a', 1],
      ['b', 2],
      ['c', 4],
    ] as const)
      endpoints.add({ id, weight }, at(0));
    const picker = new LeastRequest(seeded(1), { endpoints });
    const turns = Array.from({ length: 14 }, () => endpoints.idOf(picker.pick(at(0)))).sort();
    expect(turns.join('')).toBe('aabbbbcccccccc');
  });

  test('uses the effective weight w / (outstanding + 1) ^ bias', () => {
    const turnsOf = (bias: number): string => {
      const endpoints = new Endpoints();
      const a = endpoints.add({ id: 'a', weight: 4 }, at(0));
      endpoints.add({ id: 'b', weight: 1 }, at(0));
      for (let i = 0; i < 3; i++) endpoints.begin(a);
      const picker = new LeastRequest(seeded(1), { endpoints, bias });
      return Array.from({ length: 10 }, () => endpoints.idOf(picker.pick(at(0))))
        .sort()
        .join('');
    };
    expect(turnsOf(1)).toBe('aaaaabbbbb'); // 4 / 4 against 1
    expect(turnsOf(0.5)).toBe('aaaaaaabbb'); // 4 / 2 against 1
    expect(turnsOf(0)).toBe('aaaaaaaabb'); // 4 against 1
  });

  test('skips an unhealthy endpoint until it recovers', () => {
    const endpoints = populate(new Endpoints(), 4, () => ({ weight: 2 }));
    const picker = new LeastRequest(seeded(1), { endpoints });
    picker.pick(at(0));
    const ill = endpoints.slotOf('e2');
    endpoints.setHealthy(ill, false, at(0));
    const turns = (): number[] => Array.from({ length: 8 }, () => picker.pick(at(0)));
    expect(turns()).not.toContain(ill);
    endpoints.setHealthy(ill, true, at(0));
    expect(turns().filter((slot) => slot === ill)).toHaveLength(2);
  });

  test('keeps the schedule of existing endpoints when one is added', () => {
    const endpoints = new Endpoints();
    for (const [id, weight] of [
      ['a', 2],
      ['b', 2],
    ] as const)
      endpoints.add({ id, weight }, at(0));
    const picker = new LeastRequest(seeded(1), { endpoints });
    const first = picker.pick(at(0));
    endpoints.add({ id: 'c', weight: 0.1 }, at(0));
    expect(picker.pick(at(0))).not.toBe(first);
  });
});

describe('round robin', () => {
  test('smooth weighted round robin gives nginx’s sequence a a b a c a a', () => {
    const endpoints = new Endpoints();
    for (const [id, weight] of [
      ['a', 5],
      ['b', 1],
      ['c', 1],
    ] as const)
      endpoints.add({ id, weight }, at(0));
    const picker = new SmoothRoundRobin({ endpoints });
    const turns = Array.from({ length: 14 }, () => endpoints.idOf(picker.pick(at(0)))).join('');
    expect(turns).toBe('aabacaaaabacaa');
  });

  test('round robin picks every endpoint once before any twice', () => {
    const endpoints = populate(new Endpoints(), 5);
    const picker = new RoundRobin(seeded(3), { endpoints });
    expect(new Set(Array.from({ length: 5 }, () => picker.pick())).size).toBe(5);
  });

  /** Returns the request counts of nine stable endpoints and of a tenth whose health flips every third request. */
  const shares = (
    pickerOf: (endpoints: Endpoints) => { pick(now: Instant): number },
    flapping: string,
    weight = 1,
  ): { readonly steady: readonly number[]; readonly flapping: number } => {
    const endpoints = populate(new Endpoints(), 10, () => ({ weight }));
    const picker = pickerOf(endpoints);
    const counts = new Map(endpoints.ids.map((id) => [id, 0]));
    for (let i = 0; i < 9000; i++) {
      if (i % 3 === 0) endpoints.setHealthy(endpoints.slotOf(flapping), i % 2 === 0, at(i));
      const id = endpoints.idOf(picker.pick(at(i)));
      counts.set(id, counts.get(id)! + 1);
    }
    const own = counts.get(flapping)!;
    counts.delete(flapping);
    return { steady: [...counts.values()], flapping: own };
  };

  test.each([
    ['smooth round robin', 1, (endpoints: Endpoints) => new SmoothRoundRobin({ endpoints })],
    ['round robin', 1, (endpoints: Endpoints) => new RoundRobin(seeded(3), { endpoints })],
    ['least request with weights', 2, (endpoints: Endpoints) => new LeastRequest(seeded(1), { endpoints })],
  ])('%s continues its rotation when an endpoint is added or removed', (_name, weight, pickerOf) => {
    for (const flapping of ['e0', 'e4', 'e9']) {
      const { steady, flapping: own } = shares(pickerOf, flapping, weight);
      expect(Math.max(...steady) / Math.min(...steady)).toBeLessThan(1.1);
      // It is healthy half of the time.
      expect(own).toBeGreaterThan(300);
      expect(own).toBeLessThan(Math.max(...steady));
    }
  });

  test.each([4, 5, 7, 9])(
    'weighted least request among %i endpoints does not starve one that is unavailable at every other pick',
    (size) => {
      const endpoints = populate(new Endpoints({ panicShare: 0 }), size);
      endpoints.add({ id: 'e0', weight: 2 }, at(0));
      const picker = new LeastRequest(seeded(1), { endpoints });
      let own = 0;
      for (let i = 0; i < 40 * size; i++) {
        endpoints.setHealthy(endpoints.slotOf('e0'), i % 2 === 1, at(i));
        if (endpoints.idOf(picker.pick(at(i))) === 'e0') own += 1;
      }
      expect(own).toBeGreaterThanOrEqual(39);
    },
  );

  test('smooth round robin gives a new endpoint a fair start, whatever credit its slot had', () => {
    const endpoints = populate(new Endpoints(), 3);
    const picker = new SmoothRoundRobin({ endpoints });
    for (let i = 0; i < 300; i++) {
      const last = endpoints.idOf(picker.pick(at(i)));
      endpoints.remove(last);
      endpoints.add({ id: `new-${i}` }, at(i));
      const next = Array.from({ length: 4 }, () => endpoints.idOf(picker.pick(at(i))));
      expect(new Set(next).size).toBe(3);
    }
  });

  test('smooth round robin limits accumulated credit to one round when the set shrinks', () => {
    const endpoints = populate(new Endpoints({ panicShare: 0 }), 100);
    const picker = new SmoothRoundRobin({ endpoints });
    for (let i = 0; i < 50; i++) picker.pick(at(i));
    for (let i = 0; i < 100; i++)
      if (i !== 3 && i !== 77) endpoints.setHealthy(endpoints.slotOf(`e${i}`), false, at(0));
    const next = Array.from({ length: 8 }, () => endpoints.idOf(picker.pick(at(0))));
    expect(next.filter((id) => id === 'e77').length).toBeLessThanOrEqual(6);
    expect(next.slice(4).filter((id) => id === 'e3')).toHaveLength(2);
  });
});
