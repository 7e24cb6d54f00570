/**
 * Maps log indexes to terms, using run-length encoding. Terms never decrease along a log, so there is at most one run
 * per leader, however many entries there are. Lookup is O(log runs).
 */
export class TermRuns {
  /**
   * The first index of each run. It ascends, and the parallel `#terms` ascends strictly. The last run ends where the
   * log ends.
   */
  #starts: number[];
  #terms: number[];

  constructor(index: number, term: number) {
    this.#starts = [index];
    this.#terms = [term];
  }

  get lastTerm(): number {
    return this.#terms[this.#terms.length - 1]!;
  }

  append(index: number, term: number): void {
    if (term === this.lastTerm) return;
    this.#starts.push(index);
    this.#terms.push(term);
  }

  /** `index` must be within the log. */
  termAt(index: number): number {
    return this.#terms[this.#runOf(index)]!;
  }

  /** `index` must be after the first index of the log. */
  truncateFrom(index: number): void {
    while (this.#starts[this.#starts.length - 1]! >= index) {
      this.#starts.pop();
      this.#terms.pop();
    }
  }

  /** Discards the runs that end before `index`. */
  compactTo(index: number): void {
    const run = this.#runOf(index);
    this.#starts = this.#starts.slice(run);
    this.#terms = this.#terms.slice(run);
  }

  /** Returns the highest index up to `index` whose term is at most `term`, or one before the first run if none is. */
  lastIndexAtMost(index: number, term: number): number {
    let run = this.#runOf(index);
    if (this.#terms[run]! <= term) return index;
    while (run >= 0 && this.#terms[run]! > term) run -= 1;
    return Math.min(index, this.#starts[run + 1]! - 1);
  }

  #runOf(index: number): number {
    let low = 0;
    let high = this.#starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#starts[middle]! <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
