import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';

test('an empty record among the jobs is none', () =>
  simulated(async (shared, _env, { records }) => {
    await records.put('job/', new Uint8Array(), 0n);
    await using _job = await shared.job('report', { everyMs: 1e10 }, () => {});
    expect(await shared.jobs()).toMatchObject([{ name: 'report', runs: [] }]);
  }));
