/**
 * Fills an array with uniform random bytes, like `crypto.getRandomValues` or a seeded stream in a simulation. A
 * function that returns a fraction, such as `Math.random`, also works and is called once per byte.
 */
export type RandomFill = (target: Uint8Array) => unknown;

const POOL_BYTES = 4096;

/** Buffers random bytes, because each call to the platform's generator has a high fixed cost. */
export class RandomPool {
  readonly #fill: RandomFill;
  readonly #bytes: Uint8Array = new Uint8Array(POOL_BYTES);
  #at = POOL_BYTES;

  constructor(fill: RandomFill) {
    this.#fill = fill;
  }

  /** A uniform integer in [0, 2^16). */
  uint16(): number {
    if (this.#at === POOL_BYTES) this.#refill();
    const at = this.#at;
    this.#at = at + 2;
    return (this.#bytes[at]! << 8) | this.#bytes[at + 1]!;
  }

  /** A uniform integer in [0, 2^32). */
  uint32(): number {
    return this.uint16() * 0x1_0000 + this.uint16();
  }

  #refill(): void {
    const given = this.#fill(this.#bytes);
    // A function like `Math.random` leaves the array unfilled, so call it for each byte.
    if (typeof given === 'number' && given > 0 && given < 1)
      for (let at = 0; at < POOL_BYTES; at++) this.#bytes[at] = (this.#fill(this.#bytes) as number) * 256;
    this.#at = 0;
  }
}
