import type { HeaderList } from './header-list.ts';
import { type HeaderSet, HpackEncoder } from './hpack-encoder.ts';
import type { Output } from './output.ts';
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FRAME_MAX_BYTES,
  FrameType,
  WINDOW_DEFAULT_BYTES,
  WINDOW_MAX_BYTES,
} from './protocol.ts';

/** Streams stop sending while more than this is buffered for the socket. */
export const BACKLOG_PAUSE_BYTES: number = 1024 * 1024;
/** The bytes that each stream may send per round when several compete for the connection window. */
const ROUND_BYTES = 64 * 1024;
const NO_FIELDS: HeaderList = [];

/** The view of a stream that `Sender` needs. */
export interface SendingStream {
  readonly id: number;
  /** The stream's send window in bytes. It can be negative after the peer lowers its initial window size. */
  sendWindow: number;
  readonly queuedBytes: number;
  readonly closed: boolean;
  /** Sends up to `bytesMax` queued bytes. Returns true if the queue is then empty. */
  pump(bytesMax: number): boolean;
}

/** The sending half of a connection. It writes header blocks, applies flow control and schedules blocked streams. */
export class Sender {
  readonly #output: Output;
  readonly encoder: HpackEncoder = new HpackEncoder();
  /** Streams whose data is waiting for a window or for the socket. They are served round-robin. */
  readonly #blocked = new Set<SendingStream>();
  #window = WINDOW_DEFAULT_BYTES;

  constructor(output: Output) {
    this.#output = output;
  }

  headers(stream: SendingStream, set: HeaderSet, more: HeaderList | undefined, end: boolean): void {
    const block = this.encoder.encode(set, more ?? NO_FIELDS);
    const endFlag = end ? Flag.endStream : 0;
    if (block.length <= FRAME_MAX_BYTES) {
      this.#output.frame(FrameType.headers, endFlag | Flag.endHeaders, stream.id, block);
      return;
    }
    this.#output.frame(FrameType.headers, endFlag, stream.id, block.subarray(0, FRAME_MAX_BYTES));
    for (let at = FRAME_MAX_BYTES; at < block.length; at += FRAME_MAX_BYTES) {
      const last = at + FRAME_MAX_BYTES >= block.length;
      const part = block.subarray(at, at + FRAME_MAX_BYTES);
      this.#output.frame(FrameType.continuation, last ? Flag.endHeaders : 0, stream.id, part);
    }
  }

  /** Sends as much of `data` as the windows allow, and returns the byte count. */
  data(stream: SendingStream, data: Buffer): number {
    const room = this.#output.backlogBytes > BACKLOG_PAUSE_BYTES ? 0 : Math.min(this.#window, stream.sendWindow);
    const total = Math.max(0, Math.min(room, data.length));
    for (let at = 0; at < total; at += FRAME_MAX_BYTES) {
      const size = Math.min(FRAME_MAX_BYTES, total - at);
      this.#output.header(size, FrameType.data, 0, stream.id);
      this.#output.raw(size === data.length ? data : data.subarray(at, at + size));
    }
    this.#window -= total;
    stream.sendWindow -= total;
    return total;
  }

  /** Registers a stream that has queued data. */
  wait(stream: SendingStream): void {
    this.#blocked.add(stream);
  }
  forget(stream: SendingStream): void {
    this.#blocked.delete(stream);
  }
  clear(): void {
    this.#blocked.clear();
  }

  widen(bytes: number): void {
    this.#window += bytes;
    if (this.#window > WINDOW_MAX_BYTES) {
      throw new ConnectionError(ErrorCode.flowControl, 'the connection window was raised over 2^31 − 1');
    }
    this.pump();
  }

  /** Serves the blocked streams round-robin until all data is sent or none of them can make progress. */
  pump(): void {
    let moved = true;
    while (moved && this.#blocked.size > 0) {
      moved = false;
      for (const stream of [...this.#blocked]) {
        const before = stream.queuedBytes;
        const done = stream.pump(ROUND_BYTES);
        if (done || stream.closed) this.#blocked.delete(stream);
        if (stream.queuedBytes < before) moved = true;
      }
    }
  }

  /** Resumes one stream after its window has grown. */
  pumpOne(stream: SendingStream): void {
    if (this.#blocked.has(stream) && stream.pump(WINDOW_MAX_BYTES)) this.#blocked.delete(stream);
  }
}
