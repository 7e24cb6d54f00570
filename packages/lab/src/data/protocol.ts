/** What the page and its worker say to each other. */
import type { DataLink } from './link.ts';
import type { Frame, Sentence } from './run/frame.ts';

export type ToDataWorker =
  /** Another run takes the place of the one before. The page knows what there was until `knownMs`. */
  | { readonly kind: 'begin'; readonly run: number; readonly link: DataLink; readonly knownMs: number }
  | { readonly kind: 'advance'; readonly untilMs: number };

export type FromDataWorker =
  | {
      readonly run: number;
      readonly untilMs: number;
      readonly frames: readonly Frame[];
      readonly told: readonly Sentence[];
      /** One after each step, of which the last ends at `untilMs`. */
      readonly digests: readonly string[];
    }
  | { readonly run: number; readonly error: string };
