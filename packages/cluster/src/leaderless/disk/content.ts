/** The interface between the log and snapshot machinery and the data that it stores. */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { GroupId } from '../../storage/index.ts';

export type Write = (to: ByteWriter) => void;

/** The format of log entries and snapshot parts. Format 1 has only changes, and format 2 adds packed blocks. */
export const FORMAT: number = 2;

export interface ReadMode {
  readonly format: number;
  /** Whether the parts are a complete history, in order. If not, they must be merged with what is already there. */
  readonly isComplete: boolean;
}

export interface Content {
  /** Identifies this content in the log and among the snapshots. It never changes. */
  readonly group: GroupId;
  /** Applies one log entry or snapshot part. */
  read(from: ByteReader, mode: ReadMode): void;
  /** The pieces of a snapshot. The content may change between pieces, because the log records those changes too. */
  pieces(): Iterable<Write>;
}

/** Starts a log entry or snapshot part. */
export function beginPart(sizeBytes: number = 1024): ByteWriter {
  const writer = new ByteWriter(sizeBytes);
  writer.u8(FORMAT);
  return writer;
}

/** Applies a log entry or snapshot part. Throws `BytesError` if it is invalid or in an unknown format. */
export function readInto(content: Pick<Content, 'read'>, bytes: Uint8Array, isComplete: boolean): void {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format < 1 || format > FORMAT)
    throw new BytesError(`format ${format}, and this release reads up to ${FORMAT}: use the release that wrote it`, 0);
  content.read(reader, { format, isComplete });
}
