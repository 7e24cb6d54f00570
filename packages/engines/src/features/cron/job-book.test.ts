import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('a record that the engine has lost is one warning', () =>
  simulated(async (shared, env, { records }) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    await shared.job('night', { everyMs: 10_000 }, () => {});
    await sleep(env, 25_000);
    await records.put('job/night', undefined, (await records.get('job/night'))!.revision);
    await sleep(env, 100_000);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('job night has disappeared'), { code: 'QUORATE_JOB' }]]);
  }));
