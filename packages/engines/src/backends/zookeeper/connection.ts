/**
 * One connection to one server, for one session. Responses arrive in request order, and one that does not ends the
 * connection.
 */
import { connect, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectSecurely } from 'node:tls';
import { Notifier } from '../../runtime/async/notifier.ts';
import { EngineError, type EngineErrorReason, messageOf } from '../../runtime/errors/engine-error.ts';
import type { AddressBook } from '../net/address-book.ts';
import { certificateFault, namedFor } from '../net/certificates.ts';
import { nextXid, Op, WireReader, WireWriter } from './wire.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Access {
  readonly addresses: readonly Address[];
  readonly book: AddressBook;
  /** Digest credentials as `name:password`. */
  readonly digest: string | undefined;
  /** Undefined for a plain connection. */
  readonly tls: ConnectionOptions | undefined;
  /** Servers respond to a request above their `jute.maxbuffer` by closing the connection. */
  readonly requestMaxBytes: number;
}

/** Identifies a session. An `id` of 0n requests a new session, or reports that this one has expired. */
export interface SessionCredentials {
  readonly id: bigint;
  readonly password: Uint8Array;
  readonly timeoutMs: number;
}

/** An error code from the server. */
export class ZooKeeperRefusal extends Error {
  readonly code: number;

  constructor(code: number) {
    super(`code ${code}`);
    this.code = code;
  }
}

interface Waiting {
  /** The request's id. */
  readonly xid?: number;
  readonly bytes?: number;
  resolve(reader: WireReader, zxid: bigint): void;
  reject(error: unknown): void;
}

/** How Node.js reports that the other side closed the socket. */
const CLOSED_BY_PEER = /EPIPE|ECONNRESET|disconnected before/;
const NOTIFICATION = -1;
const AUTH = -4;
export const CONNECT_MS = 1500;

export class Connection {
  /** Notifies with the path of a node whose one-time watch has fired. */
  readonly events: Notifier = new Notifier();
  readonly #socket: Socket;
  readonly #waiting: Waiting[] = [];
  /** Concatenated only when a frame is complete, because a list of names can have many megabytes. */
  #chunks: Buffer[] = [];
  #missingBytes = 0;
  #xid = 0;
  #failure: EngineError | undefined;
  readonly #fail: (why: string, fault?: EngineError, reason?: EngineErrorReason) => void;
  #silentMs = CONNECT_MS;
  /** Runs while a response is awaited. The socket's own timeout would be postponed by each further request. */
  #silence: NodeJS.Timeout | undefined;

  private constructor(address: Address, { tls, book, requestMaxBytes }: Access) {
    const { lookup } = book;
    this.#socket =
      tls === undefined
        ? connect({ lookup, ...address })
        : connectSecurely({ lookup, ...namedFor(address.host, tls), ...address });
    this.#socket.setNoDelay(true);
    let peer: string | undefined;
    this.#socket.once('connect', () => {
      peer = this.#socket.remoteAddress;
    });
    // The handshake is sent only after these steps, and this process may have been busy before them.
    for (const step of ['lookup', 'connect', 'secureConnect']) this.#socket.once(step, () => this.#awaitAnswer());
    const where = `${address.host}:${address.port}`;
    const fail = (why: string, fault?: EngineError, reason?: EngineErrorReason): void => {
      if (this.#waiting.length > 0) book.failed(peer);
      // Later requests were never sent. Those in flight get an unknown outcome below.
      this.#failure ??=
        fault ?? new EngineError('unavailable', `ZooKeeper: ${where}: ${why}`, { reason, outcome: 'not-applied' });
      this.#socket.destroy();
      clearTimeout(this.#silence);
      this.events.end();
      const { code, message, cause } = this.#failure;
      const lost = new EngineError(code, message, { reason: this.#failure.reason, cause });
      for (const waiting of this.#waiting.splice(0))
        waiting.reject((waiting.bytes ?? 0) > requestMaxBytes ? tooLarge(message, requestMaxBytes) : lost);
    };
    this.#socket.on('error', (error) => {
      const reason = CLOSED_BY_PEER.test(messageOf(error)) ? 'connection-closed' : undefined;
      fail(messageOf(error), tls && certificateFault('ZooKeeper', where, error), reason);
    });
    this.#socket.on('close', () => fail('the connection was closed', undefined, 'connection-closed'));
    this.#fail = fail;
    this.#socket.on('data', (chunk: Buffer) => {
      try {
        this.#hear(chunk);
      } catch (error) {
        fail(`malformed response: ${messageOf(error)}`);
      }
    });
  }

  /** Connects and opens or resumes a session. The connection is closed if a response takes longer than `silentMs`. */
  static async open(
    address: Address,
    credentials: SessionCredentials,
    access: Access,
    silentMs: number,
  ): Promise<{ readonly connection: Connection; readonly credentials: SessionCredentials }> {
    const { digest } = access;
    const connection = new Connection(address, access);
    const handshake = new WireWriter()
      .int(0)
      .long(0n)
      .int(credentials.timeoutMs)
      .long(credentials.id)
      .bytes(credentials.password);
    const answered = new Promise<WireReader>((resolve, reject) => connection.#waiting.push({ resolve, reject }));
    connection.#awaitAnswer();
    connection.#socket.write(handshake.boolean(false).frame());
    const answer = await answered;
    answer.int();
    const [timeoutMs, id, password] = [answer.int(), answer.long(), answer.bytes()];
    connection.#silentMs = silentMs;
    // The server accepts any credentials here, and refuses later requests that they do not permit.
    if (digest !== undefined && id !== 0n) {
      const auth = new WireWriter().int(AUTH).int(Op.auth).int(0).text('digest').text(digest);
      connection.#socket.write(auth.frame());
    }
    return { connection, credentials: { id, password, timeoutMs } };
  }

  get isClosed(): boolean {
    return this.#failure !== undefined;
  }

  /** Open, with no request in flight. */
  get isIdle(): boolean {
    return !this.isClosed && this.#waiting.length === 0;
  }

  close(): void {
    this.#socket.destroy();
  }

  ask<T>(type: number, write: (writer: WireWriter) => void, read: (reader: WireReader, zxid: bigint) => T): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) return reject(this.#failure);
      this.#xid = nextXid(this.#xid);
      const writer = new WireWriter().int(this.#xid).int(type);
      write(writer);
      // Keep the process alive while it waits for a response.
      this.#socket.ref();
      const frame = writer.frame();
      this.#waiting.push({
        xid: this.#xid,
        bytes: frame.length,
        resolve: (reader, zxid) => resolve(read(reader, zxid)),
        reject,
      });
      if (this.#waiting.length === 1) this.#awaitAnswer();
      this.#socket.write(frame);
    });
  }

  #awaitAnswer(): void {
    clearTimeout(this.#silence);
    // First read whatever arrived while this process was paused.
    const look = (): void =>
      void setImmediate(
        () =>
          this.#silence === timer && this.#waiting.length > 0 && this.#fail('no response', undefined, 'no-response'),
      );
    const timer = setTimeout(look, this.#silentMs).unref();
    this.#silence = timer;
  }

  #hear(chunk: Buffer): void {
    this.#awaitAnswer();
    this.#chunks.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    let rest = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    for (;;) {
      const end = 4 + (rest.length < 4 ? 0 : rest.readInt32BE(0));
      this.#missingBytes = end - rest.length;
      if (this.#missingBytes > 0) break;
      this.#receiveFrame(rest.subarray(4, end));
      rest = rest.subarray(end);
    }
    this.#chunks = rest.length === 0 ? [] : [rest];
  }

  #receiveFrame(frame: Buffer): void {
    const reader = new WireReader(frame);
    // The response to the handshake has no header.
    if (this.#xid === 0 && this.#waiting.length === 1) return this.#next()!.resolve(reader, 0n);
    const [xid, zxid, code] = [reader.int(), reader.long(), reader.int()];
    if (xid === NOTIFICATION) {
      reader.int();
      reader.int();
      this.events.notify(reader.text());
      return;
    }
    if (xid === AUTH && code !== 0) {
      const why = 'ZooKeeper: the server does not accept digest authentication';
      return this.#fail(why, new EngineError('refused', why, { outcome: 'not-applied' }));
    }
    if (xid < 0) return;
    const [waiting] = this.#waiting;
    if (waiting?.xid !== xid) return this.#fail('a response arrived out of order');
    if (code === 0) waiting.resolve(reader, zxid);
    else waiting.reject(new ZooKeeperRefusal(code));
    // Dequeue it last, so that its caller fails with the others if the response cannot be parsed.
    this.#next();
  }

  #next(): Waiting | undefined {
    const waiting = this.#waiting.shift();
    if (this.#waiting.length === 0) this.#socket.unref();
    return waiting;
  }
}

function tooLarge(message: string, maxBytes: number): EngineError {
  const advice =
    'store less data per record or log, or raise jute.maxbuffer on the servers and set requestMaxBytes to match';
  return new EngineError('refused', `${message} during a request of more than ${maxBytes} bytes: ${advice}`, {
    reason: 'too-large',
    outcome: 'unknown',
  });
}
