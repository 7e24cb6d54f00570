/** One DNS client over TCP, where each message follows its length as two bytes (RFC 7766). */

import type { Connection, ConnectionHandler, Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { QUERY_BYTES_MAX } from './query.ts';
import type { DnsResponder } from './responder.ts';

/** A connection is closed if it has sent no complete query for this long. */
const IDLE_MS = 30_000;
const LENGTH_BYTES = 2;

export class TcpSession implements ConnectionHandler {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #connection: Connection;
  readonly #responder: DnsResponder;
  readonly #onClosed: () => void;
  #unread: Buffer = Buffer.alloc(0);
  #idleTimer: Disposable | undefined;

  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    connection: Connection,
    responder: DnsResponder,
    onClosed: () => void,
  ) {
    this.#env = env;
    this.#connection = connection;
    this.#responder = responder;
    this.#onClosed = onClosed;
    this.#restartIdleTimer();
  }

  data(chunk: Uint8Array): void {
    this.#unread = Buffer.concat([this.#unread, chunk]);
    this.#answer();
  }

  drained(): void {
    this.#connection.resume();
    this.#answer();
  }

  closed(): void {
    this.#idleTimer?.[Symbol.dispose]();
    this.#onClosed();
  }

  #answer(): void {
    const connection = this.#connection;
    while (this.#unread.length >= LENGTH_BYTES) {
      if (connection.congested) return connection.pause();
      const end = LENGTH_BYTES + this.#unread.readUInt16BE(0);
      if (end > LENGTH_BYTES + QUERY_BYTES_MAX) return connection.destroy();
      if (this.#unread.length < end) return;
      const response = this.#responder.respond(this.#unread.subarray(LENGTH_BYTES, end), 'tcp');
      if (response === undefined) return connection.destroy();
      connection.write(Buffer.concat([Buffer.of(response.length >> 8, response.length & 0xff), response]));
      this.#unread = this.#unread.subarray(end);
      this.#restartIdleTimer();
    }
  }

  #restartIdleTimer(): void {
    this.#idleTimer?.[Symbol.dispose]();
    this.#idleTimer = after(this.#env, IDLE_MS, () => this.#connection.destroy());
  }
}
