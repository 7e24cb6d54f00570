/** gRPC's message framing: one flag byte, four bytes of length, the message. */

export const PREFIX_BYTES = 5;

/** A framing error in the body of a call. */
export type FrameFault =
  | { readonly kind: 'compressed' }
  | { readonly kind: 'unknown-flag'; readonly flag: number }
  | { readonly kind: 'too-large'; readonly sizeBytes: number }
  | { readonly kind: 'too-much-held' };

/** A limit on the bytes buffered by several assemblers together. */
export interface BufferBudget {
  heldBytes: number;
  readonly maxBytes: number;
}

/**
 * Splits the body of a call into messages, regardless of chunk boundaries. A message within one chunk is delivered as a
 * view of that chunk; one that spans chunks is copied once. At most one message is buffered.
 */
export class MessageAssembler {
  readonly #maxBytes: number;
  readonly #budget: BufferBudget | undefined;
  #parts: Uint8Array[] = [];
  #held = 0;
  /** The size of the buffered message including its prefix, or `PREFIX_BYTES` until the prefix is complete. */
  #needed = PREFIX_BYTES;

  constructor(maxBytes: number, budget?: BufferBudget) {
    this.#maxBytes = maxBytes;
    this.#budget = budget;
  }

  /** True while an incomplete message is buffered. */
  get partial(): boolean {
    return this.#held > 0;
  }

  /**
   * Calls `deliver` for each complete message. Stops at the first fault and returns it; the call must then be ended.
   */
  push(chunk: Uint8Array, deliver: (message: Uint8Array) => void): FrameFault | undefined {
    let rest = chunk;
    if (this.#held > 0) {
      this.#hold(rest);
      if (this.#held < this.#needed) return this.#overdrawn();
      rest = this.#takeHeld();
    }
    while (rest.length >= PREFIX_BYTES) {
      const fault = this.#fault(rest);
      if (fault !== undefined) return fault;
      const size = PREFIX_BYTES + lengthOf(rest);
      if (rest.length < size) {
        this.#needed = size;
        break;
      }
      deliver(rest.subarray(PREFIX_BYTES, size));
      rest = rest.subarray(size);
    }
    if (rest.length === 0) return undefined;
    this.#hold(rest);
    return this.#overdrawn();
  }

  /** Discards the buffered bytes and returns them to the budget. Call this when the call ends. */
  drop(): void {
    if (this.#held > 0) this.#takeHeld();
  }

  #hold(chunk: Uint8Array): void {
    this.#parts.push(chunk);
    this.#held += chunk.length;
    if (this.#budget !== undefined) this.#budget.heldBytes += chunk.length;
  }

  #takeHeld(): Uint8Array {
    const joined = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts, this.#held);
    if (this.#budget !== undefined) this.#budget.heldBytes -= this.#held;
    this.#parts = [];
    this.#held = 0;
    this.#needed = PREFIX_BYTES;
    return joined;
  }

  #overdrawn(): FrameFault | undefined {
    const budget = this.#budget;
    return budget !== undefined && budget.heldBytes > budget.maxBytes ? { kind: 'too-much-held' } : undefined;
  }

  #fault(prefix: Uint8Array): FrameFault | undefined {
    const flag = prefix[0]!;
    if (flag !== 0) return flag === 1 ? { kind: 'compressed' } : { kind: 'unknown-flag', flag };
    const sizeBytes = lengthOf(prefix);
    return sizeBytes > this.#maxBytes ? { kind: 'too-large', sizeBytes } : undefined;
  }
}

/** Whether the range from `start` to `end` is exactly one uncompressed message, which needs no assembler. */
export function isWhole(bytes: Uint8Array, start: number, end: number): boolean {
  const sizeBytes = end - start - PREFIX_BYTES;
  return sizeBytes >= 0 && bytes[start] === 0 && lengthOf(bytes, start) === sizeBytes;
}

function lengthOf(bytes: Uint8Array, at = 0): number {
  return bytes[at + 1]! * 0x1000000 + ((bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!);
}
