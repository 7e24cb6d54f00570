/**
 * The contract suite: every rule of docs/internals/runtime.md, applied to every feature that runs the application's
 * code.
 *
 * A new feature adds an entry to features.fixture.ts, and one to values.fixture.ts if it stores values. A new
 * backend calls `describeContract`. The folder `neighbours` has one file for each rule that spans several features.
 */
import { describe, test } from 'vitest';
import { type CheckName, FEATURES, type Feature } from './features.fixture.ts';
import { CHECKS } from './rules.fixture.ts';
import { type ContractBackend, Trial, type TrialOptions } from './trial.fixture.ts';
import { describeValues } from './values.fixture.ts';

/** Rejects if the feature breaks the rule. */
export function verify(
  backend: ContractBackend,
  feature: Feature,
  name: CheckName,
  options?: TrialOptions,
): Promise<void> {
  const check = CHECKS[name];
  return backend.run(check.needs, async (site) => {
    const trial = new Trial(site, feature, options);
    try {
      await check.run(trial);
    } finally {
      await trial.end();
    }
  });
}

/** @param only Limits the run to some checks, for a tier that has no time for all of them. */
export function describeContract(backend: ContractBackend, only?: readonly CheckName[]): void {
  if (only === undefined) describeValues(backend);
  for (const name of only ?? (Object.keys(CHECKS) as CheckName[])) {
    const { title, needs } = CHECKS[name];
    if (needs !== undefined && !backend.offers.includes(needs)) continue;
    const features = FEATURES.filter(
      ({ capability, except }) =>
        except[name] === undefined && (capability === undefined || !backend.lacks?.includes(capability)),
    );
    // Fake timers and the event loop belong to the whole process.
    const concurrent = !backend.offers.includes('virtual-time') && needs !== 'fake-timers' && needs !== 'event-loop';
    describe(`${title}, on ${backend.name}`, { concurrent }, () => {
      for (const feature of features) test(feature.name, () => verify(backend, feature, name));
    });
  }
}
