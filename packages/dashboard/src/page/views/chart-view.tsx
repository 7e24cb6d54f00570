import type { JSX } from 'preact';
import type { Chart, Series } from '../../views.ts';
import { formatClock, formatCompact, formatDuration } from './format.ts';

/** The height of the drawing. Its width is the number of steps. */
const HEIGHT = 100;

export function ChartView({ chart }: { readonly chart: Chart }): JSX.Element {
  const { kind, title, caption, startMs, stepMs, series } = chart;
  const steps = Array.from(series[0]?.points ?? [], (_, step) => step);
  const format = kind === 'rates' ? formatCompact : formatDuration;
  const heightAt = (step: number): number =>
    kind === 'rates' ? sumAt(series, step) : Math.max(...series.map(({ points }) => points[step] ?? 0));
  const peak = Math.max(0, ...steps.map(heightAt));
  const top = roundUp(peak);
  const y = (amount: number): number => HEIGHT - (HEIGHT * amount) / top;
  const describe = (step: number): string =>
    series
      .map(({ label, points }) => `${label}: ${points[step] == null ? 'no data' : format(points[step])}`)
      .join('\n');
  const isEmpty = series.every(({ points }) => points.every((point) => (kind === 'rates' ? !point : point === null)));
  return (
    <figure class="card chart">
      <figcaption>
        <h3>{title}</h3>
        <span>{caption}</span>
        <ul>
          {series.map(({ label, tone }) => (
            <li key={label} class={tone}>
              {label}
            </li>
          ))}
        </ul>
      </figcaption>
      <div class="y-axis" aria-hidden="true">
        {!isEmpty && [top, top / 2, 0].map((amount) => <span key={amount}>{format(amount)}</span>)}
      </div>
      <div class="plot">
        <svg
          viewBox={`0 0 ${steps.length} ${HEIGHT}`}
          preserveAspectRatio="none"
          role="img"
          aria-label={`${title}, ${caption}. The peak is ${format(peak)}.`}
        >
          <path class="grid" d={[0, HEIGHT / 2, HEIGHT].map((at) => `M0 ${at}H${steps.length}`).join('')} />
          {series.map(({ label, tone, points }, position) =>
            kind === 'rates' ? (
              <path key={label} class={`bars ${tone}`} d={barsOf(points, series.slice(0, position), y)} />
            ) : (
              <path key={label} class={`line ${tone}`} d={lineOf(points, y)} />
            ),
          )}
          {steps.map((step) => (
            <rect key={step} x={step} width={1} height={HEIGHT}>
              <title>{`${formatClock(startMs + step * stepMs)}\n${describe(step)}`}</title>
            </rect>
          ))}
        </svg>
        {isEmpty && <p>No activity in the last {formatDuration(steps.length * stepMs)}</p>}
      </div>
      <div class="x-axis" aria-hidden="true">
        {[0, 1, 2, 3].map((third) => (
          <span key={third}>{third === 3 ? 'now' : formatClock(startMs + (steps.length * stepMs * third) / 3)}</span>
        ))}
      </div>
    </figure>
  );
}

const sumAt = (series: readonly Series[], step: number): number =>
  series.reduce((sum, { points }) => sum + (points[step] ?? 0), 0);

/** Returns the top of the axis: a round number whose half is round too. */
function roundUp(peak: number): number {
  const magnitude = 10 ** Math.floor(Math.log10(Math.max(1, peak)));
  return [1, 2, 3, 4, 6, 8, 10].find((factor) => factor * magnitude >= peak)! * magnitude;
}

function barsOf(points: Series['points'], below: readonly Series[], y: (amount: number) => number): string {
  const bar = (point: number, step: number): string =>
    `M${step + 0.12} ${y(sumAt(below, step))}V${y(sumAt(below, step) + point)}h0.76V${y(sumAt(below, step))}z`;
  return points.map((point, step) => (point ? bar(point, step) : '')).join('');
}

/** A gap interrupts the line. `h0` makes a point between two gaps visible. */
function lineOf(points: Series['points'], y: (amount: number) => number): string {
  const segment = (point: number, step: number): string =>
    `${points[step - 1] == null ? 'M' : 'L'}${step + 0.5} ${y(point)}h0`;
  return points.map((point, step) => (point === null ? '' : segment(point, step))).join('');
}
