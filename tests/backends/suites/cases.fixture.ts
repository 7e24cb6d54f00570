import { type EngineCase, type EngineSubject, engineConformance } from '@quorate/engines/conformance';
import { describe, expect, test } from 'vitest';
import { retryIfPaused } from './awake.fixture.ts';

/** Cases mostly wait for leases to expire, so more can run concurrently than Vitest's default of five. */
const CONCURRENCY = 10;
/** Delay between the first cases. Each starts by opening clients, which delays the lease renewals of the others. */
const STAGGER_MS = 60;

/**
 * Defines one test per conformance case. Cases that do not disturb each other run concurrently.
 *
 * `subjectOf` is called for every run of a case, counted from 1. A retry must not see the data of an earlier run.
 *
 * @param refusals By the name of a case that this configuration of the server cannot serve, the error that it must get.
 */
export function testCases<Tx>(
  ttlMs: number,
  subjectOf: (each: EngineCase, run: number) => EngineSubject<Tx>,
  refusals: Readonly<Record<string, object>> = {},
): void {
  const run = (each: EngineCase): Promise<void> => {
    let runs = 0;
    const refusal = refusals[each.name];
    return retryIfPaused(ttlMs, () => {
      const result = each.run(subjectOf(each, ++runs) as EngineSubject);
      return refusal === undefined ? result : expect(result).rejects.toMatchObject(refusal);
    });
  };
  describe('concurrent cases', () => {
    const cases = engineConformance.filter(({ alone }) => alone !== true);
    let results: Map<EngineCase, Promise<void>> | undefined;
    for (const each of cases) {
      test(each.name, ({ task }) => {
        // The first test starts all cases that are selected for this run.
        const chosen = (): EngineCase[] => cases.filter((_, i) => task.suite!.tasks[i]!.mode === 'run');
        results ??= startAll(chosen(), run);
        return results.get(each);
      });
    }
  });
  for (const each of engineConformance) if (each.alone === true) test(each.name, () => run(each));
}

function startAll(
  cases: readonly EngineCase[],
  run: (each: EngineCase) => Promise<void>,
): Map<EngineCase, Promise<void>> {
  const queue: (() => void)[] = [];
  const next = (): void => queue.shift()?.();
  const results = cases.map((each) => {
    const result = new Promise<void>((resolve) => queue.push(resolve)).then(() => run(each));
    result.then(next, next);
    return [each, result] as const;
  });
  for (let i = 0; i < CONCURRENCY; i++) setTimeout(next, i * STAGGER_MS);
  return new Map(results);
}
