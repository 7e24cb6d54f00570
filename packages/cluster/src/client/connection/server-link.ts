import type { Address, Connection, ConnectionHandler, Env, NetError } from '@quorate/env';
import { ByteReader, ByteWriter, withoutStack } from '@quorate/patterns/base';
import { formatAddress } from '../../protocol/addresses.ts';
import { type ItemSink, ItemWriter, readItems } from '../../protocol/envelope.ts';
import { CoreError } from '../../protocol/errors.ts';
import { readFailure } from '../../protocol/failures.ts';
import { ClientFrame, Operation, Status } from '../../protocol/operations.ts';
import {
  decodeRefusal,
  decodeWelcome,
  encodeHello,
  FrameDecoder,
  FrameKind,
  FrameWriter,
  PREFACE,
  PROTOCOL_VERSION,
  PROTOCOL_VERSION_MIN,
  type Welcome,
  WireError,
} from '../../wire/index.ts';

/** Opens a connection to a server. */
export type Dial = (to: Address, handler: ConnectionHandler) => Connection;

/** A user's credentials. */
export interface Login {
  readonly user: string;
  readonly password: string;
}

export interface LinkOwner {
  /** The handshake is complete, and requests may be sent. */
  opened(link: ServerLink, welcome: Welcome): void;
  /** Receives a response in `payload` from `start` to `end`. Throws `WireError` if it is malformed. */
  item(link: ServerLink, id: number, status: number, payload: Uint8Array, start: number, end: number): void;
  /** Called once, last. `error.outcome` does not apply to the requests that were in flight. */
  closed(link: ServerLink, error: CoreError): void;
}

interface LinkOptions {
  readonly env: Pick<Env, 'tasks'>;
  readonly dial: Dial;
  readonly address: Address;
  /** 0 when it is not known yet. */
  readonly clusterId: number;
  readonly clientId: string;
  readonly login?: Login | undefined;
}

/** The location of a request's encoded body, kept for retries: `chunk` from `start` to `end`. */
export interface Encoded {
  chunk: Uint8Array | undefined;
  start: number;
  end: number;
}

/**
 * The connection to one server. It performs the handshake and sends all requests of an event-loop turn in one write
 * (Joshi, "Patterns of Distributed Systems", Single-Socket Channel and Request Pipeline).
 */
export class ServerLink implements ConnectionHandler, ItemSink {
  readonly address: Address;
  readonly #env: Pick<Env, 'tasks'>;
  readonly #owner: LinkOwner;
  readonly #connection: Connection;
  readonly #decoder: FrameDecoder;
  readonly #hello: Uint8Array;
  readonly #writer: ByteWriter = new ByteWriter(1024);
  readonly #items: ItemWriter = new ItemWriter(this.#writer, ClientFrame.requests);
  readonly #login: Login | undefined;
  #phase: 'dialling' | 'greeting' | 'login' | 'open' | 'closed' = 'dialling';
  /** Requests encoded since the last flush. The next flush sets their `chunk`. */
  #batch: Encoded[] = [];
  #flushing = false;
  #failure: CoreError | undefined;
  #welcome: Welcome | undefined;
  /** Whether data has arrived since the watchdog last cleared this flag. */
  heard = true;
  /** Whether the server refused the connection because it has reached its client limit. */
  full = false;
  silentTicks = 0;
  /** Whether the server has answered as the leader and has not redirected a request since. */
  leads = false;

  constructor(options: LinkOptions, owner: LinkOwner) {
    this.#env = options.env;
    this.#owner = owner;
    this.address = options.address;
    this.#login = options.login;
    this.#hello = encodeHello({
      role: 'client',
      clientId: options.clientId,
      clusterId: options.clusterId,
      versionMin: PROTOCOL_VERSION_MIN,
      versionMax: PROTOCOL_VERSION,
    });
    this.#decoder = new FrameDecoder((kind, payload) => this.#frame(kind, payload));
    this.#connection = options.dial(options.address, this);
  }

  get open(): boolean {
    return this.#phase === 'open';
  }

  /** Whether the socket is connected but the server has not answered the handshake yet. */
  get greeting(): boolean {
    return this.#phase === 'greeting';
  }

  get welcome(): Welcome | undefined {
    return this.#welcome;
  }

  get gone(): boolean {
    return this.#phase === 'closed';
  }

  /** Starts a request and returns the writer for its body. The link must be open, and `end` must follow. */
  begin(id: number, operation: number): ByteWriter {
    return this.#items.begin(id, operation);
  }

  /** Finishes the current request. `encoded` receives the body's location by the end of the event-loop turn. */
  end(encoded: Encoded): void {
    encoded.start = this.#items.bodyStart;
    encoded.end = this.#items.length;
    this.#items.end();
    this.#batch.push(encoded);
    this.#flushSoon();
  }

  /** Discards the current request. */
  cancel(): void {
    this.#items.cancel();
  }

  /** The size of the current request's body. */
  get bodyBytes(): number {
    return this.#items.length - this.#items.bodyStart;
  }

  /** Sends a request without keeping its body for retries. */
  post(id: number, operation: number, body?: (writer: ByteWriter) => void): void {
    const writer = this.#items.begin(id, operation);
    body?.(writer);
    this.#items.end();
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#env.tasks.defer(() => this.#flush());
  }

  #flush(): void {
    this.#flushing = false;
    if (this.#items.length === 0) return;
    const chunk = this.#items.take();
    const batch = this.#batch;
    for (let i = 0; i < batch.length; i++) batch[i]!.chunk = chunk;
    this.#batch = [];
    if (this.#phase === 'open') this.#connection.write(chunk);
  }

  ping(): void {
    if (this.#phase === 'open') this.#write(FrameKind.ping, EMPTY);
  }

  /** Sends what is queued, then closes. */
  close(): void {
    this.#flush();
    if (this.#phase !== 'closed') this.#connection.close();
  }

  /** Drops the connection immediately. */
  fail(error: CoreError): void {
    if (this.#phase === 'closed') return;
    this.#failure ??= error;
    this.#decoder.stop();
    this.#connection.destroy();
  }

  connected(): void {
    this.#phase = 'greeting';
    this.#connection.write(PREFACE);
    this.#write(FrameKind.hello, this.#hello);
  }

  data(chunk: Uint8Array): void {
    this.heard = true;
    try {
      this.#decoder.push(chunk);
    } catch (error) {
      this.fail(wireFailure(error, this.address));
    }
  }

  closed(error: NetError | undefined): void {
    this.#phase = 'closed';
    this.#flush();
    if (error?.code === 'not-trusted') this.#failure ??= notTrusted(error.message, error);
    const reason = error === undefined ? 'the server closed the connection' : error.message;
    this.#owner.closed(this, this.#failure ?? unavailable(this.address, reason, error));
  }

  #frame(kind: number, payload: Uint8Array): void {
    if (kind === ClientFrame.replies && (this.#phase === 'open' || this.#phase === 'login')) {
      return readItems(payload, this);
    }
    switch (kind) {
      case FrameKind.welcome:
        return this.#welcomed(payload);
      case FrameKind.refusal: {
        const { code, message } = decodeRefusal(payload);
        this.full = code === 'overloaded';
        if (code === 'not-trusted') return this.fail(notTrusted(`${formatAddress(this.address)}: ${message}`));
        const known = code === 'wrong-cluster' || code === 'wrong-protocol' ? code : 'unavailable';
        return this.fail(new CoreError(known, message, { retryable: known === 'unavailable' }));
      }
      case FrameKind.ping:
        return this.#write(FrameKind.pong, payload);
      case FrameKind.pong:
        return;
      case FrameKind.goodbye:
        return this.fail(unavailable(this.address, 'the server is shutting the connection down', undefined));
      default:
        throw new WireError('unexpected', `unexpected frame of kind ${kind} from a server`);
    }
  }

  item(id: number, status: number, payload: Uint8Array, start: number, end: number): void {
    if (this.#phase === 'login') return this.#loggedIn(status, new ByteReader(payload, start, end));
    this.#owner.item(this, id, status, payload, start, end);
  }

  #welcomed(payload: Uint8Array): void {
    if (this.#phase !== 'greeting') throw new WireError('unexpected', 'the server sent a second welcome frame');
    this.#welcome = decodeWelcome(payload);
    this.#decoder.established();
    if (this.#login === undefined) return this.#open();
    this.#phase = 'login';
    const { user, password } = this.#login;
    const items = new ItemWriter(new ByteWriter(128), ClientFrame.requests);
    const writer = items.begin(0, Operation.authenticate);
    writer.text(user);
    writer.text(password);
    items.end();
    this.#connection.write(items.take());
  }

  #loggedIn(status: number, reader: ByteReader): void {
    if (status === Status.ok) return this.#open();
    const { error } = readFailure(reader);
    this.fail(error.retryable ? unavailable(this.address, error.message, error) : error);
  }

  #open(): void {
    this.#phase = 'open';
    this.#owner.opened(this, this.#welcome!);
  }

  /** Whether the client has credentials to log in with. */
  get hasLogin(): boolean {
    return this.#login !== undefined;
  }

  #write(kind: number, payload: Uint8Array): void {
    const frames = new FrameWriter();
    frames.simple(kind, payload);
    for (const piece of frames.take()) this.#connection.write(piece);
  }
}

const EMPTY: Uint8Array = new Uint8Array(0);

export function unavailable(address: Address, reason: string, cause: unknown): CoreError {
  const message = `${address.host}:${address.port}: ${reason}`;
  return withoutStack(() => new CoreError('unavailable', message, { retryable: true, cause }));
}

/** Not retryable, because an operator must fix the certificates first. */
function notTrusted(message: string, cause?: unknown): CoreError {
  return withoutStack(() => new CoreError('not-trusted', message, { cause }));
}

function wireFailure(error: unknown, address: Address): CoreError {
  if (!(error instanceof WireError)) throw error;
  return new CoreError('wrong-protocol', `${address.host}:${address.port} broke the protocol: ${error.message}`, {
    retryable: true,
    cause: error,
  });
}
