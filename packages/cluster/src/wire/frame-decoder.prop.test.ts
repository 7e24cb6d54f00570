import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  FRAME_BYTES_MAX,
  FrameDecoder,
  FrameWriter,
  HANDSHAKE_BYTES_MAX,
  PREFACE,
  RecyclingMemory,
  WireError,
} from './index.ts';
import { cut, joined } from './wire.fixture.ts';

const frame = fc.record({
  kind: fc.nat(255),
  // Sizes on both sides of the threshold between copying and passing by reference.
  payload: fc.oneof(
    fc.uint8Array({ maxLength: 20 }),
    fc.constantFrom(2047, 2048, 70_000).map((n) => new Uint8Array(n).fill(n)),
  ),
});
const sizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 9 }), fc.constantFrom(1000, 65_536)), { maxLength: 5 });

interface Seen {
  readonly kind: number;
  readonly payload: Uint8Array;
}

function open(): { decoder: FrameDecoder; seen: Seen[] } {
  const seen: Seen[] = [];
  const decoder = new FrameDecoder((kind, payload) => seen.push({ kind, payload }));
  decoder.push(PREFACE);
  decoder.established();
  return { decoder, seen };
}

test('frames round-trip for any chunking of the stream', async () => {
  await fc.assert(
    fc.property(fc.array(frame, { maxLength: 6 }), sizes, (frames, chunkSizes) => {
      const writer = new FrameWriter();
      for (const { kind, payload } of frames) writer.simple(kind, payload);
      const { decoder, seen } = open();
      for (const chunk of cut(joined(writer.take()), chunkSizes)) decoder.push(chunk);
      expect(seen.length).toBe(frames.length);
      frames.forEach(({ kind, payload }, i) => {
        expect(seen[i]!.kind).toBe(kind);
        expect(Buffer.compare(seen[i]!.payload, payload)).toBe(0);
      });
    }),
  );
});

test('arbitrary chunks yield frames or a WireError, and buffer at most twice the received bytes', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), sizes, (bytes, chunkSizes) => {
      const { decoder, seen } = open();
      try {
        for (const chunk of cut(bytes, chunkSizes)) decoder.push(chunk);
      } catch (error) {
        expect(error).toBeInstanceOf(WireError);
      }
      expect(seen.reduce((sum, f) => sum + f.payload.length + 5, 0)).toBeLessThanOrEqual(bytes.length);
    }),
    { numRuns: 3000 },
  );
});

test('a frame that lies within a chunk is a view of it', () => {
  const { decoder, seen } = open();
  const chunk = new Uint8Array([3, 0, 0, 0, 9, 1, 2, 1, 0, 0, 0, 8]);
  decoder.push(chunk);
  expect(seen.map((f) => f.kind)).toEqual([9, 8]);
  expect(seen[0]!.payload.buffer).toBe(chunk.buffer);
});

test('the frame size limit is much lower before the handshake', () => {
  const length = (n: number): Uint8Array => new Uint8Array([n & 255, (n >> 8) & 255, (n >> 16) & 255, n >> 24, 1]);
  const decoder = new FrameDecoder(() => {});
  decoder.push(PREFACE);
  expect(() => decoder.push(length(HANDSHAKE_BYTES_MAX + 1))).toThrow(/1025 bytes, but the limit is 1024/);
  const { decoder: established } = open();
  established.push(length(FRAME_BYTES_MAX));
  expect(() => open().decoder.push(length(FRAME_BYTES_MAX + 1))).toThrow(WireError);
  expect(() => open().decoder.push(length(0))).toThrow(/has length 0/);
});

test('stays stopped when the sink stops it in the middle of a chunk', () => {
  const kinds: number[] = [];
  const decoder = new FrameDecoder((kind) => {
    kinds.push(kind);
    decoder.stop();
  });
  decoder.push(joined([PREFACE, new Uint8Array([1, 0, 0, 0, 7, 1, 0, 0, 0, 8])]));
  decoder.push(new Uint8Array([1, 0, 0, 0, 9]));
  expect(kinds).toEqual([7]);
});

test.each([
  ['GET / HTTP/1.1\r\n', /looks like HTTP, which is served on another port/],
  ['PRI * HTTP/2.0\r\n', /looks like HTTP\/2/],
  ['\x16\x03\x01\x02\x00', /looks like TLS/],
  ['*1\r\n$4\r\nPING\r\n', /looks like the Redis protocol/],
  ['\x01\x02\x03', /it starts with 01 02 03/],
  ['QUORATEX', /it starts with 51/],
])('names the protocol that a foreign caller appears to use: %j', (text, reason) => {
  const decoder = new FrameDecoder(() => {});
  expect(() => decoder.push(new TextEncoder().encode(text))).toThrow(reason);
});

describe('frames that span chunks', () => {
  const header = (length: number): Uint8Array => new Uint8Array([length & 255, length >> 8, 0, 0, 7]);
  const half = (n: number): Uint8Array => new Uint8Array(500).fill(n);

  test('reuse a buffer once the sink has released it', () => {
    const memory = new RecyclingMemory();
    const seen: Uint8Array[] = [];
    const copies: Uint8Array[] = [];
    const decoder = new FrameDecoder((_kind, payload) => {
      seen.push(payload);
      copies.push(payload.slice());
      decoder.release(payload);
    });
    decoder.push(PREFACE);
    decoder.established(FRAME_BYTES_MAX, memory);
    for (const n of [1, 2]) for (const piece of [header(1001), half(n), half(n + 10)]) decoder.push(piece);
    // A shorter frame reuses it too.
    for (const piece of [header(601), half(3), half(13).subarray(400)]) decoder.push(piece);
    expect(seen.map(({ buffer }) => buffer === seen[0]!.buffer)).toEqual([true, true, true]);
    expect(copies.map((copy) => [copy.length, copy[0], copy.at(-1)])).toEqual([
      [1000, 1, 11],
      [1000, 2, 12],
      [600, 3, 13],
    ]);
  });

  test('get separate buffers if they are released late or never', () => {
    const memory = new RecyclingMemory();
    const seen: Uint8Array[] = [];
    const decoder = new FrameDecoder((_kind, payload) => seen.push(payload));
    decoder.push(PREFACE);
    decoder.established(FRAME_BYTES_MAX, memory);
    for (const n of [1, 2]) {
      for (const piece of [header(1001), half(n), half(n)]) decoder.push(piece);
      decoder.release(seen.at(-1)!);
    }
    expect(seen[0]!.buffer).not.toBe(seen[1]!.buffer);
    expect(seen.map((payload) => payload[0])).toEqual([1, 2]);
  });

  test('may reuse a buffer that another connection released, but never concurrently', () => {
    const memory = new RecyclingMemory();
    const open = (): { decoder: FrameDecoder; seen: number[][] } => {
      const seen: number[][] = [];
      const decoder = new FrameDecoder((_kind, payload) => {
        seen.push([payload[0]!, payload.at(-1)!]);
        decoder.release(payload);
      });
      decoder.push(PREFACE);
      decoder.established(FRAME_BYTES_MAX, memory);
      return { decoder, seen };
    };
    const [a, b] = [open(), open()];
    for (const n of [1, 2, 3]) {
      for (const piece of [header(1001), half(n)]) a.decoder.push(piece);
      for (const piece of [header(1001), half(n + 50), half(n + 60)]) b.decoder.push(piece);
      a.decoder.push(half(n + 10));
    }
    expect([a.seen, b.seen]).toEqual([
      [
        [1, 11],
        [2, 12],
        [3, 13],
      ],
      [
        [51, 61],
        [52, 62],
        [53, 63],
      ],
    ]);
  });

  test('discards a buffer that is too large to pool', () => {
    const memory = new RecyclingMemory();
    memory.give(new Uint8Array(1024 * 1024 + 1));
    expect(memory.take(10).length).toBe(10);
    for (let n = 0; n < 20; n++) memory.give(new Uint8Array(1024 * 1024));
    const kept = Array.from({ length: 20 }, () => memory.take(10)).filter(({ length }) => length > 10);
    expect(kept.length).toBe(8);
  });
});
