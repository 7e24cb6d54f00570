import { describe, expect, test } from 'vitest';
import { brief, record, SegmentBuilder, scan } from './segment.fixture.ts';

/** Three batches: of one sector, of five, of one. */
const three = () =>
  new SegmentBuilder().batch(record(1, 30)).batch(record(1, 900), record(2, 1100)).batch(record(2, 5));

function zeroed(bytes: Uint8Array, from: number, to: number): Uint8Array {
  return bytes.slice().fill(0, from, to);
}

function flipped(bytes: Uint8Array, at: number): Uint8Array {
  const copy = bytes.slice();
  copy[at]! ^= 0x10;
  return copy;
}

describe('a segment as it was written', () => {
  test('is clean, and all records are found in order', () => {
    const builder = three();
    const found = scan(builder.bytes());
    expect(found).toMatchObject({
      verdict: { kind: 'clean' },
      torn: false,
      validBytes: builder.end,
      sequence: 13,
      healed: 0,
      records: [record(1, 30), record(1, 900), record(2, 1100), record(2, 5)],
      damages: [],
    });
  });

  test('may have no batches, and no free space after the last', () => {
    expect(scan(new SegmentBuilder().bytes(0))).toMatchObject({
      verdict: { kind: 'clean' },
      validBytes: 512,
      sequence: 10,
    });
    expect(scan(three().bytes(0))).toMatchObject({ verdict: { kind: 'clean' }, sequence: 13 });
  });

  test('batches start and end on sectors, and may hold large bodies, empty bodies and sectors of zeros', () => {
    const zeros = { kind: 9, stream: 5, note: '', body: new Uint8Array(5000) };
    const empty = { kind: 255, stream: 2 ** 40, note: 'x'.repeat(200), body: new Uint8Array(0) };
    const builder = new SegmentBuilder().batch(zeros, empty).batch(record(3, 100_000)).batch();
    for (const offset of builder.offsets) expect(offset % 512).toBe(0);
    const found = scan(builder.bytes());
    expect(found.verdict).toEqual({ kind: 'clean' });
    expect(brief(found.records)).toEqual(brief([zeros, empty, record(3, 100_000)]));
  });

  test('a batch with many records has a header of several sectors', () => {
    const records = Array.from({ length: 200 }, (_, i) => record(i, i % 50));
    expect(scan(new SegmentBuilder().batch(...records).bytes()).records).toEqual(records);
  });
});

describe('the last batch of the last segment', () => {
  const builder = () => new SegmentBuilder().batch(record(1, 30)).batch(record(1, 900), record(2, 1000));

  test('is torn if any of its sectors are missing, and earlier batches are kept', () => {
    const whole = builder().bytes();
    const [from, to] = [builder().offsets[1]!, builder().end];
    const sectors = (to - from) / 512;
    expect(sectors).toBe(5);
    let kept = 0;
    for (let missing = 1; missing < 1 << sectors; missing++) {
      let bytes = whole;
      for (let i = 0; i < sectors; i++) {
        if (missing & (1 << i)) bytes = zeroed(bytes, from + i * 512, from + (i + 1) * 512);
      }
      const found = scan(bytes);
      expect(found.damages).toEqual([]);
      if (found.sequence === 12) kept += 1;
      else {
        const nothing = missing === (1 << sectors) - 1;
        expect(found).toMatchObject({ verdict: { kind: nothing ? 'clean' : 'torn' }, validBytes: from, sequence: 11 });
      }
    }
    // The exception is the last sector, which holds only the second header.
    expect(kept).toBe(1);
  });

  test('that is cut off by the end of the file is torn', () => {
    const whole = builder().bytes(0);
    for (let length = builder().offsets[1]! + 1; length < whole.length; length += 37) {
      const found = scan(whole.slice(0, length));
      // The batch survives only if no more than padding and the second header are missing.
      if (found.sequence === 12) expect(length).toBeGreaterThanOrEqual(whole.length - 568);
      else expect(found).toMatchObject({ torn: true, validBytes: builder().offsets[1], damages: [] });
    }
  });

  test('is torn if its multi-sector header was only partly written', () => {
    const records = Array.from({ length: 60 }, (_, i) => record(i, 20));
    const bytes = new SegmentBuilder().batch(...records).bytes();
    for (let sector = 1; sector <= 2; sector++) {
      const holed = zeroed(zeroed(bytes, (1 + sector) * 512, (2 + sector) * 512), 4096, bytes.length);
      expect(scan(holed)).toMatchObject({ verdict: { kind: 'torn' }, validBytes: 512 });
    }
  });

  test('is corrupt if all sectors are present but a bit is wrong, which no interrupted write causes', () => {
    const bytes = builder().bytes();
    const found = scan(flipped(bytes, builder().offsets[1]! + 300));
    expect(found.verdict).toMatchObject({ kind: 'corrupt' });
    expect(found.damages).toEqual([
      { offset: expect.any(Number), why: expect.stringContaining('stream 1'), stream: 1 },
    ]);
    expect(found.records).toEqual([record(1, 30), record(2, 1000)]);
  });

  test('is corrupt if sectors are missing although a seal follows it', () => {
    const bytes = builder().seal().bytes();
    const from = builder().offsets[1]!;
    for (let sector = 0; sector < 5; sector++) {
      const found = scan(zeroed(bytes, from + sector * 512, from + (sector + 1) * 512));
      // Losing the first or last sector may leave the other header and all bodies intact.
      if (found.damages.length === 0) expect(found).toMatchObject({ sequence: 12, verdict: { kind: 'clean' } });
      else expect(found.verdict.kind).toBe('corrupt');
    }
    expect(scan(zeroed(bytes, from, builder().end)).damages).toMatchObject([{ offset: from, stream: undefined }]);
  });
});

describe('a batch before the last', () => {
  test.each([
    ['the first', 0],
    ['the second', 1],
  ])('is corruption if it is missing: %s', (_which, i) => {
    const { offsets } = three();
    const found = scan(zeroed(three().bytes(), offsets[i]!, offsets[i + 1]!));
    expect(found).toMatchObject({ torn: false, sequence: 13, verdict: { kind: 'corrupt', offset: offsets[i] } });
    expect(found.damages).toMatchObject([{ offset: offsets[i], stream: undefined }]);
    expect(found.records.length).toBeGreaterThan(0);
  });

  test('is read from its second header if the first is damaged, and loses nothing', () => {
    const { offsets } = three();
    for (const at of [0, 5, 9, 13, 20, 30, 40, 50, 60]) {
      const found = scan(flipped(three().bytes(), offsets[1]! + at));
      expect(found).toMatchObject({ verdict: { kind: 'clean' }, damages: [], sequence: 13 });
      expect(found.records).toHaveLength(4);
    }
    expect(scan(flipped(three().bytes(), offsets[1]! + 5)).healed).toBe(1);
  });

  test('loses only the record whose body is damaged', () => {
    const { offsets } = three();
    const found = scan(flipped(three().bytes(), offsets[1]! + 300));
    expect(found.damages).toMatchObject([{ stream: 1 }]);
    expect(found.records).toEqual([record(1, 30), record(2, 1100), record(2, 5)]);
  });
});

describe('a segment before the last', () => {
  test('cannot have a torn tail, so missing sectors are corruption', () => {
    const { offsets } = three();
    const bytes = zeroed(three().bytes(), offsets[1]! + 1024, offsets[2]!);
    expect(scan(zeroed(bytes, offsets[2]!, offsets[3]!), false).verdict.kind).toBe('corrupt');
  });
});

describe('data after the last batch', () => {
  test('is truncated if it is not zeros, and never read', () => {
    const bytes = three().bytes();
    for (let at = three().end; at < bytes.length; at += 11) {
      expect(scan(flipped(bytes, at))).toMatchObject({
        verdict: { kind: 'torn' },
        validBytes: three().end,
        damages: [],
      });
    }
  });

  test('is also truncated after a seal that the next batch was about to overwrite', () => {
    const sealed = three().seal().bytes();
    expect(scan(sealed)).toMatchObject({ verdict: { kind: 'clean' }, validBytes: three().end, sequence: 13 });
    expect(scan(flipped(sealed, three().end + 700))).toMatchObject({
      verdict: { kind: 'torn' },
      validBytes: three().end,
    });
  });
});

describe('misplaced data', () => {
  test('a batch from another segment, offset or earlier sequence is not accepted', () => {
    const bytes = three().bytes(4096);
    const { offsets, end } = three();
    // Copy the first batch after the last. It is valid in itself, but not at that offset.
    bytes.set(bytes.slice(offsets[0], offsets[1]), end);
    const found = scan(bytes);
    expect(found.records).toHaveLength(4);
    expect(found.sequence).toBe(13);
    expect(found.verdict.kind).toBe('corrupt');
  });

  test('a batch that does not chain from the previous one is reported', () => {
    const bytes = new SegmentBuilder().batch(record(1, 30)).batch(record(1, 31)).bytes();
    const other = new SegmentBuilder().batch(record(1, 29)).bytes();
    bytes.set(other.slice(512, 1024), 512);
    const found = scan(bytes);
    expect(found.damages).toMatchObject([
      { offset: 1024, why: 'the batch at this offset does not follow batch 10', stream: undefined },
    ]);
  });
});
