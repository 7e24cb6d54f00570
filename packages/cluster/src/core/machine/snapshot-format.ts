/**
 * A snapshot is a stream of blocks, each behind its length (4 bytes, little-endian): a section's number and its records. The bytes are a
 * function of the state alone. How they are cut into chunks means nothing.
 */
export const SNAPSHOT_MAGIC: number = 0x51_43_4f_52;
/** Raised when the format changes; a release reads the one before, too. */
export const SNAPSHOT_VERSION: number = 7;
/** Also written, as long as members may have to read it that know no other: until the common version is 2. */
export const SNAPSHOT_VERSION_MIN: number = 1;
/** With the common version. */
export const SNAPSHOT_VERSION_COMMON: number = 2;
/** With users: written once there have been some. */
export const SNAPSHOT_VERSION_USERS: number = 3;
/** With the owners of sessions: written once there may be some. */
export const SNAPSHOT_VERSION_OWNERS: number = 4;
/** With ids of leases beyond 2^53 − 1: written once there may be some. */
export const SNAPSHOT_VERSION_LONG_LEASES: number = 5;
/** With the places of changes within their revision: written once they are kept. */
export const SNAPSHOT_VERSION_PLACES: number = 6;
/** With records that have epochs: written once there may be some. */
export const SNAPSHOT_VERSION_EPOCHS: number = 7;

/** Sections in the order in which they come. A section may take several blocks, or none. */
export const Section = {
  /** Magic, format version, applied index, ordinal, revision, compact revision, lease epoch; from format 2 on, the common version; from format 6 on, where places begin. */
  header: 1,
  leases: 2,
  /** Versions in force at the compact revision that are older than it, by key; from format 6 on, each with its place. */
  base: 3,
  /** All changes from the compact revision on. */
  changes: 4,
  members: 5,
  alarms: 6,
  sessions: 7,
  /** Number of blocks before it: what is missing it, was cut off. */
  end: 8,
  /** Whether users count, then users, then roles. Comes before the end. */
  users: 9,
  /** Records that have epochs. Comes behind the users, before the end. */
  epochs: 10,
} as const;

/** A section's place among them. */
export function orderOf(section: number): number {
  return section === Section.end ? Number.POSITIVE_INFINITY : section;
}

/** A block is closed when it has grown to this. */
export const BLOCK_BYTES: number = 64 * 1024;
export const CHUNK_BYTES_MAX: number = 256 * 1024;
/** A block can exceed `BLOCK_BYTES` by one record: a version, or a session with all of its remembered answers. */
export const BLOCK_BYTES_MAX: number = 256 * 1024 * 1024;
