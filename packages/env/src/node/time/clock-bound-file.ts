/**
 * Reads the error bound of this machine's clock from a time daemon: the shared-memory file of AWS ClockBound (formats 1
 * and 2), or the output of `chronyc -c tracking`. The result is input for `uncertaintyAt` in @quorate/patterns/time.
 * Undefined means that the bound is unknown, and an operation that needs one must fail.
 */
import { Instant } from '@quorate/patterns/base';
import { boundOfChrony, type ClockErrorBound } from '@quorate/patterns/time';
import { monotonicNow } from './clock.ts';
import { readFirstBytes, readVmClockMarker } from './vm-clock.ts';

/** Location of the ClockBound file since version 2.0, and in earlier versions. */
const PATHS = ['/var/run/clockbound/shm0', '/var/run/clockbound/shm'] as const;
const MAGIC = [0x414d_5a4e, 0x4342_0200] as const;
const HEADER_BYTES = 16;
/** Length up to and including the disruption flag, the last field of format 2. */
const FILE_BYTES = 73;
/** Field offsets by format. Format 2 inserted the disruption marker after the bound. */
const LAYOUTS: Readonly<Record<number, { readonly drift: number; readonly status: number }>> = {
  1: { drift: 56, status: 64 },
  2: { drift: 64, status: 68 },
};
const MARKER_AT = 56;
const MARKED_AT = 72;
/** The two statuses with a known error bound. The others are "unknown" and "disrupted". */
const STATUS_SYNCHRONIZED = 1;
const STATUS_FREE_RUNNING = 2;
/** A drift of this many parts per billion or more indicates invalid data. */
const DRIFT_END = 1_000_000_000;
/** Read attempts, in case the daemon is writing. It writes once a second, and a write takes nanoseconds. */
const ATTEMPTS = 10;

/** Simultaneous readings of the system's monotonic clock (used in the file, in milliseconds) and the `Env` clock. */
export interface ClockPair {
  readonly systemMs: number;
  readonly now: Instant;
}

/**
 * Reads both clocks. `CLOCK_MONOTONIC` is never behind the coarse clock used in the file, so the age of a bound can be
 * overestimated but not underestimated.
 */
export function readClockPair(): ClockPair {
  const now = monotonicNow();
  return { systemMs: Number(process.hrtime.bigint()) / 1e6, now };
}

/**
 * Reads the ClockBound file. Returns undefined if it is missing, has an unknown format, was being written on every
 * attempt, or reports an untrusted clock. If the daemon tracks clock disruptions such as live migration, the device at
 * `vmClockPath` is checked for a disruption since the file was written.
 */
export function readClockBoundFile(
  path?: string,
  clocks?: ClockPair,
  vmClockPath: string = '/dev/vmclock0',
): ClockErrorBound | undefined {
  const bytes = path === undefined ? (readWhole(PATHS[0]) ?? readWhole(PATHS[1])) : readWhole(path);
  if (bytes === undefined) return undefined;
  // Read the clocks after the file, so that the file's timestamp is not in the future.
  return parseClockBound(bytes, clocks ?? readClockPair(), readVmClockMarker(vmClockPath));
}

/**
 * Parses the little-endian contents of a ClockBound file. Returns undefined in the same cases as `readClockBoundFile`,
 * and if the generation is odd (a write is in progress). `vmClockMarker` is the VMClock disruption marker, read no
 * earlier than the file. A file with the disruption flag set is valid only if its marker matches.
 */
export function parseClockBound(
  bytes: Uint8Array,
  clocks: ClockPair,
  vmClockMarker?: bigint,
): ClockErrorBound | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  // The protocol specification and the daemon disagree on the byte order of the magic number.
  if (![true, false].some((little) => MAGIC.every((word, at) => view.getUint32(4 * at, little) === word)))
    return undefined;
  const [version, generation] = [view.getUint16(12, true), view.getUint16(14, true)];
  const layout = LAYOUTS[version];
  if (layout === undefined || generation % 2 !== 0 || generation === 0) return undefined;
  if (Math.min(bytes.length, view.getUint32(8, true)) < MARKED_AT) return undefined;
  const status = view.getInt32(layout.status, true);
  if (status !== STATUS_SYNCHRONIZED && status !== STATUS_FREE_RUNNING) return undefined;
  const isMarked = version > 1 && bytes.length > MARKED_AT && view.getUint8(MARKED_AT) !== 0;
  if (isMarked && view.getBigUint64(MARKER_AT, true) !== vmClockMarker) return undefined;
  const driftPpb = view.getUint32(layout.drift, true);
  const boundMs = Number(view.getBigInt64(48, true)) / 1e6;
  if (driftPpb >= DRIFT_END || boundMs < 0) return undefined;
  const instant = (offset: number): Instant => {
    const ms = Number(view.getBigInt64(offset, true)) * 1000 + Number(view.getBigInt64(offset + 8, true)) / 1e6;
    return Instant.of(clocks.now + (ms - clocks.systemMs));
  };
  return { asOf: instant(16), voidAfter: instant(32), boundMs, driftPpm: driftPpb / 1000 };
}

/** chrony's reference id when it serves its own unsynchronised time (`local` mode). The error is then unknown. */
const LOCAL_REFERENCE = '7F7F0101';
/** Leap statuses of a synchronised clock. The remaining two mean "not synchronised" and "invalid". */
const SYNCHRONISED: ReadonlySet<string> = new Set(['Normal', 'Insert second', 'Delete second']);

/**
 * Parses one line of `chronyc -c tracking`, requested at `askedAt`. The bound is valid for `validMs` (default 60,000).
 * Returns undefined if the line is malformed, or if chrony is unsynchronised or in `local` mode. chrony's skew is only
 * an estimate, so the caller supplies `driftPpm`; the default of 50 is safe for a quartz oscillator.
 */
export function parseChronyTracking(
  line: string,
  askedAt: Instant,
  options: { driftPpm?: number; validMs?: number } = {},
): ClockErrorBound | undefined {
  const { driftPpm = 50, validMs = 60_000 } = options;
  const fields = line.trim().split(',');
  if (fields.length !== 14 || !SYNCHRONISED.has(fields[13]!)) return undefined;
  // A server at 127.127.1.1 has the same reference id, but also has a name.
  if (fields[0]!.toUpperCase() === LOCAL_REFERENCE && fields[1] === '') return undefined;
  const [systemTimeSeconds, rootDelaySeconds, rootDispersionSeconds] = [4, 10, 11].map((at) =>
    decimal(fields[at]!),
  ) as [number, number, number];
  const boundMs = boundOfChrony({ systemTimeSeconds, rootDelaySeconds, rootDispersionSeconds });
  if (!Number.isFinite(boundMs) || rootDelaySeconds < 0 || rootDispersionSeconds < 0) return undefined;
  return { asOf: askedAt, voidAfter: Instant.add(askedAt, validMs), boundMs, driftPpm };
}

/** Parses a decimal strictly. `Number('')` is 0, which would claim a perfect clock. */
function decimal(text: string): number {
  return /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
}

/** Reads a consistent copy of the file: two identical reads with an even generation. */
function readWhole(path: string): Buffer | undefined {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const before = readFirstBytes(path, FILE_BYTES);
    const after = readFirstBytes(path, FILE_BYTES);
    if (before === undefined || after === undefined || after.length < HEADER_BYTES) return undefined;
    if (before.equals(after) && after.readUInt16LE(14) % 2 === 0) return after;
  }
  return undefined;
}
