import { ConnectionError, ErrorCode, PREFACE } from './protocol.ts';

/** Consumes the client connection preface, which may arrive in several chunks. */
export class PrefaceReader {
  #left: number = PREFACE.length;

  get isDone(): boolean {
    return this.#left === 0;
  }

  /**
   * Returns the part of `chunk` that follows the preface.
   *
   * @throws ConnectionError if the bytes do not match the preface.
   */
  take(chunk: Buffer): Buffer {
    const done = PREFACE.length - this.#left;
    const take = Math.min(this.#left, chunk.length);
    if (PREFACE.compare(chunk, 0, take, done, done + take) !== 0) {
      throw new ConnectionError(ErrorCode.protocol, 'invalid HTTP/2 client preface');
    }
    this.#left -= take;
    return chunk.subarray(take);
  }
}
