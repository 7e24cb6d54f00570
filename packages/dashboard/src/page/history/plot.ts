/** Describes a chart to uPlot. */
import type uPlot from 'uplot';
import type { Chart, Series } from '../../views.ts';
import { COUNT_STEPS, countTicks, DURATION_STEPS, durationTicks, timeTicks } from './labels.ts';

export const HEIGHT = 130;
const FONT = '11px system-ui, sans-serif';

/** A point is drawn in the middle of its interval. */
export const dataOf = ({ series, unit }: Chart, startMs: number, intervalMs: number): uPlot.AlignedData => [
  series[0]!.points.map((_, index) => startMs + (index + 0.5) * intervalMs),
  // A red line along the axis would suggest failures where there are none.
  ...series.map(({ points, overall, style }) =>
    unit === 'count' && overall === 0 && style === undefined ? points.map(() => null) : [...points],
  ),
];

/** @param element The element that the chart fills, and whose style has the colours. */
export function optionsOf(
  chart: Chart,
  element: HTMLElement,
  onPoint: (index: number | undefined) => void,
): uPlot.Options {
  const colour = (name: string) => (): string => getComputedStyle(element).getPropertyValue(`--${name}`).trim();
  const axis = { stroke: colour('soft'), font: FONT, ticks: { show: false }, gap: 4 };
  const isCount = chart.unit === 'count';
  return {
    width: element.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, 20, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false }, sync: { key: 'history' } },
    scales: {
      x: { range: ({ data: [times] }, min, max) => widened(times, min, max) },
      y: { range: (_plot, _min, max) => [0, Math.max(1, (max ?? 0) * 1.08)] },
    },
    axes: [
      { ...axis, size: 22, space: 64, grid: { show: false }, values: (_plot, splits) => timeTicks(splits) },
      {
        ...axis,
        size: 54,
        space: 19,
        grid: { stroke: colour('line'), width: 1 },
        incrs: isCount ? COUNT_STEPS : DURATION_STEPS,
        values: (_plot, splits) => (isCount ? countTicks(splits) : durationTicks(splits)),
      },
    ],
    series: [{}, ...chart.series.map((each) => seriesOf(each, colour(`chart-${each.tone}`)))],
    hooks: {
      setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)],
      draw: chart.isSum === true ? [(plot) => fadeLastInterval(plot, colour('card')())] : [],
    },
  };
}

function widened(times: ArrayLike<number>, min: number, max: number): uPlot.Range.MinMax {
  const half = (times[1]! - times[0]!) / 2;
  return [min - half, max + half];
}

function seriesOf({ style }: Series, colour: () => string): uPlot.Series {
  return {
    stroke: colour,
    width: 1.5,
    ...(style === 'dashed' && { dash: [4, 3] }),
    ...(style === 'area' && { fill: () => `color-mix(in srgb, ${colour()} 16%, transparent)` }),
    // A value between two gaps has no line.
    points: { show: false, size: 4, fill: colour, filter: ({ data }, index) => isolatedIn(data[index]!) },
  };
}

const isolatedIn = (values: ArrayLike<number | null | undefined>): number[] =>
  Array.from(values, (_, index) => index).filter(
    (index) => values[index] != null && values[index - 1] == null && values[index + 1] == null,
  );

/** The last interval has not ended, so its counts would otherwise look like a drop. */
function fadeLastInterval(plot: uPlot, colour: string): void {
  const { ctx, bbox, data } = plot;
  const left = plot.valToPos(data[0][data[0].length - 2]!, 'x', true) + 1;
  ctx.save();
  ctx.globalAlpha = 0.65;
  ctx.fillStyle = colour;
  ctx.fillRect(left, 0, bbox.left + bbox.width - left, bbox.top + bbox.height + 2);
  ctx.restore();
}
