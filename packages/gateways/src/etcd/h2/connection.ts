/**
 * The server side of an HTTP/2 connection (RFC 9113), over any duplex stream.
 *
 * `node:http2` is not used because its overhead per call is several times the cost of the call itself
 * (docs/decisions/0004-http2-connection.md). Only what gRPC needs is implemented: no server push and no priorities.
 */
import type { Duplex } from 'node:stream';
import { after, endOfTurn } from '../timers.ts';
import { FrameReader } from './frame-reader.ts';
import type { HeaderList } from './header-list.ts';
import { faultOfRequest, faultOfTrailers } from './header-validation.ts';
import { HEADER_LIST_MAX_BYTES, HpackDecoder } from './hpack-decoder.ts';
import { InFlightRequests } from './in-flight.ts';
import { Output } from './output.ts';
import {
  goaway,
  type HeaderBlock,
  HeaderBlockAssembler,
  isCircular,
  isWholeBlock,
  PRIORITY_BYTES,
  paddingOf,
} from './payload.ts';
import { PrefaceReader } from './preface.ts';
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameType,
  Setting,
  WINDOW_DEFAULT_BYTES,
  WINDOW_MAX_BYTES,
} from './protocol.ts';
import { BACKLOG_PAUSE_BYTES, Sender } from './sender.ts';
import { decodeSettings, encodeSettings } from './settings.ts';
import { Http2Stream, type StreamHost, type StreamListener } from './stream.ts';
import { StreamIds } from './stream-ids.ts';

interface ConnectionOptions {
  /** The maximum number of concurrent streams, including reset streams whose handlers are still running. */
  readonly concurrentStreamsMax?: number;
  /** Called with each new stream and its request headers. */
  readonly accept: (stream: Http2Stream, headers: HeaderList) => StreamListener;
  /** Called once, after all streams have been notified. `reason` is undefined after a clean close. */
  readonly closed: (reason: Error | undefined) => void;
}

/** The receive flow-control windows for each stream and for the whole connection. */
const STREAM_WINDOW_BYTES = 1024 * 1024;
const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;
const NO_DATA: Buffer = Buffer.alloc(0);
/** The connection is closed when this much output is unsent, as when a peer floods it with pings but never reads. */
const BACKLOG_MAX_BYTES = 64 * 1024 * 1024;
/** The time limit for receiving a header block. An unfinished block stalls every stream of the connection. */
const HEADERS_TIMEOUT_MS = 30_000;

export class Http2Connection implements StreamHost {
  readonly #socket: Duplex;
  readonly #options: ConnectionOptions;
  readonly #output: Output;
  readonly #sender: Sender;
  readonly #reader: FrameReader;
  readonly #decoder = new HpackDecoder();
  readonly #blocks = new HeaderBlockAssembler();
  readonly #streams = new Map<number, Http2Stream>();
  readonly #ids = new StreamIds();
  readonly #preface = new PrefaceReader();
  #settingsSeen = false;
  #peerWindow = WINDOW_DEFAULT_BYTES;
  /** Bytes received since the last WINDOW_UPDATE for the connection. */
  #received = 0;
  #abandoned = 0;
  /** The requests that are being handled. */
  readonly work: InFlightRequests = new InFlightRequests();
  #headersDue: NodeJS.Timeout | undefined;
  #draining = false;
  #over = false;

  constructor(socket: Duplex, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#output = new Output(socket);
    this.#sender = new Sender(this.#output);
    this.#reader = new FrameReader(this.#frame.bind(this));
    socket.on('data', (chunk: Buffer) => this.receive(chunk));
    socket.on('drain', () => this.#drained());
    socket.on('end', () => this.#shutdown(undefined));
    socket.on('error', (error: Error) => this.#shutdown(error));
    socket.on('close', () => this.#shutdown(undefined));
    this.#sendPreface();
  }

  #sendPreface(): void {
    const settings = encodeSettings([
      [Setting.initialWindowSize, STREAM_WINDOW_BYTES],
      [Setting.maxConcurrentStreams, this.#options.concurrentStreamsMax ?? 100],
      [Setting.maxHeaderListSize, HEADER_LIST_MAX_BYTES],
    ]);
    this.#output.frame(FrameType.settings, 0, 0, settings);
    this.#output.number(FrameType.windowUpdate, 0, CONNECTION_WINDOW_BYTES - WINDOW_DEFAULT_BYTES);
  }

  get closed(): boolean {
    return this.#over;
  }

  /** Counts a handler that is still running after its stream was reset (+1), or has now finished (−1). */
  countAbandoned(change: 1 | -1): void {
    this.#abandoned += change;
  }

  /** Counts a request of the given size whose handler has started (+1) or finished (−1). */
  countWork(change: 1 | -1, bytes: number): void {
    const wasOverLimit = this.work.isOverLimit;
    this.work.count(change, bytes);
    if (wasOverLimit && !this.work.isOverLimit) this.#resumeReading();
  }

  /** Shuts down gracefully: refuses new streams, and closes once the open ones have ended. */
  closeGracefully(): void {
    if (this.#over || this.#draining) return;
    this.#draining = true;
    this.#sendGoaway(ErrorCode.none, '');
    if (this.#streams.size === 0) this.#shutdown(undefined);
  }

  /** Closes all streams and the connection immediately. */
  destroy(): void {
    this.#shutdown(undefined);
  }

  /** Processes bytes from the peer, including any that were read from the socket before this object existed. */
  receive(chunk: Buffer): void {
    if (this.#over) return;
    try {
      const rest = this.#preface.isDone ? chunk : this.#preface.take(chunk);
      if (rest.length > 0) this.#reader.push(rest);
      this.#checkBacklog();
      if (this.#blocks.open !== (this.#headersDue !== undefined)) this.#timeHeaders();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Stops reading from a peer that does not read, or that has too many request bytes in flight. */
  #checkBacklog(): void {
    const { backlogBytes } = this.#output;
    if (backlogBytes > BACKLOG_MAX_BYTES) {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, `the peer left ${backlogBytes} bytes unread`);
    }
    if (this.work.isOverLimit || backlogBytes > BACKLOG_PAUSE_BYTES) this.#socket.pause();
  }

  #resumeReading(): void {
    if (!this.work.isOverLimit && this.#output.backlogBytes <= BACKLOG_PAUSE_BYTES) this.#socket.resume();
  }

  #timeHeaders(): void {
    clearTimeout(this.#headersDue);
    this.#headersDue = undefined;
    if (!this.#blocks.open) return;
    const late = `a header block took more than ${HEADERS_TIMEOUT_MS / 1000} seconds`;
    this.#headersDue = after(HEADERS_TIMEOUT_MS, () =>
      this.#fail(new ConnectionError(ErrorCode.enhanceYourCalm, late)),
    );
  }

  #drained(): void {
    if (this.#over) return;
    this.#sender.pump();
    this.#resumeReading();
  }

  #frame(type: number, flags: number, id: number, buffer: Buffer, start: number, end: number): void {
    if (this.#over) return;
    if (this.#blocks.open && type !== FrameType.continuation) {
      throw new ConnectionError(ErrorCode.protocol, 'a header block was not finished before the next frame');
    }
    if (!this.#settingsSeen && type !== FrameType.settings) {
      throw new ConnectionError(ErrorCode.protocol, `frame type ${type} before the first SETTINGS`);
    }
    // Fast path for the two frame types that every call uses.
    if (type === FrameType.data) return this.#onData(flags, id, buffer, start, end);
    if (type === FrameType.headers) return this.#onHeaders(flags, id, buffer, start, end);
    this.#otherFrame(type, flags, id, buffer.subarray(start, end));
  }

  #otherFrame(type: number, flags: number, id: number, payload: Buffer): void {
    switch (type) {
      case FrameType.continuation:
        this.#onAssembled(this.#blocks.continuation(flags, id, payload));
        return;
      case FrameType.windowUpdate:
        this.#onWindowUpdate(id, payload);
        return;
      case FrameType.rstStream:
        this.#onReset(id, payload);
        return;
      case FrameType.ping:
        this.#onPing(flags, id, payload);
        return;
      case FrameType.settings:
        this.#onSettings(flags, id, payload);
        return;
      case FrameType.priority:
        this.#onPriority(id, payload);
        return;
      case FrameType.goaway:
        if (id !== 0) throw new ConnectionError(ErrorCode.protocol, `GOAWAY on stream ${id}, expected stream 0`);
        this.#onGoaway(payload);
        return;
      case FrameType.pushPromise:
        throw new ConnectionError(ErrorCode.protocol, 'received PUSH_PROMISE, but server push is not enabled');
    }
  }

  #onHeaders(flags: number, id: number, buffer: Buffer, start: number, end: number): void {
    if ((id & 1) === 0) throw new ConnectionError(ErrorCode.protocol, `HEADERS on stream ${id}, expected an odd id`);
    if (isWholeBlock(flags)) this.#onBlock(id, (flags & Flag.endStream) !== 0, buffer, start, end);
    else this.#onAssembled(this.#blocks.headers(flags, id, buffer.subarray(start, end)));
  }

  #onAssembled(complete: HeaderBlock | undefined): void {
    if (complete === undefined) return;
    const { streamId, ended, block } = complete;
    this.#onBlock(streamId, ended, block, 0, block.length);
  }

  #onBlock(streamId: number, ended: boolean, buffer: Buffer, start: number, end: number): void {
    // Decode even if the block will be discarded, to keep the HPACK tables of both sides in sync.
    const headers = this.#decoder.decode(buffer, start, end);
    const stream = this.#streams.get(streamId);
    if (stream === undefined) {
      if (streamId > this.#ids.lastPeerId) this.#accept(streamId, headers, ended);
      else this.#expectReset(streamId);
      return;
    }
    const fault = stream.remoteEnded ? ErrorCode.streamClosed : faultOfTrailers(stream, ended, this.#decoder);
    if (fault !== ErrorCode.none) return this.#break(stream, fault);
    stream.remoteEnded = true;
    stream.listener?.headers(headers, ended);
  }

  /**
   * Handles headers on a stream that is not open. They are ignored if we reset the stream while they were in flight,
   * and are a connection error otherwise.
   */
  #expectReset(id: number): void {
    if (this.#ids.mayBeReset(id)) return;
    const isNew = this.#isIdle(id) || this.#ids.isLeftOut(id);
    throw isNew
      ? new ConnectionError(ErrorCode.protocol, `stream ${id} is opened out of order`)
      : new ConnectionError(ErrorCode.streamClosed, `HEADERS on stream ${id}, which has ended`);
  }

  #isIdle(id: number): boolean {
    return (id & 1) === 0 || id > this.#ids.lastPeerId;
  }

  #accept(id: number, headers: HeaderList, ended: boolean): void {
    this.#ids.openedByPeer(id);
    if (this.#draining || this.#streams.size + this.#abandoned >= (this.#options.concurrentStreamsMax ?? 100))
      return this.#refuse(id, ErrorCode.refusedStream);
    const stream = new Http2Stream(id, this, this.#sender, this.#peerWindow);
    const fault = faultOfRequest(stream, headers, ended, this.#decoder);
    if (fault !== ErrorCode.none) return this.#refuse(id, fault);
    stream.remoteEnded = ended;
    this.#streams.set(id, stream);
    stream.listener = this.#options.accept(stream, headers);
    if (ended) stream.listener?.data(NO_DATA, 0, 0, true);
  }

  #onData(flags: number, id: number, buffer: Buffer, start: number, end: number): void {
    // Padding counts towards flow control too.
    const sizeBytes = end - start;
    this.#received += sizeBytes;
    if (this.#received > CONNECTION_WINDOW_BYTES) {
      throw new ConnectionError(ErrorCode.flowControl, 'more data than the connection window allows');
    }
    if (this.#received > CONNECTION_WINDOW_BYTES / 2) {
      this.#output.number(FrameType.windowUpdate, 0, this.#received);
      this.#received = 0;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (this.#isIdle(id)) throw neverOpened('DATA', id);
      if (!this.#ids.mayBeReset(id)) this.#refuse(id, ErrorCode.streamClosed);
      return;
    }
    if (stream.remoteEnded) return this.#break(stream, ErrorCode.streamClosed);
    stream.received += sizeBytes;
    if (stream.received > STREAM_WINDOW_BYTES) {
      throw new ConnectionError(ErrorCode.flowControl, `more data on stream ${id} than its window allows`);
    }
    const from = (flags & Flag.padded) === 0 ? start : start + 1;
    const to = end - paddingOf(flags, buffer, start, end);
    const ended = (flags & Flag.endStream) !== 0;
    if (stream.bodyLeft >= 0) {
      stream.bodyLeft -= to - from;
      if (stream.bodyLeft < 0 || (ended && stream.bodyLeft > 0)) return this.#break(stream, ErrorCode.protocol);
    }
    if (ended) stream.remoteEnded = true;
    else if (!stream.held && stream.received > STREAM_WINDOW_BYTES / 2) this.credit(stream);
    stream.listener?.data(buffer, from, to, ended);
  }

  credit(stream: Http2Stream): void {
    if (stream.received === 0) return;
    this.#output.number(FrameType.windowUpdate, stream.id, stream.received);
    stream.received = 0;
  }

  sendReset(stream: Http2Stream, code: number): void {
    this.#refuse(stream.id, code);
  }

  #refuse(id: number, code: number): void {
    this.#ids.reset(id);
    this.#output.number(FrameType.rstStream, id, code);
  }

  /** Resets a stream after a stream-level protocol error by the peer. */
  #break(stream: Http2Stream, code: number): void {
    this.#refuse(stream.id, code);
    stream.lost(code);
    this.forget(stream);
  }

  forget(stream: Http2Stream): void {
    this.#sender.forget(stream);
    if (!this.#streams.delete(stream.id)) return;
    if (this.#draining && this.#streams.size === 0) this.#endSoon();
  }

  #onWindowUpdate(id: number, payload: Buffer): void {
    if (payload.length !== 4)
      throw new ConnectionError(ErrorCode.frameSize, `WINDOW_UPDATE has ${payload.length} bytes, expected 4`);
    const bytes = payload.readUInt32BE(0) & 0x7fffffff;
    if (id === 0) {
      if (bytes === 0) throw new ConnectionError(ErrorCode.protocol, 'WINDOW_UPDATE has an increment of 0');
      this.#sender.widen(bytes);
      return;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (this.#isIdle(id)) throw neverOpened('WINDOW_UPDATE', id);
      return;
    }
    stream.sendWindow += bytes;
    if (bytes === 0) return this.#break(stream, ErrorCode.protocol);
    if (stream.sendWindow > WINDOW_MAX_BYTES) return this.#break(stream, ErrorCode.flowControl);
    this.#sender.pumpOne(stream);
  }

  #onReset(id: number, payload: Buffer): void {
    if (payload.length !== 4)
      throw new ConnectionError(ErrorCode.frameSize, `RST_STREAM has ${payload.length} bytes, expected 4`);
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (this.#isIdle(id)) throw neverOpened('RST_STREAM', id);
      return;
    }
    stream.lost(payload.readUInt32BE(0));
    this.forget(stream);
  }

  /** Validates a PRIORITY frame. The priority itself is ignored, as RFC 9113 allows. */
  #onPriority(id: number, payload: Buffer): void {
    if (id === 0) throw new ConnectionError(ErrorCode.protocol, 'PRIORITY is not allowed on stream 0');
    const isWhole = payload.length === PRIORITY_BYTES;
    if (isWhole && !isCircular(id, payload)) return;
    const code = isWhole ? ErrorCode.protocol : ErrorCode.frameSize;
    const stream = this.#streams.get(id);
    if (stream === undefined) throw new ConnectionError(code, `PRIORITY of stream ${id} is malformed`);
    this.#break(stream, code);
  }

  #onPing(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw new ConnectionError(ErrorCode.protocol, `PING on stream ${id}, expected stream 0`);
    if (payload.length !== 8)
      throw new ConnectionError(ErrorCode.frameSize, `PING has ${payload.length} bytes, expected 8`);
    if ((flags & Flag.ack) === 0) this.#output.frame(FrameType.ping, Flag.ack, 0, payload);
  }

  #onSettings(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw new ConnectionError(ErrorCode.protocol, `SETTINGS on stream ${id}, expected stream 0`);
    if ((flags & Flag.ack) !== 0) {
      if (payload.length > 0) throw new ConnectionError(ErrorCode.frameSize, 'a SETTINGS ACK must have no payload');
      if (!this.#settingsSeen) throw new ConnectionError(ErrorCode.protocol, 'SETTINGS ACK before the first SETTINGS');
      return;
    }
    this.#settingsSeen = true;
    for (const [setting, value] of decodeSettings(payload)) {
      if (setting === Setting.headerTableSize) this.#sender.encoder.limit(value);
      else if (setting === Setting.initialWindowSize) this.#shiftWindows(value);
    }
    this.#output.header(0, FrameType.settings, Flag.ack, 0);
    this.#sender.pump();
  }

  #shiftWindows(initial: number): void {
    const change = initial - this.#peerWindow;
    this.#peerWindow = initial;
    for (const stream of this.#streams.values()) {
      stream.sendWindow += change;
      if (stream.sendWindow > WINDOW_MAX_BYTES)
        throw new ConnectionError(ErrorCode.flowControl, `the window of stream ${stream.id} was raised over 2^31 − 1`);
    }
  }

  #onGoaway(payload: Buffer): void {
    if (payload.length < 8)
      throw new ConnectionError(ErrorCode.frameSize, `GOAWAY has ${payload.length} bytes, expected at least 8`);
    this.#draining = true;
    if (this.#streams.size === 0) this.#endSoon();
  }

  #sendGoaway(code: number, debug: string): void {
    this.#output.frame(FrameType.goaway, 0, 0, goaway(this.#ids.lastPeerId, code, debug));
  }

  /** Closes the connection at the end of this event loop iteration, so that the last stream's output is flushed. */
  #endSoon(): void {
    endOfTurn(() => this.#shutdown(undefined));
  }

  #fail(error: unknown): void {
    if (this.#over) return;
    const reason = error instanceof Error ? error : new Error(String(error));
    this.#sendGoaway(error instanceof ConnectionError ? error.code : ErrorCode.internal, reason.message);
    this.#shutdown(reason);
  }

  #shutdown(reason: Error | undefined): void {
    if (this.#over) return;
    this.#over = true;
    clearTimeout(this.#headersDue);
    this.#output.flush();
    // `end` flushes the queued output. There is no need to wait for the peer to close its side.
    if (!this.#socket.destroyed) this.#socket.end(() => this.#socket.destroy());
    this.#sender.clear();
    const streams = [...this.#streams.values()];
    this.#streams.clear();
    for (const stream of streams) stream.lost(ErrorCode.cancel);
    this.#options.closed(reason);
  }
}

const neverOpened = (frame: string, id: number): ConnectionError =>
  new ConnectionError(ErrorCode.protocol, `${frame} on stream ${id}, which was never opened`);
