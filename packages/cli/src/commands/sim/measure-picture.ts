/** Draws the results of `quorate sim store --measure` as a bar chart with one row per quorum setting. */
import { describeFault, formatQuorumSetting, type Latencies } from '@quorate/scenarios/store';
import { type MeasuredSetting, milliseconds, percent } from './measure-cells.ts';

const LEFT = 12;
const NAMES = 104;
const COLUMN = 176;
/** Maximum bar width. The rest of the column holds the label. */
const BAR = 80;
const ROW = 22;
const HEAD = 58;
const TITLE = 44;

interface Bar {
  /** Bar lengths as fractions of the maximum, drawn in order. For latencies these are p99 and then p50. */
  readonly parts: readonly number[];
  readonly text: string;
  /** The predicted value, as a fraction of the maximum. */
  readonly expected?: number | undefined;
}

interface Column {
  readonly name: string;
  readonly colour: string;
  barOf(row: MeasuredSetting): Bar;
}

/** Returns a self-contained SVG image. */
export function drawMeasured(rows: readonly MeasuredSetting[], nodes: number, heading: string): string {
  const columns = columnsFor(rows);
  const faults = [...new Set(rows.map(({ fault }) => fault))];
  const width = LEFT + NAMES + columns.length * COLUMN;
  let y = HEAD;
  const parts = columns.map(({ name }, at) => text(x(at), 46, name, 'head'));
  for (const fault of faults) {
    parts.push(text(LEFT, y + 28, `${fault}: ${describeFault(fault, nodes)}`, 'fault'));
    y += TITLE;
    for (const row of rows.filter((each) => each.fault === fault)) {
      parts.push(text(LEFT, y + 12, formatQuorumSetting(row.setting)));
      parts.push(...columns.map((column, at) => drawBar(column, column.barOf(row), x(at), y)));
      y += ROW;
    }
  }
  const height = y + 34;
  const legend =
    'N/R/W: replicas, read quorum, write quorum. Dark bar: median. Light bar: 99th percentile. Line: prediction (PBS).';
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">
<title>Latency, availability and staleness by quorum setting</title>
<style>text { font: 12px system-ui, sans-serif; fill: #1c2330 } .head, .fault { font-weight: 600 } .faint { fill: #5b6475 }</style>
<rect width="100%" height="100%" fill="#fff"/>
${text(LEFT, 22, heading, 'faint')}
${parts.join('\n')}
${text(LEFT, height - 12, legend, 'faint')}
</svg>
`;
}

function columnsFor(rows: readonly MeasuredSetting[]): readonly Column[] {
  const slowest = Math.max(
    1,
    ...rows.flatMap(({ measured: { reads, writes } }) => [reads.latencies?.p99 ?? 0, writes.latencies?.p99 ?? 0]),
  );
  const latency = (latencies: Latencies | undefined): Bar => ({
    // Logarithmic scale, starting at 0.
    parts:
      latencies === undefined ? [] : [latencies.p99, latencies.p50].map((ms) => Math.log1p(ms) / Math.log1p(slowest)),
    text: latencies === undefined ? 'none succeeded' : `${milliseconds(latencies)} ms`,
  });
  const share = (part: number): Bar => ({ parts: [part], text: percent(part) });
  return [
    { name: 'read latency', colour: '#3b74c4', barOf: ({ measured }) => latency(measured.reads.latencies) },
    { name: 'write latency', colour: '#3b74c4', barOf: ({ measured }) => latency(measured.writes.latencies) },
    { name: 'failed reads', colour: '#c21807', barOf: ({ measured }) => share(1 - measured.reads.availability) },
    { name: 'failed writes', colour: '#c21807', barOf: ({ measured }) => share(1 - measured.writes.availability) },
    {
      name: 'stale reads',
      colour: '#c77d0a',
      barOf: ({ measured, predicted }) => {
        const { reads, stale } = measured.staleness[0]!;
        const expected = predicted && 1 - predicted.routed.freshAfter(0);
        return reads === 0 ? { parts: [], text: 'none succeeded' } : { ...share(stale / reads), expected };
      },
    },
  ];
}

const x = (column: number): number => LEFT + NAMES + column * COLUMN;

function drawBar({ colour }: Column, { parts, text: figure, expected }: Bar, left: number, top: number): string {
  const bars = parts.map((part, at) => {
    const opacity = at === parts.length - 1 ? 1 : 0.35;
    return `<rect x="${left}" y="${top + 2}" width="${(part * BAR).toFixed(1)}" height="12" fill="${colour}" opacity="${opacity}"/>`;
  });
  const longest = Math.max(0, expected ?? 0, ...parts) * BAR;
  const line =
    expected === undefined
      ? ''
      : `<rect x="${(left + expected * BAR - 1).toFixed(1)}" y="${top}" width="2" height="16" fill="#1c2330"/>`;
  return `${bars.join('')}${line}${text(Math.ceil(left + longest + 6), top + 12, figure)}`;
}

function text(left: number, baseline: number, words: string, kind?: string): string {
  return `<text x="${left}" y="${baseline}"${kind === undefined ? '' : ` class="${kind}"`}>${words}</text>`;
}
