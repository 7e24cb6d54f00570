import { expect, test, vi } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { Coordinator } from '../../../coordinator.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { withInstances } from '../instances.fixture.ts';
import { InvalidationGroups } from './group.ts';

test.each(['staleMs', 'staleIfErrorMs'])(
  'a value that another instance has invalidated is not served within %s',
  (option) =>
    simulated(async (shared, env, backend) => {
      await using other = new Coordinator(backend, env);
      const load = vi.fn().mockResolvedValueOnce('ada').mockRejectedValue(new Error('no such user'));
      const options = { freshMs: 500, [option]: 3_600_000 };
      const users = shared.cache('users', load, options);
      await users.get('7');
      await other.cache('users', load, options).invalidate('7');
      await sleep(env, 1000);
      await users.get('7').catch(() => {});
      await sleep(env, 2000);
      await expect(users.get('7')).rejects.toThrow('no such user');
    }),
);

test('on a backend that can lose records, the local copy stands in until it is invalidated', () =>
  simulated(async (_shared, env, backend) => {
    Object.assign(backend.records, { isVolatile: true });
    await using one = new Coordinator(backend, env);
    await using other = new Coordinator(backend, env);
    const load = vi.fn().mockResolvedValueOnce('ada').mockRejectedValue(new Error('down'));
    const options = { freshMs: 500, staleIfErrorMs: 3_600_000, onError: () => {} };
    const users = one.cache('users', load, options);
    await users.get('7');
    const { revision } = (await backend.records.get('cache/users/7'))!;
    await backend.records.put('cache/users/7', undefined, revision);
    await sleep(env, 1000);
    expect(await users.get('7')).toBe('ada');
    await other.cache('users', load, options).invalidate('7');
    await sleep(env, 5000);
    await expect(users.get('7')).rejects.toThrow('down');
  }));

test('a value that was invalidated during its load does not stand in for a failure', () =>
  simulated(async (shared, env, backend) => {
    await using other = new Coordinator(backend, env);
    const options = { freshMs: 500, staleIfErrorMs: 3_600_000 };
    const load = vi.fn().mockRejectedValue(new Error('no such user'));
    load.mockImplementationOnce(() =>
      other
        .cache('users', load, options)
        .invalidate('7')
        .then(() => 'ada'),
    );
    const users = shared.cache('users', load, options);
    await users.get('7');
    await sleep(env, 1000);
    await expect(users.get('7')).rejects.toThrow('no such user');
  }));

test('an invalidation applies to every cache of the same name in the process', () =>
  simulated(async (shared) => {
    let rate = 1;
    const load = (): number => rate;
    const [one, same, other] = ['rates', 'rates', 'fees'].map((name) => shared.cache(name, load, { freshMs: 60_000 }));
    await Promise.all([same!.get('eur'), other!.get('eur')]);
    rate = 2;
    await one!.invalidate('eur');
    expect([await same!.get('eur'), await other!.get('eur')]).toEqual([2, 1]);
  }));

const options = { freshMs: 60_000 };
const times = <T>(length: number, call: (i: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length }, (_, i) => call(i)));

test.each([
  [1, 1],
  [30, 60],
])('a key that %i instances invalidate many times concurrently takes at most %i writes', (instances, writesMax) =>
  simulated(async (shared, env, backend) => {
    await shared.cache('c', () => 'old', options).get('k');
    const put = vi.spyOn(backend.records, 'put');
    await times(instances, () => {
      const each = new Coordinator(backend, env);
      return times(100, () => each.cache('c', null, options).invalidate('k'));
    });
    expect(put.mock.calls.filter(([name]) => name === 'cache/c/k').length).toBeLessThanOrEqual(writesMax);
    expect(await new Coordinator(backend, env).cache('c', () => 'new', options).get('k')).toBe('new');
  }),
);

test('thousands of invalidations are queued, so that none times out', () =>
  simulated(async (shared, env, { records }) => {
    let queue = Promise.resolve();
    const get = records.get.bind(records);
    vi.spyOn(records, 'get').mockImplementation((key) => {
      queue = queue.then(() => sleep(env, 5));
      return queue.then(() => get(key));
    });
    const forget = (i: number) => shared.cache(`c${i % 60}`, null, options).invalidate(`k${i}`);
    await expect(times(2000, forget)).resolves.toHaveLength(2000);
  }));

test('a reader of a constantly invalidated key gets the first load that starts after its call', () =>
  simulated(async (shared, env) => {
    let written = 0;
    const load = async (): Promise<number> => {
      const read = written;
      await sleep(env, 400);
      return read;
    };
    const cache = shared.cache('c', load, options);
    await times(50, async (i) => {
      await sleep(env, i * 150);
      written = i;
      await cache.invalidate('k');
      expect([0, 1, 2, 3]).toContain((await cache.get('k')) - i);
    });
  }));

test('close waits briefly for an invalidation', () =>
  simulated(async (shared, env, { records }) => {
    const cache = shared.cache('c', () => 1, options);
    await cache.get('k');
    const get = records.get.bind(records);
    vi.spyOn(records, 'get').mockImplementationOnce((key) => sleep(env, 100).then(() => get(key)));
    void cache.invalidate('k');
    await shared.close();
    expect(await get('cache/c/k')).toBeUndefined();
  }));

test.each([0, 10_000])(
  'a cache of the same name reloads after an invalidation that is not awaited, with %i others',
  (others) =>
    simulated(async (shared) => {
      let value = 'old';
      const load = (): string => value;
      const open = () => shared.cache('c', load, options);
      const [reader, writer] = [open(), open()];
      await Promise.all([reader.get('0'), reader.get('kept')]);
      value = 'new';
      const forgetting = times(1 + others, (i) => writer.invalidate(`${i}`));
      expect(await reader.get('0')).toBe('new');
      await forgetting;
      const get = vi.spyOn(shared.backend.records, 'get');
      expect([await reader.get('0'), await reader.get('kept')]).toEqual(['new', 'old']);
      expect(get).not.toHaveBeenCalled();
    }),
);

test.each([100, 30_000])('an instance that reads every %i ms sees an invalidation within two seconds', (intervalMs) =>
  withInstances(2, async (env, ...instances) => {
    let price = 10;
    const [here, there] = instances.map(({ shared }) => shared.cache('prices', () => price, { freshMs: 3_600_000 }));
    await Promise.all([here!.get('tea'), there!.get('tea'), there!.get('milk')]);
    price = 12;
    await here!.invalidate('tea');
    for (let waitedMs = 0; waitedMs <= 2000; waitedMs += intervalMs) {
      await there!.get('tea');
      await sleep(env, intervalMs);
    }
    expect([await there!.get('tea'), await there!.get('milk')]).toEqual([12, 10]);
  }),
);

test('hits cost one request per second, whatever their number', () =>
  simulated(async (shared, env, { records }) => {
    const cache = shared.cache('c', () => 1, options);
    await cache.get('k');
    const get = vi.spyOn(records, 'get');
    for (let i = 0; i < 500; i++) await sleep(env, 10).then(() => cache.get('k'));
    expect(get.mock.calls.length).toBeLessThanOrEqual(5);
  }));

test('an instance that has missed more invalidations than the log holds reads all its keys again', () =>
  withInstances(2, async (env, ...instances) => {
    let price = 10;
    const [here, there] = instances.map(({ shared }) => shared.cache('prices', () => price, options));
    await Promise.all([there!.get('0'), there!.get('unchanged')]);
    price = 12;
    await here!.invalidate('0');
    await times(300, (i) => here!.invalidate(`other ${i}`));
    await sleep(env, 2001);
    expect([await there!.get('0'), await there!.get('unchanged')]).toEqual([12, 10]);
  }));

test.each([
  ['{"id":"a","count":1,"keys":["k"]}', 2],
  ['{"id":"a","count":1,"keys":7}', 1],
])('after the log record %s, the value is that of load %i', (text, expected) =>
  simulated(async (shared, env, { records, leases }) => {
    let loads = 0;
    const acquire = vi.spyOn(leases, 'acquire');
    const cache = shared.cache('c', () => ++loads, options);
    await cache.get('k');
    await records.put('cache/c/k', undefined, (await records.get('cache/c/k'))!.revision);
    await leases.release('cache/c/k', acquire.mock.lastCall![0].attempt);
    await records.put('cache//invalidations/c', new TextEncoder().encode(text), 0n);
    await sleep(env, 2001);
    expect(await cache.get('k')).toBe(expected);
  }),
);

test('a small cache is asked to forget only its own keys, and none that was invalidated before it existed', () => {
  const groups = new InvalidationGroups({ backend: { records: {} } } as never);
  const copiesOf = (...keys: string[]) => ({ size: keys.length, fetching: 0, keys: () => keys, forget: vi.fn() });
  const [first, small] = [copiesOf(), copiesOf('before', '7', 'never')];
  groups.join('c', first).group.forget('before');
  const { group, member } = groups.join('c', small);
  for (let i = 0; i < 10_000; i++) group.forget(`${i}`);
  group.applyTo(member);
  expect([first.forget.mock.calls, small.forget.mock.calls]).toEqual([[], [['7']]]);
});
