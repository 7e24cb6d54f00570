/**
 * The framing of the native protocol. Each side sends `PREFACE`, and then only frames:
 *
 *     u32 length (little-endian; 1 + the payload's length)   u8 kind   payload
 */

/** "QUORATE" and a zero byte, which the first line of a text protocol never matches by accident. */
export const PREFACE: Uint8Array = new Uint8Array([0x51, 0x55, 0x4f, 0x52, 0x41, 0x54, 0x45, 0x00]);

/**
 * The newest protocol version that this release supports.
 *
 * - 2: the commands `add` and `common-version`.
 * - 3: users, and commands that name their caller.
 * - 4: sessions belong to users.
 * - 5: lease ids up to 2^63 − 1.
 * - 6: the order of changes within a revision survives compaction.
 * - 7: the command `advance`.
 * - 8: the command `drain`.
 * - 9: history ids, and the command `skip-revisions`.
 */
export const PROTOCOL_VERSION = 9;
/** The oldest version that a peer or client may speak. Stored logs may still start at version 1. */
export const PROTOCOL_VERSION_MIN = 7;

export const FRAME_HEADER_BYTES = 5;
/** Maximum size of a frame after the handshake, without its length field. */
export const FRAME_BYTES_MAX: number = 16 * 1024 * 1024;
/** Maximum size of a frame during the handshake, which limits the memory that an unknown caller can use. */
export const HANDSHAKE_BYTES_MAX = 1024;

/** Frame kinds: 1–15 for all connections, 16–63 between nodes, and 64–255 for clients. A number is never reused. */
export const FrameKind = {
  hello: 1,
  welcome: 2,
  refusal: 3,
  ping: 4,
  pong: 5,
  goodbye: 6,
  peerMessage: 16,
  peerRequest: 17,
  peerReply: 18,
  peerRefused: 19,
  peerHistory: 20,
  /** The first kind of the client protocol. */
  clientFirst: 64,
} as const;
