import type { Signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import type { Chart } from '../../views.ts';
import { formatValue } from './labels.ts';
import { dataOf, HEIGHT, optionsOf } from './plot.ts';

interface Props {
  readonly chart: Chart;
  readonly startMs: number;
  readonly intervalMs: number;
  readonly pointed: Signal<number | undefined>;
}

export function ChartView({ chart, startMs, intervalMs, pointed }: Props): JSX.Element {
  const { title, caption, unit, series } = chart;
  const area = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const shape = series.map(({ label }) => label).join();
  useLayoutEffect(() => {
    const element = area.current!;
    const onPoint = (index: number | undefined): void => {
      pointed.value = index;
    };
    const created = new uPlot(optionsOf(chart, element, onPoint), dataOf(chart, startMs, intervalMs), element);
    plot.current = created;
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    // A canvas does not follow the style sheet.
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    const redraw = (): void => created.redraw();
    scheme.addEventListener('change', redraw);
    return () => {
      scheme.removeEventListener('change', redraw);
      observer.disconnect();
      created.destroy();
      onPoint(undefined);
    };
  }, [shape]);
  useLayoutEffect(() => plot.current!.setData(dataOf(chart, startMs, intervalMs)), [chart]);
  const measured = series.flatMap(({ points }) => points.filter((point) => point !== null));
  const peak =
    measured.length === 0 ? 'Nothing was measured.' : `The peak is ${formatValue(unit, Math.max(...measured))}.`;
  return (
    <figure class="chart" aria-label={title}>
      <figcaption>
        <h4>{title}</h4>
        <span>{caption}</span>
      </figcaption>
      <ul>
        {series.map(({ label, tone, points, overall, style }) => (
          <li key={label} class={`${tone} ${style ?? ''}`}>
            {label} <b>{formatValue(unit, pointed.value === undefined ? overall : (points[pointed.value] ?? null))}</b>
          </li>
        ))}
      </ul>
      <div
        class="plot"
        ref={area}
        role="img"
        aria-label={`${title}, ${caption}. ${peak}`}
        data-empty={measured.length === 0}
      />
    </figure>
  );
}
