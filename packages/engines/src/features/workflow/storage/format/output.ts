/** How the output of a run is stored, and how a reader names its place in it. */
import type { WorkflowCallId } from '@quorate/patterns/workflow';
import { invalid, shown } from '../../../../runtime/errors/engine-error.ts';

/** Identifies the attempt of a step that has emitted some output chunks. */
export interface OutputSource {
  readonly call: WorkflowCallId;
  readonly key: string;
  readonly attempt: number;
  /**
   * Set if this source is not a real attempt, but a marker with one empty chunk. The marker tells readers to discard
   * the step's earlier chunks.
   */
  readonly isReset?: true | undefined;
}

/** Consecutive chunks from one attempt of a step. Each chunk has been encoded with `Values.pack()`. */
export interface OutputPart extends OutputSource {
  /** The number of chunks that the source has emitted before these. */
  readonly index: number;
  readonly chunks: readonly { readonly value?: unknown }[];
}

/** A position in the output, and the total size in bytes of the records before it. */
export type OutputMark = readonly [position: number, sizeBytes: number];

/**
 * One stored record of a run's output. It has all the state that a writer needs, so that a new writer reads only the
 * last record.
 */
export interface OutputRecord {
  readonly position: number;
  /**
   * A random id. It lets a reader notice that another record has taken this position, after a failover or in a later
   * run with the same id.
   */
  readonly id: string;
  /** The `id` of the record before it. */
  readonly follows?: string | undefined;
  /**
   * The points at which the output can be trimmed, oldest first. Trimming drops all records before a mark. The first
   * mark is at the oldest record that is still kept.
   */
  readonly marks: readonly OutputMark[];
  /** The total size of the records before it. */
  readonly bytesBefore: number;
  /**
   * The unfinished steps that have chunks in earlier records but none in this record. Each element identifies the
   * latest attempt of its step that has emitted chunks.
   */
  readonly open: readonly OutputSource[];
  readonly parts: readonly OutputPart[];
}

export const outputRecordOf = (text: string): OutputRecord => JSON.parse(text);

/** A reader's place in the output, just after a chunk. */
export interface OutputPlace extends Pick<OutputRecord, 'position' | 'id'> {
  /** How many of the record's chunks come before this place. Undefined if all of them do. */
  readonly count?: number | undefined;
}

export const placeText = ({ position, id, count }: OutputPlace): string =>
  count === undefined ? `${position}-${id}` : `${position}-${id}-${count}`;

export function placeOf(text: string): OutputPlace {
  const match = typeof text === 'string' ? /^(\d{1,9})-([0-9a-f]{8})(?:-(\d{1,9}))?$/.exec(text) : null;
  if (match === null) throw invalid(`after must be the position of a chunk of the output, not ${shown(text)}`);
  return { position: Number(match[1]), id: match[2]!, count: match[3] === undefined ? undefined : Number(match[3]) };
}
