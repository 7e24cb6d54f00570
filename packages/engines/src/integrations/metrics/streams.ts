import type { Registry } from 'prom-client';
import { type ListOptions, timeOfList } from '../../features/inspection/options.ts';
import type { StreamGroupStatus, StreamStatus } from '../../features/stream/status.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { ScrapedGauges } from './scraped-gauges.ts';

const EVENTS = 'quorate_stream_events';

/** The part of a coordinator that {@link measureStreams} uses. */
export interface StreamSource {
  /** Lists the streams with their groups. */
  streams(options?: ListOptions): Promise<readonly StreamStatus[]>;
}

/**
 * Adds the state of all event streams to a `prom-client` registry, as `quorate_stream_events`, `quorate_stream_lag`,
 * `quorate_stream_lag_seconds`, `quorate_stream_stopped_partitions`, `quorate_stream_paused` and
 * `quorate_stream_group_info`. Each scrape reads the backend. If that fails, `quorate_stream_up` is 0 and the other
 * series are absent.
 *
 * All processes report the same figures, so one is enough. Dispose of the result to remove the metrics.
 *
 * @example
 * measureStreams(register, shared);
 */
export function measureStreams(registry: Registry, shared: StreamSource, options: ListOptions = {}): Disposable {
  timeOfList('measureStreams', options);
  if (typeof registry?.getSingleMetric !== 'function' || typeof shared?.streams !== 'function')
    throw invalid(
      `measureStreams() needs a prom-client registry and a coordinator, not ${shown(registry)} and ${shown(shared)}`,
    );
  if (registry.getSingleMetric(EVENTS) !== undefined)
    throw invalid('measureStreams() was already called for this registry');
  const gauges = new ScrapedGauges(registry, () => shared.streams(options));
  const perGroup = (name: string, help: string, measure: (group: StreamGroupStatus) => number): void =>
    gauges.define(name, help, ['stream', 'group'], (gauge, streams) => {
      for (const { name: stream, groups } of streams)
        for (const group of groups) gauge.set({ stream, group: group.name }, measure(group));
    });
  gauges.define(EVENTS, 'Events that a stream keeps. Dead letters are streams too.', ['stream'], (gauge, streams) => {
    for (const { name, events } of streams) gauge.set({ stream: name }, events);
  });
  perGroup('quorate_stream_lag', 'Events that a group has not handled.', ({ lag }) => lag);
  perGroup(
    'quorate_stream_lag_seconds',
    'Age of the oldest event that a group has not handled.',
    ({ lagMs }) => lagMs / 1000,
  );
  perGroup(
    'quorate_stream_stopped_partitions',
    'Partitions of a group that wait for an operator.',
    ({ stopped }) => stopped,
  );
  perGroup('quorate_stream_paused', 'Whether a group is paused.', ({ paused }) => Number(paused));
  gauges.define(
    'quorate_stream_group_info',
    'The workflow or queue whose trigger or waits a group serves. Always 1.',
    ['stream', 'group', 'kind', 'name', 'role'],
    (gauge, streams) => {
      for (const { name: stream, groups } of streams)
        for (const { name: group, owner } of groups) if (owner) gauge.set({ stream, group, ...owner }, 1);
    },
  );
  gauges.define('quorate_stream_up', 'Whether the streams could be read for this scrape.', [], (gauge) => gauge.set(1));
  return gauges;
}
