/** Messages between the Raft simulation's page and its worker. */
import type { CoreObservation } from '@quorate/scenarios/core';
import type { LabLink } from '../link/lab-link.ts';

/** The simulation stops at multiples of this to take its digest and to apply interventions. */
export const STEP_MS = 10;

export type ToWorker =
  /** Replaces the current run. The page already has the first `known` observations, up to `knownMs`. */
  | {
      readonly kind: 'begin';
      readonly run: number;
      readonly link: LabLink;
      readonly known: number;
      readonly knownMs: number;
    }
  | { readonly kind: 'advance'; readonly untilMs: number };

/**
 * A request to minimise the faults of a failing run. It occupies the worker until it is done, so use a separate one.
 */
export interface Minimise {
  readonly kind: 'minimise';
  readonly link: LabLink;
}

export interface Slice {
  readonly run: number;
  readonly observations: readonly CoreObservation[];
  /** The steps completed since the previous slice. */
  readonly steps: readonly Step[];
  readonly isOver: boolean;
}

export interface Step {
  readonly atMs: number;
  readonly digest: string;
  /** The number of observations since the start of the run. */
  readonly seen: number;
}

export type FromWorker = Slice | { readonly run: number; readonly error: string };

/** Progress of a fault minimisation. */
export interface MinimiseProgress {
  readonly runs: number;
  /** The number of faults in the smallest failing set so far. */
  readonly left: number;
  readonly of: number;
  /** Set when the search is done: the indexes of the faults that are not needed. */
  readonly without?: readonly number[];
}
