/** Formats a mesh's counters in Prometheus's text format. */
import { formatMetrics, type Metric } from '@quorate/env';
import type { KnownService } from './known-service.ts';
import { LATENCY_BUCKETS_MS } from './service-counters.ts';

type Sample = Metric['samples'][number];

interface Family extends Omit<Metric, 'samples'> {
  readonly samples: (service: KnownService) => readonly Sample[];
}

const labelled = (label: string, values: Readonly<Record<string, number>>): Sample[] =>
  Object.entries(values).map(([name, value]) => ({ labels: { [label]: name }, value }));

const FAMILIES: readonly Family[] = [
  {
    name: 'quorate_mesh_attempts_total',
    type: 'counter',
    help: 'Requests and connections sent to instances, including retries, by outcome.',
    samples: ({ counters }) => labelled('outcome', counters.attempts),
  },
  {
    name: 'quorate_mesh_attempt_seconds',
    type: 'histogram',
    help: 'Time until the response headers, the connection or the failure.',
    samples({ counters }) {
      let count = 0;
      const buckets = LATENCY_BUCKETS_MS.map((boundMs, at): Sample => {
        count += counters.latencies[at]!;
        const le = Number.isFinite(boundMs) ? String(boundMs / 1000) : '+Inf';
        return { suffix: '_bucket', labels: { le }, value: count };
      });
      return [...buckets, { suffix: '_sum', value: counters.latencySumMs / 1000 }, { suffix: '_count', value: count }];
    },
  },
  {
    name: 'quorate_mesh_retries_total',
    type: 'counter',
    help: 'Attempts that followed a failed one.',
    samples: ({ counters }) => [{ value: counters.retries }],
  },
  {
    name: 'quorate_mesh_refusals_total',
    type: 'counter',
    help: 'Requests that were refused without an attempt, by reason.',
    samples: ({ counters }) => labelled('reason', counters.refusals),
  },
  {
    name: 'quorate_mesh_ejections_total',
    type: 'counter',
    help: 'Ejections of failing instances.',
    samples: ({ counters }) => [{ value: counters.ejections }],
  },
  {
    name: 'quorate_mesh_ejected_instances',
    type: 'gauge',
    help: 'Instances that are ejected now.',
    samples: ({ ejected }) => [{ value: ejected }],
  },
  {
    name: 'quorate_mesh_instances',
    type: 'gauge',
    help: 'Known instances, by status. Stale ones are in use although the registry has lost them.',
    samples({ instances }) {
      const counts = { passing: 0, warning: 0, draining: 0, critical: 0, stale: 0 };
      for (const { status, stale } of instances) counts[stale === true ? 'stale' : status]++;
      return labelled('status', counts);
    },
  },
];

export function meshMetrics(services: readonly KnownService[]): string {
  const samplesOf = (family: Family): Sample[] =>
    services.flatMap((service) =>
      family.samples(service).map((sample) => ({ ...sample, labels: { service: service.name, ...sample.labels } })),
    );
  return formatMetrics(FAMILIES.map((family) => ({ ...family, samples: samplesOf(family) })));
}
