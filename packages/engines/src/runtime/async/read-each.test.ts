import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from './time.ts';

test('a hundred open sagas are read eight at a time, which bounds the memory for their journals', () =>
  simulated(async (shared, env, { logs }) => {
    const orders = shared.sagas('orders', [{ name: 'pay', run: () => new Promise(() => {}) }]);
    for (let i = 0; i < 100; i++) void orders.run(`${i}`, {});
    await sleep(env, 1000);
    const read = logs.read.bind(logs);
    logs.read = (...asked) => sleep(env, 1000).then(() => read(...asked));
    const since = env.clock.monotonic();
    expect(await shared.openSagas()).toHaveLength(100);
    expect(env.clock.monotonic() - since).toBeCloseTo(13_000, -2);
  }));
