import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('slow reads of the earlier counts do not use up a rate limit for a job that was put off', () =>
  simulated(async (shared, env, { records }) => {
    const [get, put] = [records.get.bind(records), records.put.bind(records)];
    const slowly = <T>(key: string, request: () => Promise<T>): Promise<T> =>
      key.startsWith('limits/') ? sleep(env, 3000).then(request) : request();
    records.get = (key, ...rest) => slowly(key, () => get(key, ...rest));
    records.put = (key, ...rest) => slowly(key, () => put(key, ...rest));
    const queue = shared.queue('queue');
    const id = await queue.add(1);
    queue.work(() => {}, { queueRateLimit: { max: 1, windowMs: 3_600_000 } });
    await sleep(env, 20_000);
    expect((await queue.get(id))?.state).toBe('completed');
  }));
