/** A histogram of durations with fixed buckets. Recording a value does not allocate. */
export class Histogram {
  /** Upper bounds of the buckets, in ascending order. */
  readonly boundsSeconds: readonly number[];
  /** Observations per bucket (not cumulative). The extra last bucket counts values above all bounds. */
  readonly counts: Float64Array;
  sumSeconds = 0;

  constructor(boundsSeconds: readonly number[]) {
    this.boundsSeconds = boundsSeconds;
    this.counts = new Float64Array(boundsSeconds.length + 1);
  }

  /** Creates a histogram with `count` bounds that double, starting at `firstSeconds`. */
  static doubling(firstSeconds: number, count: number): Histogram {
    return new Histogram(Array.from({ length: count }, (_, i) => firstSeconds * 2 ** i));
  }

  /** Records a duration in milliseconds. Linear in the number of buckets. */
  add(tookMs: number): void {
    const seconds = tookMs / 1000;
    const bounds = this.boundsSeconds;
    let at = 0;
    while (at < bounds.length && seconds > bounds[at]!) at += 1;
    this.counts[at]! += 1;
    this.sumSeconds += seconds;
  }
}
