/**
 * Between a connection and its session. Clients that block, as redis-py and Jedis do, read no answer before they have sent their whole pipeline: if nothing were read
 * while answers wait, each side would wait for the other. So what comes meanwhile is kept as it is, which takes less room than its answers might.
 */
import type { Address, Connection, ConnectionHandler, Env, NetError } from '@quorate/env';

const OWN_BYTES_MAX = 128 * 1024 * 1024;
const ALL_BYTES_MAX = 256 * 1024 * 1024;
/** Short chunks are joined up to that: each takes room besides its bytes, and a turn. */
const JOINED_BYTES = 8192;

/** Of all clients of a port. Apart from the room for commands, so that those who never read take nothing from the others. */
interface Room {
  readonly env: Pick<Env, 'tasks'>;
  aheadBytes: number;
}

export class ReadAhead implements Connection, ConnectionHandler {
  /** Before anything comes. */
  handler: ConnectionHandler | undefined;
  readonly #connection: Connection;
  readonly #room: Room;
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  #isPaused = false;
  #isReading = true;
  #willPass = false;
  #hasEnded = false;
  #isClosing = false;

  constructor(connection: Connection, room: Room) {
    this.#connection = connection;
    this.#room = room;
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
    if (!this.#isReading) this.#look();
  }

  pause(): void {
    this.#isPaused = true;
    this.#look();
  }

  resume(): void {
    this.#isPaused = false;
    this.#look();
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
    if (this.#isPassing) return this.handler?.data(chunk);
    const isShort = (this.#chunks.at(-1)?.length ?? JOINED_BYTES) + chunk.length < JOINED_BYTES;
    this.#chunks.push(isShort ? Buffer.concat([this.#chunks.pop()!, chunk]) : chunk);
    this.#count(chunk.length);
    this.#look();
  }

  drained(): void {
    this.handler?.drained?.();
    this.#look();
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#chunks.length === 0) this.handler?.ended?.();
  }

  closed(error: NetError | undefined): void {
    this.#drop();
    this.handler?.closed(error);
  }

  get #isPassing(): boolean {
    return !this.#isPaused && this.#chunks.length === 0;
  }

  #look(): void {
    if (this.#isClosing) return;
    if (!this.#isPaused && this.#chunks.length > 0) this.#passSoon();
    const hasRoom = this.#bytes < OWN_BYTES_MAX && this.#room.aheadBytes < ALL_BYTES_MAX;
    const isReading = this.#isPassing || (this.congested && hasRoom);
    if (isReading === this.#isReading) return;
    this.#isReading = isReading;
    if (isReading) this.#connection.resume();
    else this.#connection.pause();
  }

  /** One chunk in a turn, so that other clients have theirs. */
  #passSoon(): void {
    if (this.#willPass) return;
    this.#willPass = true;
    this.#room.env.tasks.defer(() => {
      this.#willPass = false;
      const chunk = this.#isPaused ? undefined : this.#chunks.shift();
      if (chunk === undefined) return;
      this.#count(-chunk.length);
      this.handler?.data(chunk);
      if (this.#hasEnded && !this.#isClosing) this.ended();
      this.#look();
    });
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#room.aheadBytes += bytes;
  }

  #drop(): void {
    this.#isClosing = true;
    this.#chunks.length = 0;
    this.#count(-this.#bytes);
  }
}
