import type { Connection, ConnectionHandler, NetError } from '@quorate/env';
import {
  encodeRefusal,
  FrameDecoder,
  FrameKind,
  type FrameMemory,
  FrameWriter,
  foreignAnswer,
  PREFACE,
  WireError,
} from '../wire/index.ts';

/** Receives a connection's frames. It is replaced after the handshake. */
export interface FrameListener {
  frame(kind: number, payload: Uint8Array): void;
  drained?(): void;
  /** Called once, last, whichever side closed. `reason` is set unless the close was orderly. */
  closed(reason: Error | undefined): void;
}

/**
 * A connection that exchanges frames, and closes on malformed input. A listener may also throw `WireError` to close it.
 */
export class FramedConnection implements ConnectionHandler {
  #connection: Connection | undefined;
  #listener: FrameListener;
  readonly #decoder: FrameDecoder = new FrameDecoder((kind, payload) => {
    this.framesIn += 1;
    this.#listener.frame(kind, payload);
  });
  readonly #writer: FrameWriter = new FrameWriter();
  readonly #onConnected: (() => void) | undefined;
  #prefaceSent = false;
  #closed = false;
  bytesIn = 0;
  framesIn = 0;

  constructor(listener: FrameListener, onConnected?: () => void) {
    this.#listener = listener;
    this.#onConnected = onConnected;
  }

  /** Sets the underlying connection. Call this first. */
  attach(connection: Connection): void {
    this.#connection = connection;
  }

  get connection(): Connection {
    if (this.#connection === undefined) throw new TypeError('a framed connection must be attached first');
    return this.#connection;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Ends the handshake. Larger frames are then accepted, assembled in `memory` and passed to `listener`. */
  establish(listener: FrameListener, frameBytesMax: number, memory: FrameMemory): void {
    this.#listener = listener;
    this.#decoder.established(frameBytesMax, memory);
  }

  /** Lets the current frame's buffer be reused. See `FrameDecoder.release`. */
  release(payload: Uint8Array): void {
    this.#decoder.release(payload);
  }

  /** Sends one frame, together with the others of this turn. */
  send(kind: number, payload: Uint8Array): void {
    if (this.#closed) return;
    this.#open();
    this.#writer.simple(kind, payload);
    this.write(this.#writer.take());
  }

  write(pieces: readonly Uint8Array[]): void {
    if (this.#closed) return;
    for (let i = 0; i < pieces.length; i++) this.connection.write(pieces[i]!);
  }

  /** Sends a last frame and closes. */
  finish(kind: number, payload: Uint8Array, reason: Error | undefined): void {
    if (this.#closed) return;
    this.send(kind, payload);
    this.connection.close();
    this.#end(reason);
  }

  /** Closes immediately and discards queued data. */
  destroy(reason: Error | undefined): void {
    if (this.#closed) return;
    this.connection.destroy();
    this.#end(reason);
  }

  // --- ConnectionHandler

  connected(): void {
    this.#onConnected?.();
  }

  data(chunk: Uint8Array): void {
    if (this.#closed) return;
    this.bytesIn += chunk.length;
    try {
      this.#decoder.push(chunk);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#malformed(error, chunk);
    }
  }

  drained(): void {
    if (!this.#closed) this.#listener.drained?.();
  }

  closed(error: NetError | undefined): void {
    this.#end(error);
  }

  /** Reports the error to the other side, in its own protocol if that is recognised, and closes. */
  #malformed(error: WireError, chunk: Uint8Array): void {
    const answer = error.code === 'wrong-protocol' ? foreignAnswer(chunk) : undefined;
    if (answer === undefined) {
      const code = error.code === 'wrong-protocol' ? 'wrong-protocol' : 'other';
      this.finish(FrameKind.refusal, encodeRefusal({ code, message: error.message }), error);
      return;
    }
    const connection = this.connection;
    connection.write(answer);
    connection.close();
    this.#end(error);
  }

  #open(): void {
    if (this.#prefaceSent) return;
    this.#prefaceSent = true;
    this.connection.write(PREFACE);
  }

  #end(reason: Error | undefined): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#decoder.stop();
    this.#listener.closed(reason);
  }
}
