/**
 * The unacknowledged append requests to one follower, limited by count and by bytes (pipelining, thesis 10.2.1). Stored
 * in a ring buffer that grows on demand.
 */
export class InflightWindow {
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  #lastIndexes: number[] = [];
  #sizes: number[] = [];
  #capacity = 0;
  #start = 0;
  #count = 0;
  #bytes = 0;

  constructor(messagesMax: number, bytesMax: number) {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The last message may exceed the byte limit. Otherwise a message larger than the window could never be sent. */
  get full(): boolean {
    return this.#count >= this.#messagesMax || this.#bytes >= this.#bytesMax;
  }

  /** Records a sent message whose last entry is `lastIndex`. */
  add(lastIndex: number, bytes: number): void {
    if (this.#count === this.#capacity) this.#grow();
    const at = (this.#start + this.#count) % this.#capacity;
    this.#lastIndexes[at] = lastIndex;
    this.#sizes[at] = bytes;
    this.#count += 1;
    this.#bytes += bytes;
  }

  /** Frees the messages acknowledged up to and including `index`. */
  freeTo(index: number): void {
    while (this.#count > 0 && this.#lastIndexes[this.#start]! <= index) {
      this.#bytes -= this.#sizes[this.#start]!;
      this.#start = (this.#start + 1) % this.#capacity;
      this.#count -= 1;
    }
  }

  clear(): void {
    this.#count = 0;
    this.#bytes = 0;
  }

  /** Grows the full ring, first rotating it so that the oldest element is at position 0. */
  #grow(): void {
    const rotated = (ring: number[]): number[] => [...ring.slice(this.#start), ...ring.slice(0, this.#start)];
    this.#lastIndexes = rotated(this.#lastIndexes);
    this.#sizes = rotated(this.#sizes);
    this.#start = 0;
    this.#capacity = Math.max(8, this.#capacity * 2);
  }
}
