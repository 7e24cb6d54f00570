import { BinaryWriter } from '@bufbuild/protobuf/wire';

/** A writer keeps its buffer, so one that has encoded more than this is not reused. */
const REUSED_BYTES_MAX = 1024 * 1024;
/** V8 keeps arrays up to this size on its heap. Copying one is cheaper than creating its `ArrayBuffer`. */
const ON_HEAP_BYTES_MAX = 64;

let idle: BinaryWriter | undefined;

/** Returns the bytes that `write` produces. */
export function written(write: (writer: BinaryWriter) => void): Buffer {
  const writer = idle ?? new BinaryWriter();
  idle = undefined;
  write(writer);
  const bytes = writer.finish();
  if (bytes.length <= REUSED_BYTES_MAX) idle = writer;
  return bytes.length <= ON_HEAP_BYTES_MAX
    ? Buffer.from(bytes)
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Writes a signed or unsigned 64-bit integer. Small values, which are the usual case, allocate no bigint. */
export function writeNumber(writer: BinaryWriter, value: number): void {
  if (value >>> 0 === value) writer.uint32(value);
  else writer.uint64(BigInt.asUintN(64, BigInt(Math.trunc(value))));
}
