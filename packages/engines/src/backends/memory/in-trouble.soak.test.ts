import { test } from 'vitest';
import { cacheInTrouble } from '../../features/cache/stampede.fixture.ts';
import { idsInTrouble } from '../../features/ids/twins.fixture.ts';
import { electionInTrouble, readWriteLockInTrouble, semaphoreInTrouble } from '../../features/lock/spans.fixture.ts';
import { onceInTrouble } from '../../features/once/answers.fixture.ts';
import { quotaInTrouble, rateInTrouble } from '../../features/rate-limit/calls.fixture.ts';
import { registryInTrouble, settingsInTrouble } from '../../features/registry/agreement.fixture.ts';

test.each<[string, (seed: bigint) => Promise<unknown>]>([
  ['a semaphore has no more holders than permits', semaphoreInTrouble],
  ['a writer is alone', readWriteLockInTrouble],
  ['one leads at a time', electionInTrouble],
  ['a key has one answer', onceInTrouble],
  ['a quota is kept', quotaInTrouble],
  ['a rate is kept', rateInTrouble],
  ['no id is made twice', idsInTrouble],
  ['a cache has no stampede', cacheInTrouble],
  ['all have the same settings in the end', settingsInTrouble],
  ['all know in the end who lives', registryInTrouble],
])('a thousand seeds: %s', async (_promise, run) => {
  for (let seed = 1n; seed <= 1000n; seed++) await run(seed);
});
