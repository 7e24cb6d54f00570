/** An experiment that acts on the simulated leaderless store, and reads its result from the recorded frames. */
import type { Act } from '../../data/run/acts.ts';
import type { Frame } from '../../data/run/frame.ts';
import type { ExperimentText, Result } from '../experiment.ts';

export interface DataExperiment extends ExperimentText {
  readonly kind: 'data';
  readonly nodes: number;
  /** The number of replicas of each key, or 0 for all processes. */
  readonly copies: number;
  /** When the first action may happen. */
  readonly beginsMs: number;
  /** When the experiment ends and is measured. */
  readonly endsMs: number;
  /** The verb that precedes each option's text, such as "Start". */
  readonly control: string;
  readonly options: readonly {
    readonly text: string;
    /** Returns the actions in time order, given the state at `beginsMs`. */
    act(before: Frame): readonly Act[];
  }[];
  /** The index of the option that the question is about. */
  readonly asked: number;
  /** Computes the result from the state at `beginsMs` and each change until `endsMs`. */
  read(frames: readonly Frame[]): Result;
}

export const SEED = '1';

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
