/** Provides the buffers for assembling frames that span chunks. */
export interface FrameMemory {
  /** Returns a buffer of any size for a payload of `payloadBytes`. The decoder grows it if necessary. */
  take(payloadBytes: number): Uint8Array;
  /** Takes back a buffer that is no longer referenced. */
  give?(buffer: Uint8Array): void;
}

const START_BYTES = 64 * 1024;

/** For untrusted senders: memory is allocated as bytes arrive, not for the announced length. */
export const FRUGAL_MEMORY: FrameMemory = {
  take: (payloadBytes) => new Uint8Array(Math.min(payloadBytes, START_BYTES)),
};

/** For trusted senders: the announced length is allocated up front, so the payload is copied only once. */
export const TRUSTING_MEMORY: FrameMemory = {
  take: (payloadBytes) => new Uint8Array(payloadBytes),
};

const SPARE_BUFFERS_MAX = 8;
const SPARE_BYTES_MAX: number = 1024 * 1024;

/**
 * Reuses buffers across connections whose payloads are consumed immediately, because fresh large buffers are expensive
 * to zero and to collect. Keeps at most 8 MiB.
 */
export class RecyclingMemory implements FrameMemory {
  readonly #spare: Uint8Array[] = [];

  take(payloadBytes: number): Uint8Array {
    return this.#spare.pop() ?? FRUGAL_MEMORY.take(payloadBytes);
  }

  give(buffer: Uint8Array): void {
    if (buffer.length <= SPARE_BYTES_MAX && this.#spare.length < SPARE_BUFFERS_MAX) this.#spare.push(buffer);
  }
}
