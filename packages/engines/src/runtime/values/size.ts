/** The size limits of stored values. They count bytes of UTF-8. */
import type { MemoryBudgets } from '@quorate/patterns/resilience';
import { EngineError } from '../errors/engine-error.ts';

const encoder = new TextEncoder();

export const byteLength = (text: string): number => globalThis.Buffer?.byteLength(text) ?? encoder.encode(text).length;

export const tooLarge = (message: string): EngineError =>
  new EngineError('invalid-argument', message, { reason: 'too-large' });

/** @param sizeBytes Unknown if serialising has stopped early. */
export function valueTooLarge(what: string, maxBytes: number, sizeBytes?: number): EngineError {
  const actual = sizeBytes === undefined ? '' : `, not ${sizeBytes}`;
  return tooLarge(`${what} must be at most ${maxBytes} bytes of JSON${actual}: store it elsewhere`);
}

export function checkSize(what: string, text: string, maxBytes: number): string {
  const sizeBytes = text.length * 3 <= maxBytes ? 0 : byteLength(text);
  if (sizeBytes > maxBytes) throw valueTooLarge(what, maxBytes, sizeBytes);
  return text;
}

/** The limit of values for which the backend's own limit is usually the lower one, such as a cached value. */
export const RECORD_MAX_BYTES: number = 64 * 2 ** 20;
/** The same for a callback's result, or an eighth of a small heap, because storing it takes several copies. */
export const resultMaxBytes = ({ calls }: MemoryBudgets): number =>
  Math.min(RECORD_MAX_BYTES, Math.floor(calls.maxBytes / 2));
/** The limit of the values in one atomic request, and of those in one page of a listing. */
export const BATCH_MAX_BYTES: number = 16 * 2 ** 20;

/** Adds up the values of one atomic request while they are serialised, so that it is refused before memory runs out. */
export class BatchSize {
  readonly #what: string;
  readonly #maxBytes: number;
  #sizeBytes = 0;

  /** @param what The values, such as `the payloads of one addMany()`. */
  constructor(what: string, maxBytes: number = BATCH_MAX_BYTES) {
    this.#what = what;
    this.#maxBytes = maxBytes;
  }

  /** Throws `too-large` as soon as the total exceeds the limit. */
  add(text: string): void {
    this.#sizeBytes += byteLength(text);
    if (this.#sizeBytes > this.#maxBytes)
      throw tooLarge(`${this.#what} must total at most ${this.#maxBytes / 2 ** 20} MiB: split it`);
  }
}
