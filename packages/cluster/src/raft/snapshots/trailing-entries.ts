/** Bytes between two recorded points, which is the precision of `keepFrom`. */
const STEP_BYTES = 64 * 1024;

interface Point {
  readonly index: number;
  /** The total size of the entries before `index`. */
  readonly before: number;
}

/**
 * Finds the log index from which the most recently applied entries total about `bytesMax`. It records one point (an
 * index and a running total) per 64 KiB instead of every entry's size.
 */
export class TrailingEntries {
  readonly #bytesMax: number;
  #points: Point[] = [];
  #head = 0;
  #total = 0;
  #sincePoint: number = STEP_BYTES;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Records the next applied entry and its size. */
  add(index: number, bytes: number): void {
    if (this.#sincePoint >= STEP_BYTES) {
      this.#points.push({ index, before: this.#total });
      this.#sincePoint = 0;
      this.#forget();
    }
    this.#total += bytes;
    this.#sincePoint += bytes;
  }

  /**
   * The entries from this index on total at most `bytesMax`, give or take `STEP_BYTES`. Entries applied before this
   * object was created are not counted.
   */
  get keepFrom(): number {
    for (let i = this.#head; i < this.#points.length; i++) {
      const { index, before } = this.#points[i]!;
      if (this.#total - before <= this.#bytesMax) return i === 0 && before === 0 ? 0 : index;
    }
    return this.#points[this.#points.length - 1]?.index ?? 0;
  }

  #forget(): void {
    while (
      this.#head < this.#points.length - 1 &&
      this.#total - this.#points[this.#head + 1]!.before > this.#bytesMax
    ) {
      this.#head += 1;
    }
    if (this.#head < 1024) return;
    this.#points = this.#points.slice(this.#head);
    this.#head = 0;
  }
}
