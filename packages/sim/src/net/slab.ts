const SLAB_BYTES = 64 * 1024;
const LARGE_BYTES = 8 * 1024;

/** A slab allocator. Slicing small buffers from a large one is several times faster than allocating each. */
export class Slab {
  #slab = new Uint8Array(SLAB_BYTES);
  #used = 0;

  /** Returns a zeroed buffer that overlaps no other. */
  take(sizeBytes: number): Uint8Array {
    if (sizeBytes > LARGE_BYTES) return new Uint8Array(sizeBytes);
    if (this.#used + sizeBytes > SLAB_BYTES) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    const piece = this.#slab.subarray(this.#used, this.#used + sizeBytes);
    this.#used += sizeBytes;
    return piece;
  }

  copyOf(bytes: Uint8Array): Uint8Array {
    const copy = this.take(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
