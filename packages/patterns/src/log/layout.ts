/**
 * The on-disk format of a log segment. Numbers are little-endian. Batches are sector-aligned, so writing one never
 * rewrites a sector that holds another's acknowledged bytes.
 *
 *     segment   segment header (1 sector, fields stored twice) | batch | batch | … | zeros
 *     batch     header | body of record 0 | body of record 1 | … | zeros | header copy     (each part 8-byte aligned)
 *     header    fixed part | one descriptor per record | CRC of the header
 *
 * Small, critical metadata (terms, votes, indexes) is in the batch header ("head" in the code). It is stored twice, so
 * one flipped bit loses none of it. Each body is stored once, with its own CRC. Each header includes the CRC of the
 * previous one, even across segments, so a missing, stale or misdirected batch breaks the chain.
 */

/** The unit that disks write atomically. */
export const SECTOR_BYTES: number = 512;
export const SEGMENT_HEADER_BYTES: number = SECTOR_BYTES;
export const LOG_FORMAT_VERSION: number = 1;

export const SEGMENT_MAGIC: number = 0x676c_5251;
/** Has many set bits, so that a zeroed sector with a few flipped bits cannot be mistaken for a header. */
export const BATCH_MAGIC: number = 0xe7f3_5bd9;

/** The byte offsets of the fields in a batch header's fixed part. */
export const HEAD = {
  magic: 0,
  /** The CRC of the rest of the fixed part. It validates the header's length even if its later sectors are missing. */
  fixedCrc: 4,
  headBytes: 8,
  sectors: 12,
  /** The batch's own position within its segment, in sectors. */
  sector: 16,
  /** The number of the segment that the batch belongs to. */
  segment: 20,
  sequenceLow: 24,
  sequenceHigh: 28,
  previousCrc: 32,
  /** The number of body sectors that were written as all zeros. Finding more than that means that some are missing. */
  zeroSectors: 36,
  records: 40,
  flags: 44,
  fixedBytes: 48,
} as const;

export const FLAG_SEAL: number = 1;

/** The minimum size of a record descriptor: body length, body CRC, note length, kind, stream (varint) and note. */
export const DESCRIPTOR_BYTES_MIN: number = 14;

export function align8(bytes: number): number {
  return Math.ceil(bytes / 8) * 8;
}

/** Rounds a size up to a whole number of sectors. */
export function alignSector(bytes: number): number {
  return Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES;
}
