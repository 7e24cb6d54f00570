import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

const options = { freshMs: 60_000 };
const times = <T>(length: number, call: (i: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length }, (_, i) => call(i)));

test.each([
  [1, 1],
  [30, 60],
])('a key that %i instances forget many times at once takes at most %i writes', (instances, writesMax) =>
  simulated(async (shared, env, engine) => {
    await shared.cache('c', () => 'old', options).get('k');
    const put = vi.spyOn(engine.records, 'put');
    await times(instances, () => {
      const each = new Coordinator(engine, env);
      return times(100, () => each.cache('c', () => '', options).invalidate('k'));
    });
    expect(put.mock.calls.length).toBeLessThanOrEqual(writesMax);
    expect(await shared.cache('c', () => 'new', options).get('k')).toBe('new');
  }),
);

test('thousands of keys are forgotten in turns, so that none times out', () =>
  simulated(async (shared, env, { records }) => {
    let queue = Promise.resolve(undefined);
    vi.spyOn(records, 'get').mockImplementation(() => {
      queue = queue.then(() => sleep(env, 5)).then(() => undefined);
      return queue;
    });
    const forget = (i: number) => shared.cache(`c${i % 60}`, () => 1, options).invalidate(`k${i}`);
    await expect(times(2000, forget)).resolves.toHaveLength(2000);
  }));

test('who reads a key that is forgotten all the time gets the first load that begins after he came', () =>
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

test('close waits a moment for what is being forgotten', () =>
  simulated(async (shared, env, { records }) => {
    const cache = shared.cache('c', () => 1, options);
    await cache.get('k');
    const get = records.get.bind(records);
    vi.spyOn(records, 'get').mockImplementationOnce((key) => sleep(env, 100).then(() => get(key)));
    void cache.invalidate('k');
    await shared.close();
    expect(await get('cache/c/k')).toBeUndefined();
  }));

test.each([0, 10_000])('a namesake fetches anew after a forget that is not awaited, with %i others', (others) =>
  simulated(async (shared) => {
    let value = 'old';
    const open = () => shared.cache('c', () => value, options);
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
