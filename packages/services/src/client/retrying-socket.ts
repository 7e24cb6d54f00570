import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

/** A larger request is not sent a second time. */
const REPLAY_MAX_BYTES = 65_536;

/** Returns a new connection, or undefined if the request must not be repeated. */
export type Reconnect = (error: Error | undefined) => Promise<Socket | undefined>;

/**
 * Stands in for a keep-alive connection during one request. If the connection closes before the first byte of the
 * response, the request's bytes are written to a new one. `node:http` itself cannot send a request twice.
 */
export class RetryingSocket extends Duplex {
  /** The request, which `node:http` stores here. */
  declare _httpMessage?: unknown;
  readonly #reconnect: Reconnect;
  #socket: Socket;
  /** What has been written. Undefined once the request can no longer be repeated. */
  #written: Buffer[] | undefined = [];
  #writtenBytes = 0;
  #reconnecting: Promise<void> | undefined;
  #isReleased = false;

  constructor(socket: Socket, reconnect: Reconnect) {
    super({ allowHalfOpen: false });
    this.#reconnect = reconnect;
    this.#socket = socket;
    this.#listen('on');
    this.once('free', () => this.#release());
  }

  get remoteAddress(): string | undefined {
    return this.#socket.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#socket.remotePort;
  }

  get localAddress(): string | undefined {
    return this.#socket.localAddress;
  }

  get localPort(): number | undefined {
    return this.#socket.localPort;
  }

  setTimeout(timeoutMs: number, listener?: () => void): this {
    if (!this.#isReleased) this.#socket.setTimeout(timeoutMs);
    if (listener === undefined) return this;
    return timeoutMs === 0 ? this.off('timeout', listener) : this.once('timeout', listener);
  }

  /** All connections to instances have this option, and the next. */
  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  ref(): this {
    if (!this.#isReleased) this.#socket.ref();
    return this;
  }

  unref(): this {
    if (!this.#isReleased) this.#socket.unref();
    return this;
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(chunk: Buffer, encoding: BufferEncoding, done: () => void): void {
    if (this.#reconnecting !== undefined) return void this.#reconnecting.then(() => this._write(chunk, encoding, done));
    this.#writtenBytes += chunk.length;
    if (this.#writtenBytes > REPLAY_MAX_BYTES) this.#written = undefined;
    // The caller may reuse its buffer once the write is complete.
    this.#written?.push(Buffer.from(chunk));
    if (this.#socket.writable) this.#socket.write(chunk, () => done());
    else done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#listen('off');
    if (!this.#isReleased) this.#socket.destroy();
    done(error);
  }

  #listen(action: 'on' | 'off'): void {
    this.#socket[action]('data', this.#onData)[action]('timeout', this.#onTimeout);
    this.#socket[action]('end', this.#onLost)[action]('error', this.#onLost);
  }

  readonly #onData = (chunk: Buffer): void => {
    this.#written = undefined;
    if (!this.push(chunk)) this.#socket.pause();
  };

  readonly #onTimeout = (): void => void this.emit('timeout');

  readonly #onLost = (error?: Error): void => {
    const written = this.#written;
    this.#written = undefined;
    this.#listen('off');
    this.#socket.destroy();
    if (written === undefined) return this.#fail(error);
    const resume = (socket: Socket | undefined): void => {
      this.#reconnecting = undefined;
      if (this.destroyed) return void socket?.destroy();
      if (socket === undefined) return this.#fail(error);
      this.#socket = socket.setTimeout(this.#socket.timeout ?? 0);
      this.#listen('on');
      socket.write(Buffer.concat(written));
    };
    // A failure to connect must not suggest that no instance has seen the request.
    this.#reconnecting = this.#reconnect(error).then(resume, () => resume(undefined));
  };

  #fail(error: Error | undefined): void {
    if (error === undefined) this.push(null);
    else this.destroy(error);
  }

  /** Returns the connection to its pool. */
  #release(): void {
    this.#isReleased = true;
    this.destroy();
    Object.assign(this.#socket, { _httpMessage: this._httpMessage }).resume().emit('free');
  }
}
