import type { Registry } from 'prom-client';
import { type ListOptions, timeOfList } from '../../features/inspection/options.ts';
import type { Problem } from '../../features/problems/check.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { ScrapedGauges } from './scraped-gauges.ts';

const PROBLEMS = 'quorate_problems';

/**
 * Adds the result of `shared.admin.problems()` to a `prom-client` registry, as one series of `quorate_problems` for
 * each problem. Each scrape reads the backend. If that fails, `quorate_problems_up` is 0.
 *
 * All processes report the same figures, so one is enough. Dispose of the result to remove the metrics.
 *
 * @example
 * measureProblems(register, shared);
 */
export function measureProblems(
  registry: Registry,
  shared: { readonly admin: { problems(options?: ListOptions): Promise<readonly Problem[]> } },
  options: ListOptions = {},
): Disposable {
  timeOfList('measureProblems', options);
  if (typeof registry?.getSingleMetric !== 'function' || typeof shared?.admin?.problems !== 'function')
    throw invalid(
      `measureProblems() needs a prom-client registry and a coordinator, not ${shown(registry)} and ${shown(shared)}`,
    );
  if (registry.getSingleMetric(PROBLEMS) !== undefined)
    throw invalid('measureProblems() was already called for this registry');
  const gauges = new ScrapedGauges(registry, () => shared.admin.problems(options));
  gauges.define(
    PROBLEMS,
    'Jobs, runs, events or other things that need an operator. A series exists only while its problem does.',
    ['feature', 'name', 'part', 'kind', 'severity'],
    (gauge, problems) => {
      for (const { feature, name, part = '', kind, severity, count } of problems)
        gauge.inc({ feature, name, part, kind, severity }, count);
    },
  );
  gauges.define('quorate_problems_up', 'Whether all features could be read for this scrape.', [], (gauge) =>
    gauge.set(1),
  );
  return gauges;
}
