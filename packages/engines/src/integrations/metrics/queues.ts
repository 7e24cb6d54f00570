import type { Registry } from 'prom-client';
import type { QueueStatus, QueuesOptions } from '../../features/inspection/queues.ts';
import type { ScheduleStatus } from '../../features/inspection/schedules.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkAbove, checkInteger, checkKnown } from '../../runtime/validation/arguments.ts';
import { ScrapedGauges } from './scraped-gauges.ts';

const STATES = ['waiting', 'delayed', 'running', 'completed', 'dead', 'cancelled'] as const;
const COUNT_LIMIT = 100_000;
const JOBS = 'quorate_queue_jobs';

/** The part of a coordinator that {@link measureQueues} uses. */
export interface QueueSource {
  /** Lists the queues with their counts. */
  queues(options?: QueuesOptions): Promise<readonly QueueStatus[]>;
  /** Lists the queues and workflows that have schedules. */
  schedules?(options?: QueuesOptions): Promise<readonly ScheduleStatus[]>;
}

/**
 * Adds the state of all job queues to a `prom-client` registry, as `quorate_queue_jobs`,
 * `quorate_queue_oldest_waiting_seconds` and `quorate_queue_paused`, and that of stored schedules as
 * `quorate_schedules_active` and `quorate_schedules_overdue_seconds`. Each scrape reads the backend, and counts up to
 * `limit` jobs per state (default 100,000). If that fails, `quorate_queue_up` is 0 and the other series are absent.
 *
 * All processes report the same figures, so one is enough. Dispose of the result to remove the metrics.
 *
 * @example
 * measureQueues(register, shared);
 */
export function measureQueues(registry: Registry, shared: QueueSource, options: QueuesOptions = {}): Disposable {
  checkKnown('measureQueues', options, { limit: true, timeoutMs: true });
  if (typeof registry?.getSingleMetric !== 'function' || typeof shared?.queues !== 'function')
    throw invalid(
      `measureQueues() needs a prom-client registry and a coordinator, not ${shown(registry)} and ${shown(shared)}`,
    );
  if (registry.getSingleMetric(JOBS) !== undefined)
    throw invalid('measureQueues() was already called for this registry');
  const limit = checkInteger('limit', options.limit ?? COUNT_LIMIT, 1);
  if (options.timeoutMs !== undefined) checkAbove('timeoutMs', options.timeoutMs, 0);
  const gauges = new ScrapedGauges(registry, async () => ({
    queues: await shared.queues({ ...options, limit }),
    schedules: (await shared.schedules?.({ ...options, limit })) ?? [],
  }));
  const { define } = gauges;
  define(
    JOBS,
    'Jobs in a queue, by state. Dead letters have the state dead.',
    ['queue', 'state'],
    (gauge, { queues }) => {
      for (const queue of queues) for (const state of STATES) gauge.set({ queue: queue.name, state }, queue[state]);
    },
  );
  define(
    'quorate_queue_oldest_waiting_seconds',
    'How long the longest-waiting job of a queue has been due.',
    ['queue'],
    (gauge, { queues }) => {
      for (const { name, oldestWaitingMs = 0 } of queues) gauge.set({ queue: name }, oldestWaitingMs / 1000);
    },
  );
  define('quorate_queue_paused', 'Whether a queue is paused.', ['queue'], (gauge, { queues }) => {
    for (const { name, isPaused } of queues) gauge.set({ queue: name }, Number(isPaused));
  });
  define('quorate_schedules_active', 'Schedules that have a next time.', ['kind', 'name'], (gauge, { schedules }) => {
    for (const { kind, name, active } of schedules) gauge.set({ kind, name }, active);
  });
  define(
    'quorate_schedules_overdue_seconds',
    'How long a due schedule has been waiting for a worker.',
    ['kind', 'name'],
    (gauge, { schedules }) => {
      for (const { kind, name, overdueMs } of schedules) gauge.set({ kind, name }, overdueMs / 1000);
    },
  );
  define('quorate_queue_up', 'Whether the queues could be read for this scrape.', [], (gauge) => gauge.set(1));
  return gauges;
}
