import { type DecodedCommand, decodeCommand } from '@quorate/cluster/core/codec';
import { ByteReader } from '@quorate/patterns/base';

/** Visits the commands in one log entry, in order. */
export function forEachCommand(data: Uint8Array, visit: (command: DecodedCommand) => void): void {
  const reader = new ByteReader(data);
  while (reader.remaining > 0) {
    const length = reader.count();
    const start = reader.offset;
    reader.skip(length);
    visit(decodeCommand(data.subarray(start, start + length)));
  }
}
