import type { DiskOperationKind } from '../disk/faults.ts';

/**
 * An observable event of a world, as plain data. Observations are created only if there is an observer. They use no
 * randomness and schedule no events, so they never change a run.
 */
export type WorldObservation =
  /** A machine's process changed state. `why` is display text. */
  | {
      readonly kind: 'process';
      readonly atMs: number;
      readonly node: string;
      readonly state: 'running' | 'paused' | 'asleep' | 'down';
      readonly why: string;
      /** Set if the machine lost power, so that its connections were not closed. */
      readonly reason?: 'power-loss';
    }
  /** One direction of a link was interrupted or restored. */
  | {
      readonly kind: 'link';
      readonly atMs: number;
      readonly from: string;
      readonly to: string;
      readonly isOpen: boolean;
    }
  /** A disk is executing an operation that was submitted `tookMs` ago. */
  | {
      readonly kind: 'disk';
      readonly atMs: number;
      readonly node: string;
      readonly operation: DiskOperationKind;
      readonly path: string;
      readonly sizeBytes: number;
      readonly tookMs: number;
    };
