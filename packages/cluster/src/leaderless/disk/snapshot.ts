/**
 * Snapshots, which allow the log to be truncated. They are fuzzy: writes continue while one is taken. That is safe
 * because those writes are also in the log, and replaying them gives the same result.
 */
import { BytesError } from '@quorate/patterns/base';
import type { SnapshotReader, SnapshotWriter } from '../../storage/index.ts';
import { beginPart, type Content } from './content.ts';

/** The size of a part. The event loop can run between parts. */
const PART_BYTES = 128 * 1024;
const LENGTH_BYTES = 4;

/** Writes each part preceded by its length. Resolves with the total number of bytes. */
export async function writeParts(content: Content, writer: SnapshotWriter): Promise<number> {
  let part = beginPart(2 * PART_BYTES);
  let sizeBytes = 0;
  const write = async (): Promise<void> => {
    const bytes = part.take();
    part = beginPart(2 * PART_BYTES);
    const length = new DataView(new ArrayBuffer(LENGTH_BYTES));
    length.setUint32(0, bytes.length, true);
    await writer.write(new Uint8Array(length.buffer));
    await writer.write(bytes);
    sizeBytes += LENGTH_BYTES + bytes.length;
  };
  for (const piece of content.pieces()) {
    piece(part);
    if (part.length >= PART_BYTES) await write();
  }
  await write();
  return sizeBytes;
}

export async function* partsIn(reader: SnapshotReader): AsyncGenerator<Uint8Array> {
  for (let position = 0; position < reader.sizeBytes;) {
    const length = await readAll(reader, position, LENGTH_BYTES);
    const bytes = new DataView(length.buffer).getUint32(0, true);
    yield await readAll(reader, position + LENGTH_BYTES, bytes);
    position += LENGTH_BYTES + bytes;
  }
}

/** A single read stops at the end of a chunk. */
async function readAll(reader: SnapshotReader, position: number, lengthBytes: number): Promise<Uint8Array> {
  const all = new Uint8Array(lengthBytes);
  for (let filled = 0; filled < lengthBytes;) {
    const bytes = await reader.read(position + filled, lengthBytes - filled);
    if (bytes.length === 0) throw new BytesError('the last part of a snapshot is truncated', position + filled);
    all.set(bytes, filled);
    filled += bytes.length;
  }
  return all;
}
