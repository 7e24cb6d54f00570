/** Length-prefixed records in a stream of chunks, for snapshots. */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { Codec } from '../protocol/codec.ts';

const LENGTH_BYTES = 4;
const CHUNK_BYTES_MAX = 256 * 1024;

export function* chunksOf<T>(codec: Codec<T>, value: T): Generator<Uint8Array, void> {
  const writer = new ByteWriter(4096);
  writer.u32(0);
  codec.write(writer, value);
  writer.patchU32(0, writer.length - LENGTH_BYTES);
  const frame = writer.take();
  for (let at = 0; at < frame.length; at += CHUNK_BYTES_MAX) yield frame.subarray(at, at + CHUNK_BYTES_MAX);
}

export async function* framesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const pending = new ByteWriter();
  /** The size of the frame being collected, or undefined while its length is. */
  let frameBytes: number | undefined;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const wanted = frameBytes ?? LENGTH_BYTES;
      const part = chunk.subarray(at, at + wanted - pending.length);
      pending.raw(part);
      at += part.length;
      if (pending.length < wanted) continue;
      if (frameBytes === undefined) frameBytes = new ByteReader(pending.take()).u32();
      else {
        frameBytes = undefined;
        yield pending.take();
      }
    }
  }
  if (frameBytes !== undefined || pending.length > 0) throw new BytesError('the snapshot is truncated', pending.length);
}
