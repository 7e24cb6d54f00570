/** Encodes and decodes a lease's status in slices, because it can list many keys. See also `writeLeaseStatus`. */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { CoreError } from '../../../protocol/errors.ts';
import { readLeaseId, writeLeaseId } from '../../../protocol/lease-id.ts';
import type { LeaseStatus } from '../../../protocol/statuses.ts';
import { Cost, type Sliced, unitsOfBytes, WorkMeter } from '../../machine/work-meter.ts';
import { malformedAnswer } from './leader-rpc.ts';

/** The most bytes that the status takes without keys, and that a key's length takes. */
const HEAD_BYTES_MAX = 40;
const LENGTH_BYTES_MAX = 4;

/** `keys` are bytes or binary strings. */
export function* encodeLeaseStatus(
  status: Omit<LeaseStatus, 'keys'>,
  keys: readonly (string | Uint8Array)[],
): Sliced<Uint8Array> {
  const meter = new WorkMeter();
  let bytes = HEAD_BYTES_MAX;
  for (const key of keys) {
    bytes += LENGTH_BYTES_MAX + key.length;
    if (meter.spend(Cost.visit)) yield meter.nextSlice();
  }
  const writer = new ByteWriter(bytes);
  writeLeaseId(writer, status.id);
  writer.int(status.grantedSeconds);
  writer.int(status.remainingSeconds);
  writer.uint(keys.length);
  for (const key of keys) {
    if (typeof key === 'string') writer.binary(key);
    else writer.bytes(key);
    if (meter.spend(Cost.copy + unitsOfBytes(key.length))) yield meter.nextSlice();
  }
  return writer.take();
}

export function* decodeLeaseStatus(bytes: Uint8Array): Sliced<LeaseStatus | CoreError> {
  const meter = new WorkMeter();
  const reader = new ByteReader(bytes);
  try {
    const [id, grantedSeconds, remainingSeconds] = [readLeaseId(reader), reader.int(), reader.int()];
    const keys: Uint8Array[] = [];
    for (let left = reader.count(); left > 0; left--) {
      keys.push(reader.bytes());
      if (meter.spend(Cost.copy)) yield meter.nextSlice();
    }
    return { id, grantedSeconds, remainingSeconds, keys };
  } catch (error) {
    if (error instanceof BytesError) return malformedAnswer(error.message);
    throw error;
  }
}
