/** Messages between the CRDT simulation's page and its worker. */
import type { DataLink } from './link.ts';
import type { Frame, LogLine } from './run/frame.ts';

export type ToDataWorker =
  /** Replaces the current run. The page already has the frames up to `knownMs`. */
  | { readonly kind: 'begin'; readonly run: number; readonly link: DataLink; readonly knownMs: number }
  | { readonly kind: 'advance'; readonly untilMs: number };

export type FromDataWorker =
  | {
      readonly run: number;
      readonly untilMs: number;
      readonly frames: readonly Frame[];
      readonly events: readonly LogLine[];
      /** The digest after each step. The last is the one at `untilMs`. */
      readonly digests: readonly string[];
    }
  | { readonly run: number; readonly error: string };
