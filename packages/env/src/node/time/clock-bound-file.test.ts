import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Instant } from '@quorate/patterns/base';
import { uncertaintyAt } from '@quorate/patterns/time';
import { expect, test } from 'vitest';
import { parseChronyTracking, parseClockBound, readClockBoundFile, readClockPair } from './clock-bound-file.ts';

interface Fields {
  magic?: number;
  version?: number;
  generation?: number;
  status?: number;
}

/** ClockBound, format 2: bound 250 µs as of 1,000 s, void after 2,000 s, drift 50 ppm. */
function file({ magic = 0x414d_5a4e, version = 2, generation = 8, status = 1 }: Fields = {}): Buffer {
  const bytes = Buffer.alloc(72);
  bytes.writeUInt32LE(magic, 0);
  bytes.writeUInt32LE(0x4342_0200, 4);
  bytes.writeUInt32LE(72, 8);
  bytes.writeUInt16LE(version, 12);
  bytes.writeUInt16LE(generation, 14);
  bytes.writeBigInt64LE(1000n, 16);
  bytes.writeBigInt64LE(500_000_000n, 24);
  bytes.writeBigInt64LE(2000n, 32);
  bytes.writeBigInt64LE(250_000n, 48);
  bytes.writeUInt32LE(50_000, 64);
  bytes.writeInt32LE(status, 68);
  return bytes;
}
const clocks = { systemMs: 1_001_500, now: Instant.of(7000) };

test("converts a ClockBound file to a bound on the environment's clock", () => {
  const bound = parseClockBound(file(), clocks);
  expect(bound).toEqual({ asOf: 6000, voidAfter: 1_005_500, boundMs: 0.25, driftPpm: 50 });
  expect(uncertaintyAt(bound, 10_000, clocks.now)).toMatchObject({ kind: 'bounded', earliestMs: 9999.7 });
  expect(parseClockBound(file({ status: 2 }), clocks)).toBeDefined();
});

test('returns no bound for an invalid or untrusted file', () => {
  const untrusted = [{ status: 0 }, { status: 3 }, { generation: 7 }, { generation: 0 }, { version: 3 }, { magic: 1 }];
  for (const fields of untrusted) expect(parseClockBound(file(fields), clocks)).toBeUndefined();
  expect(parseClockBound(file().subarray(0, 71), clocks)).toBeUndefined();
});

/** A complete format 2 file with disruption tracking enabled and the given marker. */
function marked(marker: bigint): Buffer {
  const bytes = Buffer.concat([file(), Buffer.from([1, 0, 0, 0, 0, 0, 0, 0])]);
  bytes.writeUInt32LE(80, 8);
  bytes.writeBigUInt64LE(marker, 56);
  return bytes;
}

function vmClock({ marker = 5n, sequence = 2, magic = 0x4b4c_4356 } = {}): Buffer {
  const bytes = Buffer.alloc(104);
  bytes.writeUInt32LE(magic, 0);
  bytes.writeUInt32LE(104, 4);
  bytes.writeUInt16LE(1, 8);
  bytes.writeUInt32LE(sequence, 12);
  bytes.writeBigUInt64LE(marker, 16);
  return bytes;
}

test('a file with disruption tracking is valid only while the VMClock marker matches', () => {
  expect(parseClockBound(marked(5n), clocks)).toBeUndefined();
  expect(parseClockBound(marked(5n), clocks, 4n)).toBeUndefined();
  expect(parseClockBound(marked(5n), clocks, 5n)).toMatchObject({ boundMs: 0.25 });
  const directory = mkdtempSync(join(tmpdir(), 'quorate-clock-'));
  const [path, device] = [join(directory, 'shm0'), join(directory, 'vmclock0')];
  writeFileSync(path, marked(5n));
  expect(readClockBoundFile(path, clocks, device)).toBeUndefined();
  for (const wrong of [{ marker: 6n }, { sequence: 3 }, { magic: 1 }]) {
    writeFileSync(device, vmClock(wrong));
    expect(readClockBoundFile(path, clocks, device)).toBeUndefined();
  }
  writeFileSync(device, vmClock());
  expect(readClockBoundFile(path, clocks, device)).toMatchObject({ boundMs: 0.25 });
  rmSync(directory, { recursive: true });
});

test('parses format 1, which has no marker and different offsets', () => {
  const bytes = file({ version: 1 });
  expect(parseClockBound(bytes, clocks)).toBeUndefined();
  bytes.writeUInt32LE(25_000, 56);
  bytes.writeInt32LE(1, 64);
  bytes.writeInt32LE(0, 68);
  expect(parseClockBound(bytes, clocks)).toEqual({ asOf: 6000, voidAfter: 1_005_500, boundMs: 0.25, driftPpm: 25 });
});

test('returns no bound for an impossible drift or bound', () => {
  const [drifting, negative, short] = [file(), file(), file()];
  drifting.writeUInt32LE(1_000_000_000, 64);
  negative.writeBigInt64LE(-1n, 48);
  short.writeUInt32LE(16, 8);
  for (const bytes of [drifting, negative, short]) expect(parseClockBound(bytes, clocks)).toBeUndefined();
});

test('reads the file from disk, and returns no bound if it is missing', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-clock-'));
  const path = join(directory, 'shm0');
  expect(readClockBoundFile(path, clocks)).toBeUndefined();
  writeFileSync(path, file());
  expect(readClockBoundFile(path, clocks)).toMatchObject({ boundMs: 0.25 });
  writeFileSync(path, 'short');
  expect(readClockBoundFile(path, clocks)).toBeUndefined();
  rmSync(directory, { recursive: true });
  expect(readClockPair().systemMs).toBeGreaterThan(0);
});

const line =
  'A9FEA97B,169.254.169.123,4,1700000000.123,-0.000012000,-0.000001,0.000010,-5.1,0.001,0.02,0.000400000,0.000030000,16.1,Normal\n';

test('chrony: |system time| + root dispersion + root delay / 2', () => {
  const bound = parseChronyTracking(line, Instant.of(100));
  expect(bound?.boundMs).toBeCloseTo(0.242, 9);
  expect(bound).toMatchObject({ asOf: 100, voidAfter: 60_100, driftPpm: 50 });
  expect(parseChronyTracking(line, Instant.of(0), { driftPpm: 1, validMs: 5 })).toMatchObject({
    driftPpm: 1,
    voidAfter: 5,
  });
});

test('chrony: returns no bound if unsynchronised or malformed', () => {
  const parse = (text: string) => parseChronyTracking(text, Instant.of(0));
  expect(parse(line.replace('Normal', 'Not synchronised'))).toBeUndefined();
  expect(parse(line.replace('0.000400000', ''))).toBeUndefined();
  expect(parse(line.replace('0.000400000', 'x'))).toBeUndefined();
  expect(parse(line.replace('Normal', 'Invalid'))).toBeUndefined();
  expect(parse(line.replace('0.000400000', '-0.5'))).toBeUndefined();
  expect(parse(line.replace('Normal', 'Insert second'))).toBeDefined();
  expect(parse('506 Cannot talk to daemon')).toBeUndefined();
});

test('chrony: returns no bound in local mode, but does for a server with the same reference id', () => {
  const local = line.replace('A9FEA97B,169.254.169.123', '7F7F0101,');
  expect(parseChronyTracking(local, Instant.of(0))).toBeUndefined();
  expect(parseChronyTracking(local.replace(',,', ',127.127.1.1,'), Instant.of(0))).toBeDefined();
});
