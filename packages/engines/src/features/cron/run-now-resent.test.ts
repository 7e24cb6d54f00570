import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('a runNow whose write is sent again after the run has ended is one run', () =>
  simulated(async (shared, env, { records }) => {
    const work = vi.fn();
    const job = await shared.job('x', { everyMs: 1e12, timeoutMs: 200_000 }, work);
    const put = records.put.bind(records);
    vi.spyOn(records, 'put').mockImplementationOnce(async (...given) => {
      await put(...given);
      while (work.mock.calls.length === 0) await sleep(env, 1000);
      return put(...given);
    });
    expect(await job.runNow()).toBe(true);
    await sleep(env, 120_000);
    expect(work).toHaveBeenCalledOnce();
  }));
