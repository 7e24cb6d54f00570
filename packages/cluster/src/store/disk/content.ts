/** What is on the disk, as far as the disk itself is concerned: something that is read from bytes, and written as such. */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { GroupId } from '../../storage/index.ts';

export type Write = (to: ByteWriter) => void;

export interface Content {
  /** Its place in the log and among the snapshots, for all time. */
  readonly group: GroupId;
  /** Of what stands in an entry of the log and in a part of a snapshot. A release reads this one and the one before it. */
  readonly version: number;
  /** Takes what stands in one of them. */
  read(from: ByteReader): void;
  /** All that there is. Nothing comes between what one piece says; between two of them it may change, for the log says it again. */
  pieces(): Iterable<Write>;
}

export function begun({ version }: Content): ByteWriter {
  const writer = new ByteWriter(1024);
  writer.u8(version);
  return writer;
}

/** Throws `BytesError` for what this release does not know. */
export function readInto(content: Pick<Content, 'version' | 'read'>, bytes: Uint8Array): void {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== content.version)
    throw new BytesError(
      `format ${version}, and this release reads ${content.version}: use the release that wrote it`,
      0,
    );
  content.read(reader);
}
