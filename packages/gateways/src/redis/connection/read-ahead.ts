/**
 * Buffers input between a connection and its session.
 *
 * Synchronous clients such as redis-py and Jedis send a whole pipeline before they read any reply. If the gateway
 * stopped reading while its output was congested, both sides would wait forever. The input is buffered unparsed,
 * because its replies could be much larger.
 */
import type { Address, Connection, ConnectionHandler, Env, NetError } from '@quorate/env';

const CLIENT_BYTES_MAX = 128 * 1024 * 1024;
const TOTAL_BYTES_MAX = 256 * 1024 * 1024;
/** Small chunks are joined up to this size, because each chunk costs memory and an event-loop turn. */
const JOINED_BYTES = 8192;

/**
 * Shared by all clients. It is separate from the command budget, so clients that never read cannot starve the others.
 */
interface SharedBudget {
  readonly env: Pick<Env, 'tasks'>;
  readAheadBytes: number;
}

export class ReadAhead implements Connection, ConnectionHandler {
  /** Must be set before data arrives. */
  handler: ConnectionHandler | undefined;
  readonly #connection: Connection;
  readonly #budget: SharedBudget;
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  #isPaused = false;
  #isReading = true;
  #isDeliveryScheduled = false;
  #hasEnded = false;
  #isClosing = false;

  constructor(connection: Connection, budget: SharedBudget) {
    this.#connection = connection;
    this.#budget = budget;
  }

  get remote(): Address {
    return this.#connection.remote;
  }
  get bufferedBytes(): number {
    return this.#connection.bufferedBytes;
  }
  get congested(): boolean {
    return this.#connection.congested;
  }

  write(chunk: Uint8Array): void {
    this.#connection.write(chunk);
    if (!this.#isReading) this.#updateFlow();
  }

  pause(): void {
    this.#isPaused = true;
    this.#updateFlow();
  }

  resume(): void {
    this.#isPaused = false;
    this.#updateFlow();
  }

  close(): void {
    this.#drop();
    this.#connection.close();
  }

  destroy(): void {
    this.#drop();
    this.#connection.destroy();
  }

  data(chunk: Uint8Array): void {
    if (this.#isClosing) return;
    if (this.#isPassThrough) return this.handler?.data(chunk);
    const isShort = (this.#chunks.at(-1)?.length ?? JOINED_BYTES) + chunk.length < JOINED_BYTES;
    this.#chunks.push(isShort ? Buffer.concat([this.#chunks.pop()!, chunk]) : chunk);
    this.#count(chunk.length);
    this.#updateFlow();
  }

  drained(): void {
    this.handler?.drained?.();
    this.#updateFlow();
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#chunks.length === 0) this.handler?.ended?.();
  }

  closed(error: NetError | undefined): void {
    this.#drop();
    this.handler?.closed(error);
  }

  get #isPassThrough(): boolean {
    return !this.#isPaused && this.#chunks.length === 0;
  }

  #updateFlow(): void {
    if (this.#isClosing) return;
    if (!this.#isPaused && this.#chunks.length > 0) this.#scheduleDelivery();
    const hasCapacity = this.#bytes < CLIENT_BYTES_MAX && this.#budget.readAheadBytes < TOTAL_BYTES_MAX;
    const isReading = this.#isPassThrough || (this.congested && hasCapacity);
    if (isReading === this.#isReading) return;
    this.#isReading = isReading;
    if (isReading) this.#connection.resume();
    else this.#connection.pause();
  }

  /** Delivers one chunk per event-loop turn, so that other clients are served in between. */
  #scheduleDelivery(): void {
    if (this.#isDeliveryScheduled) return;
    this.#isDeliveryScheduled = true;
    this.#budget.env.tasks.defer(() => {
      this.#isDeliveryScheduled = false;
      const chunk = this.#isPaused ? undefined : this.#chunks.shift();
      if (chunk === undefined) return;
      this.#count(-chunk.length);
      this.handler?.data(chunk);
      if (this.#hasEnded && !this.#isClosing) this.ended();
      this.#updateFlow();
    });
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#budget.readAheadBytes += bytes;
  }

  #drop(): void {
    this.#isClosing = true;
    this.#chunks.length = 0;
    this.#count(-this.#bytes);
  }
}
