/**
 * The stored form of a value in Consul's key-value store. A value without flags is stored as it is, so that other
 * protocols can read it. Otherwise it follows `MARKER`, whose last byte is the version, and 8 bytes of flags.
 */
const MARKER = /* @__PURE__ */ Buffer.from('\0consul\x01', 'latin1');
const HEADER_BYTES = 16;

export interface KvValue {
  readonly flags: bigint;
  readonly value: Buffer;
}

const hasMarker = (bytes: Buffer): boolean => bytes.subarray(0, MARKER.length).equals(MARKER);

export function encodeKvValue({ flags, value }: KvValue): Buffer {
  if (flags === 0n && !hasMarker(value)) return value;
  const stored = Buffer.concat([MARKER, Buffer.alloc(HEADER_BYTES - MARKER.length), value]);
  stored.writeBigUInt64BE(flags, MARKER.length);
  return stored;
}

export function decodeKvValue(bytes: Uint8Array): KvValue {
  const stored = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (stored.length < HEADER_BYTES || !hasMarker(stored)) return { flags: 0n, value: stored };
  return { flags: stored.readBigUInt64BE(MARKER.length), value: stored.subarray(HEADER_BYTES) };
}
