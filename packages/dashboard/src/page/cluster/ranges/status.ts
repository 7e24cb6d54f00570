import type { RangeStatus, RangesStatus } from '@quorate/cluster/ranges';

/** The response of `/ranges`. */
export interface RangesPage extends RangesStatus {
  readonly ranges: readonly RangeRow[];
}

export interface RangeRow extends RangeStatus {
  /** The first key, as a tuple. Absent for the first range. */
  readonly startKey?: string;
  /** The first key of the next range. Absent for the last range. */
  readonly endKey?: string;
}
