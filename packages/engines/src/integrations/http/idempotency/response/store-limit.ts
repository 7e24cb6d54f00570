/** Bounds the heap that responses take while they are stored. */
import type { Context } from '../../../../runtime/context.ts';

/** The copies that exist together: in base64, in the record, and in the driver's request. */
const HEAP_PER_BODY_BYTE = 10;
/** The base64 form of a larger body would exceed the maximum length of a string. */
export const BODY_MAX_BYTES: number = 380 * 2 ** 20;

export class StoreLimit {
  readonly #maxBytes: number;
  readonly #writes = new Set<Promise<unknown>>();
  #sizeBytes = 0;

  constructor({ memory }: Pick<Context<unknown>, 'memory'>) {
    this.#maxBytes = memory.calls.maxBytes;
  }

  /** The largest body that is stored, given the option `answerMaxBytes`. */
  bodyMaxBytes(option: number | undefined): number {
    return Math.min(option ?? Math.floor(this.#maxBytes / HEAP_PER_BODY_BYTE), BODY_MAX_BYTES);
  }

  /** Calls `write` once the writes in flight leave room for this body. The body itself is outside the heap. */
  async run(bodyBytes: number, write: () => Promise<void>): Promise<void> {
    const sizeBytes = bodyBytes * HEAP_PER_BODY_BYTE;
    const isNegligible = sizeBytes < this.#maxBytes / 1000;
    if (isNegligible) return write();
    while (this.#writes.size > 0 && this.#sizeBytes + sizeBytes > this.#maxBytes) await Promise.race(this.#writes);
    const writing = write();
    this.#sizeBytes += sizeBytes;
    const ended = Promise.allSettled([writing]).then(() => {
      this.#sizeBytes -= sizeBytes;
      this.#writes.delete(ended);
    });
    this.#writes.add(ended);
    return writing;
  }
}
