/** Formats a mesh's counters in Prometheus's text format. */
import type { KnownService } from './known-service.ts';
import { LATENCY_BUCKETS_MS } from './service-counters.ts';

type Sample = readonly [suffix: string, labels: string, value: number];

interface Family {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly samples: (service: KnownService) => readonly Sample[];
}

const labelled = (label: string, values: Readonly<Record<string, number>>): Sample[] =>
  Object.entries(values).map(([name, value]) => ['', `,${label}="${name}"`, value]);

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
        return ['_bucket', `,le="${Number.isFinite(boundMs) ? boundMs / 1000 : '+Inf'}"`, count];
      });
      return [...buckets, ['_sum', '', counters.latencySumMs / 1000], ['_count', '', count]];
    },
  },
  {
    name: 'quorate_mesh_retries_total',
    type: 'counter',
    help: 'Attempts that followed a failed one.',
    samples: ({ counters }) => [['', '', counters.retries]],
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
    samples: ({ counters }) => [['', '', counters.ejections]],
  },
  {
    name: 'quorate_mesh_ejected_instances',
    type: 'gauge',
    help: 'Instances that are ejected now.',
    samples: ({ ejected }) => [['', '', ejected]],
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

const escaped = (value: string): string => value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');

export function formatMetrics(services: readonly KnownService[]): string {
  const lines = FAMILIES.flatMap(({ name, type, help, samples }) => [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} ${type}`,
    ...services.flatMap((service) =>
      samples(service).map(
        ([suffix, labels, value]) => `${name}${suffix}{service="${escaped(service.name)}"${labels}} ${value}`,
      ),
    ),
  ]);
  return `${lines.join('\n')}\n`;
}
