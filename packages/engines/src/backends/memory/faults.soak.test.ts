import { test } from 'vitest';
import { cacheInTrouble } from '../../features/cache/stampede.fixture.ts';
import { idsUnderFaults } from '../../features/ids/faults.fixture.ts';
import {
  electionUnderFaults,
  readWriteLockUnderFaults,
  semaphoreUnderFaults,
} from '../../features/lock/spans.fixture.ts';
import { onceInTrouble } from '../../features/once/under-faults.fixture.ts';
import { quotaInTrouble, rateInTrouble } from '../../features/rate-limit/under-faults.fixture.ts';
import { registryUnderFaults, settingsUnderFaults } from '../../features/registry/agreement.fixture.ts';

test.each<[string, (seed: bigint) => Promise<unknown>]>([
  ['a semaphore has no more holders than permits', semaphoreUnderFaults],
  ['a writer is alone', readWriteLockUnderFaults],
  ['there is one leader at a time', electionUnderFaults],
  ['a key has one result', onceInTrouble],
  ['a quota is never exceeded', quotaInTrouble],
  ['a rate is never exceeded', rateInTrouble],
  ['no id is generated twice', idsUnderFaults],
  ['a cache has no stampede', cacheInTrouble],
  ['settings converge', settingsUnderFaults],
  ['the registry converges on the live instances', registryUnderFaults],
])('a thousand seeds: %s', async (_promise, run) => {
  for (let seed = 1n; seed <= 1000n; seed++) await run(seed);
});
