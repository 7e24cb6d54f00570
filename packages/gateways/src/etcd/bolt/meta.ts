import { BoltError } from './errors.ts';
import {
  META_BYTES,
  META_MAGIC,
  META_OFFSETS,
  META_VERSION,
  metaChecksum,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
} from './format.ts';

/** Random access to the bytes of a database file. */
export interface BoltSource {
  readonly sizeBytes: number;
  /** Returns `length` bytes starting at offset `at`. The range is always within the file. */
  read(at: number, length: number): Buffer;
}

export interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  /** The number of pages in the file. */
  readonly end: number;
}

const PAGE_BYTES_MIN = 1024;
const PAGE_BYTES_MAX = 64 * 1024;
/** Candidate offsets of a meta page. The second meta page starts one page into the file, and page sizes vary. */
const META_PAGE_OFFSETS: readonly number[] = [0, PAGE_BYTES, 1024, 2048, 8192, 16_384, 32_768, 65_536];

/** Whether the file has bbolt's magic number in one of its meta pages. */
export function isBolt(source: BoltSource): boolean {
  return META_PAGE_OFFSETS.some((at) => bytesAt(source, at)?.readUInt32LE(META_OFFSETS.magic) === META_MAGIC);
}

/** Returns the newer of the valid meta pages. Throws `BoltError` if neither is valid or the file is truncated. */
export function readMeta(source: BoltSource): Meta {
  let newest: (Meta & { readonly transaction: bigint }) | undefined;
  for (const at of META_PAGE_OFFSETS) {
    const meta = metaAt(source, at);
    if (meta === undefined || (at !== 0 && at !== meta.pageBytes)) continue;
    if (newest === undefined || meta.transaction > newest.transaction) newest = meta;
  }
  if (newest === undefined) throw new BoltError('damaged at page 0 and 1: neither meta page has a valid checksum');
  const { end, pageBytes } = newest;
  if (end * pageBytes > source.sizeBytes) {
    throw new BoltError(`truncated: expected ${end * pageBytes} bytes, found ${source.sizeBytes}`);
  }
  return newest;
}

function bytesAt(source: BoltSource, at: number): Buffer | undefined {
  const start = at + PAGE_HEADER_BYTES;
  return start + META_BYTES > source.sizeBytes ? undefined : source.read(start, META_BYTES);
}

function metaAt(source: BoltSource, at: number): (Meta & { readonly transaction: bigint }) | undefined {
  const bytes = bytesAt(source, at);
  if (bytes === undefined || bytes.readUInt32LE(META_OFFSETS.magic) !== META_MAGIC) return undefined;
  if (bytes.readBigUInt64LE(META_OFFSETS.checksum) !== metaChecksum(bytes)) return undefined;
  const version = bytes.readUInt32LE(META_OFFSETS.version);
  if (version !== META_VERSION)
    throw new BoltError(`in unsupported format version ${version}: only version ${META_VERSION} can be read`);
  const pageBytes = bytes.readUInt32LE(META_OFFSETS.pageBytes);
  if (pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX) return undefined;
  return {
    pageBytes,
    root: Number(bytes.readBigUInt64LE(META_OFFSETS.root)),
    end: Number(bytes.readBigUInt64LE(META_OFFSETS.end)),
    transaction: bytes.readBigUInt64LE(META_OFFSETS.transaction),
  };
}
