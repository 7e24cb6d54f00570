import { Gauge, Histogram, type Registry } from 'prom-client';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { observeOnce } from '../../runtime/tracing/observe.ts';
import type { OperationKind } from '../../runtime/tracing/operation.ts';

/** Names that a program has a few of. Locks, limits and keys may have one for each customer, and each value of a label is kept for ever. */
const NAMED: readonly OperationKind[] = ['job.run', 'outbox.deliver', 'saga.step', 'cache.fill'];

/** Alarms hang on their failures. */
const ALARMING: readonly OperationKind[] = ['lock.take', 'lock.hold', 'job.run'];
const zeroed = new WeakMap<Histogram, Set<string>>();

/** What a registry has now: it may have been cleared since it was first measured into. */
const present = new WeakMap<Registry, { readonly seconds: Histogram; readonly running: Gauge }>();

/** From a lock in memory to a job that takes hours. */
const BUCKETS = [0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 100, 300, 1000, 3600];

/**
 * Records the operations of all coordinators in this process in a `prom-client` registry, as
 * `quorate_engine_operation_seconds` and `quorate_engine_operations_running`.
 *
 * Dispose of the result to stop recording; the metrics stay registered, and you may call this again. Calling it twice
 * for one registry does not count operations twice.
 *
 * @example
 * import { register } from 'prom-client';
 *
 * measureOperations(register);
 */
export function measureOperations(registry: Registry): Disposable {
  if (typeof registry?.getSingleMetric !== 'function')
    throw invalid(
      `measureOperations() needs a prom-client registry, such as its default register, not ${shown(registry)}`,
    );
  const about = ['engine', 'operation', 'name'] as const;
  const seconds =
    (registry.getSingleMetric('quorate_engine_operation_seconds') as Histogram | undefined) ??
    new Histogram({
      name: 'quorate_engine_operation_seconds',
      help: 'Duration of coordinator operations, by outcome: done, refused or failed.',
      labelNames: [...about, 'outcome'],
      buckets: BUCKETS,
      registers: [registry],
    });
  const running =
    (registry.getSingleMetric('quorate_engine_operations_running') as Gauge | undefined) ??
    new Gauge({
      name: 'quorate_engine_operations_running',
      help: 'Coordinator operations in progress. For lock.take these are waiters, and for lock.hold held locks.',
      labelNames: about,
      registers: [registry],
    });
  present.set(registry, { seconds, running });
  const count = counter();
  return observeOnce(registry, (kind, { engine, name }) => {
    const { seconds, running } = present.get(registry)!;
    const labels = { engine, operation: kind, name: NAMED.includes(kind) ? name : '' };
    if (ALARMING.includes(kind)) beginAtZero(seconds, { ...labels, outcome: 'failed' });
    const startedAt = performance.now();
    count(running, labels, 1);
    return (outcome) => {
      count(running, labels, -1);
      seconds.observe({ ...labels, outcome }, (performance.now() - startedAt) / 1000);
    };
  });
}

/** Counts beside the gauge, which may be reset while something runs. It begins at nothing: the end of what ran when an earlier one was disposed was never seen. */
function counter(): (running: Gauge, labels: Record<string, string>, by: number) => void {
  const counted = new WeakMap<Gauge, Map<string, number>>();
  return (running, labels, by) => {
    if (!counted.has(running)) running.reset();
    const [counts, key] = [counted.get(running) ?? new Map<string, number>(), JSON.stringify(labels)];
    const now = (counts.get(key) ?? 0) + by;
    counted.set(running, counts.set(key, now));
    running.set(labels, now);
  };
}

/** `increase()` sees nothing of the value that a series begins with. Only once: it would take away what has been counted. */
function beginAtZero(seconds: Histogram, labels: Record<string, string>): void {
  const [begun, key] = [zeroed.get(seconds) ?? new Set<string>(), JSON.stringify(labels)];
  if (begun.has(key)) return;
  zeroed.set(seconds, begun.add(key));
  seconds.zero(labels);
}
