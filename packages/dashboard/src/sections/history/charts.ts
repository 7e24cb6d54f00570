/** The charts of stored statistics. */
import type { Stats, StatsDurations, StatsFigures } from '@quorate/engines';
import type { Chart, Series, Tone } from '../../views.ts';

/** What the figures of a feature mean. A figure without a text does not apply. */
export interface Wording {
  /** Such as `jobs`. */
  readonly items: string;
  readonly added?: string;
  readonly backlog?: string;
  readonly wait?: string;
  readonly run: string;
}

/** @param interval The time that a point covers, such as `minute`. */
export function chartsOf({ points, total }: Stats, wording: Wording, interval: string): Chart[] {
  const series = (label: string, tone: Tone, of: (figures: StatsFigures) => number | undefined): Series => ({
    label,
    tone,
    points: points.map((point) => of(point) ?? null),
    overall: of(total) ?? null,
  });
  const durations = (
    title: string,
    caption: string,
    of: (figures: StatsFigures) => StatsDurations | undefined,
  ): Chart => ({
    title,
    caption,
    unit: 'duration',
    series: [
      series('Median', 'good', (figures) => of(figures)?.p50Ms),
      series('95th percentile', 'warning', (figures) => of(figures)?.p95Ms),
    ],
  });
  const { items, added, backlog, wait, run } = wording;
  const charts: (Chart | false)[] = [
    {
      title: 'Throughput',
      caption: `${items} per ${interval}`,
      isSum: true,
      unit: 'count',
      series: [
        ...(added === undefined
          ? []
          : [{ ...series(added, 'neutral', (each) => each.added), style: 'dashed' } as const]),
        { ...series('Completed', 'good', ({ completed }) => completed), style: 'area' },
        series('Retried', 'warning', ({ retried }) => retried),
        series('Failed', 'bad', ({ failed }) => failed),
      ],
    },
    backlog !== undefined && {
      title: 'Backlog',
      caption: backlog,
      unit: 'count',
      series: [{ ...series('Peak', 'neutral', (each) => each.backlog), style: 'area' }],
    },
    wait !== undefined && durations('Wait time', wait, (each) => each.wait),
    durations('Run time', run, (each) => each.run),
  ];
  return charts.filter((chart) => chart !== false);
}
