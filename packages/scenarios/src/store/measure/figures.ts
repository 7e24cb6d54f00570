/** The statistics of one measurement run. */

/** Delays between the acknowledgement of a write and the start of its read. */
export const AFTER_MS = [0, 1, 10, 100, 1000] as const;

export interface Latencies {
  readonly p50: number;
  readonly p99: number;
}

/** Statistics for reads or writes. Calls whose process was killed are excluded. */
export interface CallFigures {
  readonly count: number;
  /** The fraction of calls that succeeded. */
  readonly availability: number;
  /** Latencies of successful calls in milliseconds. Undefined if none succeeded. */
  readonly latencies: Latencies | undefined;
}

/** Statistics for successful reads that began `afterMs` after the write was acknowledged. */
export interface StaleFigures {
  readonly afterMs: number;
  readonly reads: number;
  /** Number of reads that did not see the write. */
  readonly stale: number;
}

export class Calls {
  readonly #tookMs: number[] = [];
  #failed = 0;

  done(tookMs: number): void {
    this.#tookMs.push(tookMs);
  }

  failed(): void {
    this.#failed += 1;
  }

  get figures(): CallFigures {
    const ascending = Float64Array.from(this.#tookMs).sort();
    const count = ascending.length + this.#failed;
    const at = (share: number): number => ascending[Math.ceil(share * ascending.length) - 1]!;
    return {
      count,
      availability: count === 0 ? 0 : ascending.length / count,
      latencies: ascending.length === 0 ? undefined : { p50: at(0.5), p99: at(0.99) },
    };
  }
}

export class StaleReads {
  readonly #reads: number[] = AFTER_MS.map(() => 0);
  readonly #stale: number[] = AFTER_MS.map(() => 0);

  /** Records a read. `at` is an index into `AFTER_MS`. */
  read(at: number, isStale: boolean): void {
    this.#reads[at]! += 1;
    if (isStale) this.#stale[at]! += 1;
  }

  get figures(): readonly StaleFigures[] {
    return AFTER_MS.map((afterMs, at) => ({ afterMs, reads: this.#reads[at]!, stale: this.#stale[at]! }));
  }
}
