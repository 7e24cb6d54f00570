/** Generates a unique value for each write. Some are large enough to take the cluster's code paths for large values. */
import type { SeededStream } from '@quorate/sim/random';
import { largeValueName } from '../oracle/large-values.ts';
import { markedValue } from '../oracle/marks.ts';
import type { Shape } from '../shape.ts';

const KIB = 1024;
/** The size ranges of large values, picked with equal probability. Each exercises a different code path. */
const SIZES_BYTES: readonly (readonly [number, number])[] = [
  // Around the size from which a stored value shares its log entry's buffer instead of being copied.
  [100, 160],
  // Well above that size.
  [1 * KIB, 8 * KIB],
  // Around the size of the smallest log entry whose buffer is shared.
  [15 * KIB, 18 * KIB],
  // Large enough for snapshots and frames that span several chunks.
  [40 * KIB, 100 * KIB],
];

export class Values {
  readonly #random: SeededStream;
  readonly #share: number;
  readonly #onLargeValue: () => void;
  #bytesLeft: number;

  /** `onLargeValue` is called whenever a large value is generated. */
  constructor(
    random: SeededStream,
    shape: Pick<Shape, 'largeValueShare' | 'largeValueBytesMax'>,
    onLargeValue: () => void,
  ) {
    this.#random = random;
    this.#share = shape.largeValueShare;
    this.#bytesLeft = shape.largeValueBytesMax;
    this.#onLargeValue = onLargeValue;
  }

  /**
   * Picks the value for a write. `mark` is the write's unique number.
   *
   * Returns a small value such as `v12`, or a short name such as `v12*8192` that stands for a value of 8,192 bytes.
   * Pass the result to `valueOf` to get the data to write.
   */
  next(mark: number): string {
    if (!this.#random.chance(this.#share)) return markedValue(mark);
    const sizeBytes = this.#random.between(...this.#random.pick(SIZES_BYTES));
    if (sizeBytes > this.#bytesLeft) return markedValue(mark);
    this.#bytesLeft -= sizeBytes;
    this.#onLargeValue();
    return largeValueName(mark, sizeBytes);
  }
}
