import type { FramedConnection } from './framed-connection.ts';

/** Maximum size of the bulk frames queued for a congested socket. More are dropped. */
export const BULK_QUEUED_BYTES_MAX: number = 64 * 1024 * 1024;
/** With this many bytes buffered in the socket the peer has stopped reading, and even urgent frames are dropped. */
const SOCKET_BYTES_MAX: number = 16 * 1024 * 1024;

/**
 * Two priorities on one socket. Urgent frames are written immediately, and bulk frames only while the socket is not
 * congested. An urgent frame thus waits behind at most the socket's high-water mark plus one bulk frame.
 */
export class Lanes {
  readonly #framed: FramedConnection;
  #bulk: (readonly Uint8Array[])[] = [];
  #head = 0;
  #bulkBytes = 0;

  constructor(framed: FramedConnection) {
    this.#framed = framed;
  }

  get queuedBytes(): number {
    return this.#bulkBytes + this.#framed.connection.bufferedBytes;
  }

  /** Sends an urgent frame. Returns false if it was dropped. */
  urgent(pieces: readonly Uint8Array[]): boolean {
    if (this.#framed.connection.bufferedBytes > SOCKET_BYTES_MAX) return false;
    this.#framed.write(pieces);
    return true;
  }

  /** Sends or queues a bulk frame. Returns false if it was dropped. */
  bulk(pieces: readonly Uint8Array[]): boolean {
    if (this.#bulkBytes === 0 && !this.#framed.connection.congested) {
      this.#framed.write(pieces);
      return true;
    }
    if (this.#bulkBytes > BULK_QUEUED_BYTES_MAX) return false;
    this.#bulk.push(pieces);
    this.#bulkBytes += size(pieces);
    return true;
  }

  /** Writes queued bulk frames after the socket has drained. */
  drained(): void {
    while (this.#head < this.#bulk.length && !this.#framed.connection.congested) {
      const pieces = this.#bulk[this.#head++]!;
      this.#bulkBytes -= size(pieces);
      this.#framed.write(pieces);
    }
    if (this.#head === this.#bulk.length) {
      this.#bulk = [];
      this.#head = 0;
    }
  }
}

function size(pieces: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const piece of pieces) bytes += piece.length;
  return bytes;
}
