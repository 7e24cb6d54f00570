/**
 * The parts of the bbolt file format (etcd's storage engine) that a snapshot needs. A file is a sequence of pages.
 * Pages 0 and 1 are meta pages, which point to the rest. A bucket is a B+ tree of leaf and branch pages, and the root
 * bucket maps names to the other buckets. Numbers are little-endian; sizes below are in bytes.
 *
 * - Page: number (8), kind (2), element count (2), overflow page count (4), elements.
 * - Leaf element: flags, offset to the key, key length, value length (4 each). The value follows the key.
 * - Branch element: offset to the key (4), key length (4), child page number (8).
 * - Bucket value: root page number (8), sequence (8). Root page 0 means that a small page follows inline.
 * - Meta page: see `META_OFFSETS`.
 */

export const PAGE_BYTES = 4096;
export const PAGE_HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_BYTES = 16;

export const PageKind = { branch: 1, leaf: 2, meta: 4, freelist: 16 } as const;
/** The flag of an element whose value is a bucket. */
export const IS_BUCKET = 1;

export const META_MAGIC = 0xed0cdaed;
export const META_VERSION = 2;
/** Byte offsets of the fields of a meta page, from the end of the page header. */
export const META_OFFSETS = {
  magic: 0,
  version: 4,
  pageBytes: 8,
  root: 16,
  freelist: 32,
  /** One more than the number of the last page. */
  end: 40,
  transaction: 48,
  checksum: 56,
} as const;
export const META_BYTES = 64;

const FNV_OFFSET = 0xcbf29ce484222325n;
const FNV_PRIME = 0x100000001b3n;

/** Returns the FNV-1a hash of the fields before the checksum. `meta` starts after the page header. */
export function metaChecksum(meta: Uint8Array): bigint {
  let hash = FNV_OFFSET;
  for (let at = 0; at < META_OFFSETS.checksum; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(meta[at]!)) * FNV_PRIME);
  }
  return hash;
}
