import type { DiskOperationKind } from '../disk/faults.ts';

/**
 * What can be seen of a world while it runs: plain data, made only for whoever looks. Looking draws nothing and makes no event, so a run does the same
 * whether anybody looks or not.
 */
export type WorldObservation =
  /** The one process of a machine has changed its state. `why` is for people. */
  | {
      readonly kind: 'process';
      readonly atMs: number;
      readonly node: string;
      readonly state: 'running' | 'paused' | 'asleep' | 'down';
      readonly why: string;
      /** Set if the machine lost power, so that its connections were not closed. */
      readonly reason?: 'power-loss';
    }
  /** One direction between two machines carries nothing any more, or carries again. */
  | {
      readonly kind: 'link';
      readonly atMs: number;
      readonly from: string;
      readonly to: string;
      readonly isOpen: boolean;
    }
  /** A disk's turn to do what it was asked for `tookMs` ago. */
  | {
      readonly kind: 'disk';
      readonly atMs: number;
      readonly node: string;
      readonly operation: DiskOperationKind;
      readonly path: string;
      readonly sizeBytes: number;
      readonly tookMs: number;
    };
