import type { Connection } from '@quorate/env';
import { BUFFERED_REPLY_BYTES_MAX, IN_FLIGHT_BYTES_MAX } from './limits.ts';

type Chunks = readonly Uint8Array[];

interface Slot {
  /** Undefined while the command is still running. */
  chunks: Chunks | undefined;
}

/** Writes the replies of one connection in the order of their commands, whichever finishes first. */
export class ReplyQueue {
  readonly #connection: Pick<Connection, 'write' | 'bufferedBytes'>;
  /** Invariant: the first slot is unfinished. */
  readonly #slots: Slot[] = [];
  #bufferedBytes = 0;
  #inFlightBytes = 0;

  constructor(connection: Pick<Connection, 'write' | 'bufferedBytes'>) {
    this.#connection = connection;
  }

  /** The number of replies that have not been written yet. */
  get length(): number {
    return this.#slots.length;
  }

  /** The size of all finished replies that the client has not read. */
  get bytes(): number {
    return this.#connection.bufferedBytes + this.#bufferedBytes;
  }

  /** Whether unfinished commands, or the replies behind them, hold too much memory to start another command. */
  get isFull(): boolean {
    return this.#inFlightBytes > IN_FLIGHT_BYTES_MAX || this.#bufferedBytes > BUFFERED_REPLY_BYTES_MAX;
  }

  add(chunks: Chunks): void {
    if (this.#slots.length === 0) return this.#write(chunks);
    this.#slots.push({ chunks });
    this.#bufferedBytes += sizeOf(chunks);
  }

  /** Adds a message ahead of the last reply if that is unfinished, because a blocked command may never finish. */
  addBeforeBlocked(chunks: Chunks): void {
    if (this.#slots.at(-1)?.chunks !== undefined) return this.add(chunks);
    this.#slots.splice(-1, 0, { chunks });
    this.#bufferedBytes += sizeOf(chunks);
    this.#flush();
  }

  /** Reserves the position of a reply, and returns the function that fills it. */
  reserve(inFlightBytes: number): (chunks: Chunks) => void {
    const slot: Slot = { chunks: undefined };
    this.#slots.push(slot);
    this.#inFlightBytes += inFlightBytes;
    return (chunks) => {
      slot.chunks = chunks;
      this.#inFlightBytes -= inFlightBytes;
      this.#bufferedBytes += sizeOf(chunks);
      this.#flush();
    };
  }

  #flush(): void {
    while (this.#slots[0]?.chunks !== undefined) {
      const chunks = this.#slots.shift()!.chunks!;
      this.#bufferedBytes -= sizeOf(chunks);
      this.#write(chunks);
    }
  }

  #write(chunks: Chunks): void {
    for (const chunk of chunks) this.#connection.write(chunk);
  }
}

const sizeOf = (chunks: Chunks): number => chunks.reduce((sum, { length }) => sum + length, 0);
