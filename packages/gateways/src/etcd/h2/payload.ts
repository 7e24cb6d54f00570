import { ConnectionError, ErrorCode, Flag, FRAME_MAX_BYTES } from './protocol.ts';

export const PRIORITY_BYTES = 5;
/**
 * The maximum encoded size of a header block. The advertised header list limit is lower: exceeding that resets only the
 * stream, while exceeding this closes the connection.
 */
const HEADER_BLOCK_MAX_BYTES = 1024 * 1024;
const HEADER_PARTS_MAX = HEADER_BLOCK_MAX_BYTES / FRAME_MAX_BYTES;

/** Returns the number of padding bytes at the end of a payload (RFC 9113, section 6.1). */
export function paddingOf(flags: number, buffer: Buffer, start: number, end: number): number {
  if ((flags & Flag.padded) === 0) return 0;
  const padding = start < end ? buffer[start] : undefined;
  if (padding === undefined || padding >= end - start) {
    throw new ConnectionError(
      ErrorCode.protocol,
      `padding of ${padding} bytes does not fit into a payload of ${end - start} bytes`,
    );
  }
  return padding;
}

function unpad(flags: number, payload: Buffer): Buffer {
  const padding = paddingOf(flags, payload, 0, payload.length);
  return (flags & Flag.padded) === 0 ? payload : payload.subarray(1, payload.length - padding);
}

/** Builds a GOAWAY payload, which tells the peer that streams above `lastStreamId` were not processed. */
export function goaway(lastStreamId: number, code: number, debug: string): Buffer {
  const text = Buffer.from(debug, 'utf8').subarray(0, 256);
  const payload = Buffer.alloc(8 + text.length);
  payload.writeUInt32BE(lastStreamId, 0);
  payload.writeUInt32BE(code, 4);
  text.copy(payload, 8);
  return payload;
}

export interface HeaderBlock {
  readonly streamId: number;
  readonly ended: boolean;
  readonly block: Buffer;
}

/** Whether a HEADERS frame contains a complete header block, without padding or priority fields. */
export const isWholeBlock = (flags: number): boolean =>
  (flags & (Flag.endHeaders | Flag.padded | Flag.priority)) === Flag.endHeaders;

/** Whether a priority field makes a stream depend on itself (RFC 7540, section 5.3.1). */
export const isCircular = (streamId: number, priority: Buffer): boolean =>
  (priority.readUInt32BE(0) & 0x7fffffff) === streamId;

/** Assembles header blocks from HEADERS and CONTINUATION frames. */
export class HeaderBlockAssembler {
  #open:
    | { readonly streamId: number; readonly ended: boolean; readonly parts: Buffer[]; sizeBytes: number }
    | undefined;

  /** True while a block is incomplete. Only its CONTINUATION frames are allowed until it ends. */
  get open(): boolean {
    return this.#open !== undefined;
  }

  headers(flags: number, streamId: number, padded: Buffer): HeaderBlock | undefined {
    const payload = unpad(flags, padded);
    const skip = (flags & Flag.priority) === 0 ? 0 : PRIORITY_BYTES;
    if (payload.length < skip) throw new ConnectionError(ErrorCode.frameSize, 'HEADERS too short for its priority');
    if (skip > 0 && isCircular(streamId, payload))
      throw new ConnectionError(ErrorCode.protocol, `stream ${streamId} depends on itself`);
    const block = skip === 0 ? payload : payload.subarray(skip);
    const ended = (flags & Flag.endStream) !== 0;
    if ((flags & Flag.endHeaders) !== 0) return { streamId, ended, block };
    this.#open = { streamId, ended, parts: [Buffer.from(block)], sizeBytes: block.length };
    return undefined;
  }

  continuation(flags: number, streamId: number, payload: Buffer): HeaderBlock | undefined {
    const open = this.#open;
    if (open === undefined || open.streamId !== streamId) {
      throw new ConnectionError(
        ErrorCode.protocol,
        `CONTINUATION of stream ${streamId}, which has no open header block`,
      );
    }
    open.sizeBytes += payload.length;
    open.parts.push(Buffer.from(payload));
    // The limit on the number of parts stops a flood of empty frames.
    if (open.sizeBytes > HEADER_BLOCK_MAX_BYTES || open.parts.length > HEADER_PARTS_MAX) {
      throw new ConnectionError(
        ErrorCode.enhanceYourCalm,
        `a header block exceeds the limit of ${HEADER_BLOCK_MAX_BYTES} bytes or ${HEADER_PARTS_MAX} frames`,
      );
    }
    if ((flags & Flag.endHeaders) === 0) return undefined;
    this.#open = undefined;
    return { streamId, ended: open.ended, block: Buffer.concat(open.parts) };
  }
}
