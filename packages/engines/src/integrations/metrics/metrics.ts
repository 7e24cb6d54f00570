import { Gauge, Histogram, type Registry } from 'prom-client';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import { observeOnce } from '../../runtime/tracing/observe.ts';
import type { OperationKind } from '../../runtime/tracing/operation.ts';

/**
 * Operations whose name becomes a label. Locks, limits and keys may have one name per customer, and a label value is
 * never forgotten.
 */
const NAMED: readonly OperationKind[] = [
  'job.run',
  'outbox.deliver',
  'queue.add',
  'queue.run',
  'queue.batch',
  'schedule.start',
  'schedule.skip',
  'stream.append',
  'stream.consume',
  'saga.step',
  'workflow.step',
  'workflow.wait',
  'workflow.waitFor',
  'workflow.output',
  'workflow.end',
  'workflow.stuck',
  'workflow.restart',
  'workflow.request',
  'cache.fill',
  'actor.call',
  'actor.run',
  'actor.commit',
  'job.stall',
  'saga.stall',
];

/** Operations whose failures are used in alerts. */
const ALERTED: readonly OperationKind[] = [
  'lock.take',
  'lock.hold',
  'job.run',
  'queue.add',
  'queue.run',
  'stream.append',
  'stream.consume',
];

/** The current metrics of a registry, which may have been cleared since the first call. */
class CurrentMetrics {
  seconds!: Histogram;
  running!: Gauge;
}

/** The series of a histogram that have been initialised. */
class InitialisedSeries extends Set<string> {}

/** From an in-memory lock to a job that takes an hour. */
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
  const current = Object.assign(stateOf(registry, CurrentMetrics), { seconds, running });
  const count = counter();
  return observeOnce(registry, (kind, { engine, name }) => {
    const { seconds, running } = current;
    const labels = { engine, operation: kind, name: NAMED.includes(kind) ? name : '' };
    if (ALERTED.includes(kind)) initialiseSeries(seconds, { ...labels, outcome: 'failed' });
    const startedAt = performance.now();
    count(running, labels, 1);
    return (outcome) => {
      count(running, labels, -1);
      seconds.observe({ ...labels, outcome }, (performance.now() - startedAt) / 1000);
    };
  });
}

/**
 * Keeps its own counts, because the gauge may be reset while operations run. They start at zero, since an earlier,
 * disposed observer missed the end of its operations.
 */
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

/**
 * Initialises a series once, because Prometheus's `increase()` ignores the first value. Repeating it would erase the
 * counts.
 */
function initialiseSeries(seconds: Histogram, labels: Record<string, string>): void {
  const [begun, key] = [stateOf(seconds, InitialisedSeries), JSON.stringify(labels)];
  if (begun.has(key)) return;
  begun.add(key);
  seconds.zero(labels);
}
