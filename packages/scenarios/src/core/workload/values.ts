/** Generates a unique value for each write. Some are large enough to take the cluster's code paths for large values. */
import type { SeededStream } from '@quorate/sim/random';
import { largeValueName } from '../oracle/large-values.ts';
import { markedValue } from '../oracle/marks.ts';
import type { Shape } from '../shape.ts';

const KIB = 1024;
/**
 * Size ranges, picked with equal probability: around the size at which a value stays in its entry's buffer instead of
 * being copied, above that size, around the smallest buffer that is shared, and large enough for multi-chunk snapshots
 * and frames.
 */
const SIZES_BYTES: readonly (readonly [number, number])[] = [
  [100, 160],
  [1 * KIB, 8 * KIB],
  [15 * KIB, 18 * KIB],
  [40 * KIB, 100 * KIB],
];

export class Values {
  readonly #random: SeededStream;
  readonly #share: number;
  readonly #made: () => void;
  #bytesLeft: number;

  /** `made` is called for each large value. */
  constructor(random: SeededStream, shape: Pick<Shape, 'largeValueShare' | 'largeValueBytesMax'>, made: () => void) {
    this.#random = random;
    this.#share = shape.largeValueShare;
    this.#bytesLeft = shape.largeValueBytesMax;
    this.#made = made;
  }

  /** Returns the name of the value for the write with this mark. Pass it to `valueOf` to get the bytes. */
  next(mark: number): string {
    if (!this.#random.chance(this.#share)) return markedValue(mark);
    const sizeBytes = this.#random.between(...this.#random.pick(SIZES_BYTES));
    if (sizeBytes > this.#bytesLeft) return markedValue(mark);
    this.#bytesLeft -= sizeBytes;
    this.#made();
    return largeValueName(mark, sizeBytes);
  }
}
