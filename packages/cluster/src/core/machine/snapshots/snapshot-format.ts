/**
 * A snapshot is a stream of blocks. Each has a 4-byte little-endian length, a section number and records. The bytes
 * depend only on the state, and chunk boundaries have no meaning.
 */
export const SNAPSHOT_MAGIC: number = 0x51_43_4f_52;
/**
 * The newest format. All earlier ones are read.
 *
 * - 2 adds the common version: the protocol version that all members support.
 * - 3 adds users.
 * - 4 adds session owners.
 * - 5 adds lease ids above 2^53 − 1.
 * - 6 adds each change's position within its revision.
 * - 7 adds epoch records.
 * - 8 adds revision gaps. A state without any is written in format 7, which members of the previous release read.
 */
export const SNAPSHOT_VERSION: number = 8;
export const SNAPSHOT_VERSION_WITHOUT_GAPS: number = 7;
export const SNAPSHOT_VERSION_MIN: number = 1;
export const SNAPSHOT_VERSION_OWNERS: number = 4;
export const SNAPSHOT_VERSION_PLACES: number = 6;

/** The sections, in stream order except for `end`. A section may have any number of blocks. */
export const Section = {
  /**
   * Magic, format version, applied index, ordinal, revision, compact revision and lease epoch. Format 2 adds the common
   * version, and format 6 `placesFrom`.
   */
  header: 1,
  leases: 2,
  /**
   * The versions that were current at the compact revision and are older than it, in key order. Format 6 adds their
   * positions.
   */
  base: 3,
  /** All changes from the compact revision on. */
  changes: 4,
  members: 5,
  alarms: 6,
  sessions: 7,
  /** The number of preceding blocks. A snapshot without this section is truncated. */
  end: 8,
  /** The authentication settings, then users, then roles. Comes before `end`. */
  users: 9,
  /** Epoch records. Comes after `users` and before `end`. */
  epochs: 10,
  /** Revision gaps, each as its two ends. An open one ends at 0. Comes after `epochs` and before `end`. */
  gaps: 11,
} as const;

/** The position of a section in the stream. */
export function orderOf(section: number): number {
  return section === Section.end ? Number.POSITIVE_INFINITY : section;
}

/** A block is closed once it reaches this size. */
export const BLOCK_BYTES: number = 64 * 1024;
export const CHUNK_BYTES_MAX: number = 256 * 1024;
/** A block can exceed `BLOCK_BYTES` by one record: a version, or a session with all its stored responses. */
export const BLOCK_BYTES_MAX: number = 256 * 1024 * 1024;
