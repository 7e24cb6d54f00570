import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('onChange is told of what was set before, and of nothing that is found after close', () =>
  simulated(async (shared, env, { records }) => {
    const other = await shared.settings('shop', { n: 0 });
    await other.set({ n: 1 });
    const told: number[] = [];
    const shop = await shared.settings('shop', { n: 0 }, { onChange: ({ n }) => told.push(n) });
    const get = records.get.bind(records);
    const put = records.put.bind(records);
    records.put = (...asked) => {
      records.get = (key) => sleep(env, 3000).then(() => get(key));
      return put(...asked);
    };
    await other.set({ n: 2 });
    await sleep(env, 2000);
    shop.close();
    await sleep(env, 5000);
    expect(told).toEqual([1]);
    await shared.close();
  }));
