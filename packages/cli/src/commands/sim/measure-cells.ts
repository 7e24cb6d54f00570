/** The measurements of one quorum setting under one fault, which are printed as a table row or as JSON. */
import {
  formatQuorumSetting,
  type Latencies,
  type Measured,
  type MeasuredFault,
  type Predictions,
  type QuorumSetting,
} from '@quorate/scenarios/store';

export interface MeasuredSetting {
  readonly setting: QuorumSetting;
  readonly fault: MeasuredFault;
  readonly measured: Measured;
  readonly predicted: Predictions | undefined;
}

export const HEADS: readonly string[] = [
  'N/R/W',
  'READ MS',
  'WRITE MS',
  'READS OK',
  'WRITES OK',
  'STALE',
  'PBS',
  '+10 MS',
  'PBS',
  'CONVERGED',
];
/** The table shows staleness for reads that start this many milliseconds after a write. */
const SHOWN_AFTER_MS = [0, 10];
const NONE = '–';

export function cellsOf({ setting, measured, predicted }: MeasuredSetting): string[] {
  const { reads, writes, staleness, convergedMs } = measured;
  const stale = SHOWN_AFTER_MS.flatMap((afterMs) => {
    const seen = staleness.find((figures) => figures.afterMs === afterMs)!;
    return [
      seen.reads === 0 ? NONE : percent(seen.stale / seen.reads),
      predicted === undefined ? NONE : percent(1 - predicted.routed.freshAfter(afterMs)),
    ];
  });
  return [
    formatQuorumSetting(setting),
    reads.latencies === undefined ? NONE : milliseconds(reads.latencies),
    writes.latencies === undefined ? NONE : milliseconds(writes.latencies),
    percent(reads.availability),
    percent(writes.availability),
    ...stale,
    convergedMs === undefined ? 'never' : duration(convergedMs),
  ];
}

export function milliseconds({ p50, p99 }: Latencies): string {
  return [p50, p99].map((ms) => ms.toFixed(ms < 100 ? 1 : 0)).join(' / ');
}

function duration(ms: number): string {
  return ms < 1000 ? `${Math.ceil(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

/** Formats a fraction as a percentage. Only exactly 0 and 1 are shown as 0 % and 100 %. */
export function percent(share: number): string {
  if (share === 0 || share === 1) return `${share * 100} %`;
  return `${Math.min(99.9, Math.max(0.1, share * 100)).toFixed(1)} %`;
}

export function jsonOf({ setting, fault, measured, predicted }: MeasuredSetting): unknown {
  const staleness = measured.staleness.map((figures) => {
    const stale = (theory: Predictions[keyof Predictions]): number => 1 - theory.freshAfter(figures.afterMs);
    return {
      ...figures,
      ...(predicted && { predicted: stale(predicted.routed), asPublished: stale(predicted.published) }),
    };
  });
  return { ...setting, fault, ...measured, staleness };
}
