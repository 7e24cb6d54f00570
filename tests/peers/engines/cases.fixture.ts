import { type EngineCase, type EngineSubject, engineConformance } from '@quorate/engines/conformance';
import { describe, test } from 'vitest';
import { whileAwake } from './awake.fixture.ts';

/** They mostly wait for leases to end. The runner's own bound is five, for tests that compute. */
const AT_ONCE = 10;
/** Each begins with opening its clients, which keeps the process from renewing the leases of others. */
const APART_MS = 60;

/** One test for each case of the suite; `beside others` where a case disturbs nobody. `subjectOf` is asked for each run of one, from 1: a later one must not find what an earlier one has left. */
export function testCases<Tx>(ttlMs: number, subjectOf: (each: EngineCase, run: number) => EngineSubject<Tx>): void {
  const run = (each: EngineCase): Promise<void> => {
    let runs = 0;
    return whileAwake(ttlMs, () => each.run(subjectOf(each, ++runs) as EngineSubject));
  };
  describe('beside others', () => {
    const cases = engineConformance.filter(({ alone }) => alone !== true);
    let ends: Map<EngineCase, Promise<void>> | undefined;
    for (const each of cases) {
      test(each.name, ({ task }) => {
        // The first begins all that are not left out of this run.
        const chosen = (): EngineCase[] => cases.filter((_, i) => task.suite!.tasks[i]!.mode === 'run');
        ends ??= begun(chosen(), run);
        return ends.get(each);
      });
    }
  });
  for (const each of engineConformance) if (each.alone === true) test(each.name, () => run(each));
}

function begun(cases: readonly EngineCase[], run: (each: EngineCase) => Promise<void>): Map<EngineCase, Promise<void>> {
  const turns: (() => void)[] = [];
  const next = (): void => turns.shift()?.();
  const ends = cases.map((each) => {
    const end = new Promise<void>((resolve) => turns.push(resolve)).then(() => run(each));
    end.then(next, next);
    return [each, end] as const;
  });
  for (let i = 0; i < AT_ONCE; i++) setTimeout(next, i * APART_MS);
  return new Map(ends);
}
