/**
 * Keys in bulk, in the form in which they are held in memory: encoded and with their fingerprints. Loading a block
 * from the disk or from a peer copies bytes, whereas a change has to be decoded, merged, encoded and hashed.
 */
import { ByteReader, BytesError, type ByteWriter } from '@quorate/patterns/base';
import { type Packed, STATE_AT } from './entry.ts';
import { KIND_NAMES, type KindName } from './kinds.ts';

/** Complete states of keys of one namespace. */
export interface PackedBlock {
  readonly namespace: string;
  readonly kind: KindName;
  readonly count: number;
  /** Records of a `PackedHashMap`, back to back. Each value is a {@link Packed}. */
  readonly records: Uint8Array;
}

export function writeBlock({ namespace, kind, records }: PackedBlock, writer: ByteWriter): void {
  writer.text(namespace);
  writer.u8(KIND_NAMES.indexOf(kind));
  writer.bytes(records);
}

/** Checks the framing of the records, but not their keys or states. Throws `BytesError`. */
export function readBlock(reader: ByteReader): PackedBlock {
  const namespace = reader.text();
  const kind = KIND_NAMES[reader.u8()];
  if (kind === undefined) throw new BytesError('unknown data type', reader.offset);
  const records = reader.bytes();
  let count = 0;
  for (const framing = new ByteReader(records); framing.remaining > 0; count++) {
    const end = framing.offset + framing.u32();
    framing.skip(framing.uint());
    if (end - framing.offset < STATE_AT) throw new BytesError('a packed record is too short', framing.offset);
    framing.skip(end - framing.offset);
  }
  return { namespace, kind, count, records };
}

/** Calls `visit` with views of each record. Throws `TypeError` for a key that is not valid UTF-8. */
export function forEachRecord(
  { records }: PackedBlock,
  visit: (key: string, packed: Packed, record: Uint8Array) => void,
): void {
  const reader = new ByteReader(records);
  while (reader.remaining > 0) {
    const start = reader.offset;
    const end = start + reader.u32();
    visit(keyAt(reader), reader.raw(end - reader.offset), records.subarray(start, end));
  }
}

function keyAt(reader: ByteReader): string {
  try {
    return reader.text();
  } catch (error) {
    throw new TypeError('the received data contains an invalid key', { cause: error });
  }
}
