/** How the output of a run is stored, and how a reader names its place in it. */
import type { WorkflowCallId } from '@quorate/patterns/workflow';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';

/** One execution of a step's callback. */
export interface OutputSource {
  readonly call: WorkflowCallId;
  readonly key: string;
  readonly attempt: number;
  /** Set if the source has a single chunk, which only withdraws the earlier chunks of that attempt. */
  readonly isReset?: true | undefined;
}

/** Consecutive chunks of one source. Each is packed by `Values`. */
export interface OutputPart extends OutputSource {
  /** The number of chunks that the source has emitted before these. */
  readonly index: number;
  readonly chunks: readonly { readonly value?: unknown }[];
}

/** A position of the output, and the total size of the chunks and records before it. */
export type OutputMark = readonly [position: number, sizeBytes: number];

/** The last record has all that the next writer needs, so that it never reads the others. */
export interface OutputRecord {
  readonly position: number;
  /**
   * A random id, which tells the record from one that takes its position after a failover, or in a later run with the
   * same id.
   */
  readonly id: string;
  /** The `id` of the record before it. */
  readonly follows?: string | undefined;
  /** The places at which the output can be cut. The first is the place of the oldest record that is kept. */
  readonly marks: readonly OutputMark[];
  /** The total size of the records before it. */
  readonly bytesBefore: number;
  /** The latest sources of the other steps that have emitted chunks and have not ended. */
  readonly open: readonly OutputSource[];
  readonly parts: readonly OutputPart[];
}

/** The place after a chunk. */
export interface OutputPlace extends Pick<OutputRecord, 'position' | 'id'> {
  /** The number of the record's chunks that come before it. Undefined if all do. */
  readonly count?: number | undefined;
}

export const placeText = ({ position, id, count }: OutputPlace): string =>
  count === undefined ? `${position}-${id}` : `${position}-${id}-${count}`;

export function placeOf(text: string): OutputPlace {
  const match = typeof text === 'string' ? /^(\d{1,9})-([0-9a-f]{8})(?:-(\d{1,9}))?$/.exec(text) : null;
  if (match === null) throw invalid(`after must be the position of a chunk of the output, not ${shown(text)}`);
  return { position: Number(match[1]), id: match[2]!, count: match[3] === undefined ? undefined : Number(match[3]) };
}
