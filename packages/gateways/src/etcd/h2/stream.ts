import type { HeaderList } from './header-list.ts';
import type { HeaderSet } from './hpack-encoder.ts';
import { ErrorCode } from './protocol.ts';
import type { Sender } from './sender.ts';

/** Receives the events of a stream. Calling a method of the stream never invokes these callbacks synchronously. */
export interface StreamListener {
  /** Receives the trailers of a request. Its headers go to `accept`. */
  headers(headers: HeaderList, ended: boolean): void;
  /** Receives data, in the input buffer `buffer` from `start` to `end`. Copy any bytes that are kept for long. */
  data(buffer: Buffer, start: number, end: number, ended: boolean): void;
  /** The peer reset the stream, or the connection was lost. No further callbacks follow. */
  reset(code: number): void;
  /** The send queue has emptied after `congested` was true. */
  drained(): void;
}

/** The connection operations that a stream needs, apart from sending. */
export interface StreamHost {
  sendReset(stream: Http2Stream, code: number): void;
  /** Replenishes the peer's window for this stream with a WINDOW_UPDATE. */
  credit(stream: Http2Stream): void;
  /** Removes a stream that both sides have ended, or that was reset. */
  forget(stream: Http2Stream): void;
}

/** A stream is `congested` once its send queue exceeds this size. */
const CONGESTED_BYTES = 64 * 1024;

/** One HTTP/2 stream, with its state in each direction, its flow-control windows and its send queue. */
export class Http2Stream {
  readonly id: number;
  readonly #host: StreamHost;
  readonly #sender: Sender;
  listener: StreamListener | undefined;
  /** The send window in bytes. It can be negative after the peer lowers its initial window size. */
  sendWindow: number;
  /** Bytes received since the last WINDOW_UPDATE for this stream. */
  received = 0;
  /** Bytes still expected according to the peer's `content-length`, or −1 if it sent none. */
  bodyLeft = -1;
  remoteEnded = false;
  localEnded = false;
  /** The stream was aborted: reset by either side, or lost with the connection. */
  closed = false;
  #held = false;
  #queue: Buffer[] = [];
  #queuedBytes = 0;
  #congested = false;
  #ending = false;
  #trailers: { readonly set: HeaderSet; readonly more: HeaderList | undefined } | undefined;

  constructor(id: number, host: StreamHost, sender: Sender, sendWindow: number) {
    this.id = id;
    this.#host = host;
    this.#sender = sender;
    this.sendWindow = sendWindow;
  }

  /** True while the peer is not keeping up with the data sent. The listener's `drained` is called when it has. */
  get congested(): boolean {
    return this.#congested;
  }
  get queuedBytes(): number {
    return this.#queuedBytes;
  }
  /** True while the peer's window is not replenished. */
  get held(): boolean {
    return this.#held;
  }

  headers(set: HeaderSet, more?: HeaderList): void {
    if (this.#finished()) return;
    this.#sender.headers(this, set, more, false);
  }

  /** Sends the bytes as soon as flow control allows. The caller must not modify them afterwards. */
  data(data: Buffer): void {
    if (this.#finished() || data.length === 0) return;
    this.#queueOrSend(data);
  }

  /** Ends this side with a header block: trailers, or a headers-only response if no headers were sent before. */
  end(set: HeaderSet, more?: HeaderList): void {
    if (this.#finished()) return;
    this.#ending = true;
    if (this.#queue.length > 0) this.#trailers = { set, more };
    else this.#endWith(set, more);
  }

  #finished(): boolean {
    return this.#ending || this.closed;
  }

  #queueOrSend(data: Buffer): void {
    const sent = this.#queue.length > 0 ? 0 : this.#sender.data(this, data);
    if (sent === data.length) return;
    this.#queue.push(sent === 0 ? data : data.subarray(sent));
    this.#queuedBytes += data.length - sent;
    if (this.#queuedBytes > CONGESTED_BYTES) this.#congested = true;
    this.#sender.wait(this);
  }

  #endWith(set: HeaderSet, more: HeaderList | undefined): void {
    this.#sender.headers(this, set, more, true);
    this.localEnded = true;
    if (this.remoteEnded) this.#host.forget(this);
    // The response is complete, so tell the client to stop sending the request (RFC 9113, section 8.1).
    else this.reset(ErrorCode.none);
  }

  /** Sends up to `limit` queued bytes. Returns true if the queue is then empty. */
  pump(limit: number): boolean {
    let budget = limit;
    while (this.#queue.length > 0 && budget > 0) {
      const head = this.#queue[0]!;
      const part = head.length > budget ? head.subarray(0, budget) : head;
      const sent = this.#sender.data(this, part);
      this.#queuedBytes -= sent;
      budget -= sent;
      if (sent === head.length) this.#queue.shift();
      else this.#queue[0] = head.subarray(sent);
      if (sent < part.length) return false;
    }
    if (this.#queue.length > 0) return false;
    this.#flushed();
    // The listener may have queued more data from `drained`.
    return this.#queue.length === 0;
  }

  #flushed(): void {
    if (this.#trailers !== undefined) {
      this.#endWith(this.#trailers.set, this.#trailers.more);
    } else if (this.#congested) {
      this.#congested = false;
      this.listener?.drained();
    }
  }

  /** Applies backpressure by no longer replenishing the peer's window. Data in flight still arrives. */
  hold(): void {
    this.#held = true;
  }
  release(): void {
    if (!this.#held) return;
    this.#held = false;
    if (!this.closed && !this.remoteEnded) this.#host.credit(this);
  }

  /** Aborts the stream in both directions. The listener receives no further callbacks. */
  reset(code: number): void {
    if (this.closed || (this.localEnded && this.remoteEnded)) return;
    this.#host.sendReset(this, code);
    this.#drop();
    this.#host.forget(this);
  }

  /** Called when the peer has reset the stream or the connection has closed. */
  lost(code: number): void {
    if (this.closed) return;
    const { listener } = this;
    this.#drop();
    listener?.reset(code);
  }

  #drop(): void {
    this.closed = true;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#trailers = undefined;
    this.listener = undefined;
  }
}
