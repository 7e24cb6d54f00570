/** Reads the VMClock device, through which a hypervisor reports clock disruptions (migration, snapshot restore). */
import { closeSync, openSync, readSync } from 'node:fs';

const MAGIC = 0x4b4c_4356;
const VERSION = 1;
const SEQUENCE_AT = 12;
const MARKER_AT = 16;
const BYTES = 24;
const ATTEMPTS = 10;

/** Returns a number that changes on every disruption, or undefined if the device is missing or unreadable. */
export function readVmClockMarker(path: string): bigint | undefined {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const before = readFirstBytes(path, BYTES);
    const after = readFirstBytes(path, BYTES);
    if (before === undefined || after === undefined || after.length < BYTES) return undefined;
    if (after.readUInt32LE(0) !== MAGIC || after.readUInt16LE(8) !== VERSION) return undefined;
    // The sequence number is odd while an update is in progress.
    if (before.equals(after) && after.readUInt32LE(SEQUENCE_AT) % 2 === 0) return after.readBigUInt64LE(MARKER_AT);
  }
  return undefined;
}

/** Reads up to `count` bytes from the start of a file or device. Returns undefined on failure. */
export function readFirstBytes(path: string, count: number): Buffer | undefined {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch {
    return undefined;
  }
  try {
    const bytes = Buffer.alloc(count);
    return bytes.subarray(0, readSync(file, bytes, 0, count, 0));
  } catch {
    return undefined;
  } finally {
    closeSync(file);
  }
}
