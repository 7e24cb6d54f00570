/**
 * Records the index at which each leader generation starts in a log. Two replicas use it to find where their logs
 * diverge by exchanging two numbers instead of records.
 *
 * This is Kafka's leader epoch cache (KIP-101) with the response of KIP-279: the largest generation not above the
 * requested one, and where it ends. If two logs have a record with the same generation and index, they match up to it,
 * as in Raft, section 5.3.
 *
 * Immutable. It has one entry per generation with records in the log.
 */
import { assert } from '../../base/index.ts';

/** The log prefix before `index`, whose last record was written in `generation`. Generation 0 means an empty log. */
export interface LogPosition {
  readonly generation: number;
  readonly index: number;
}

/** The records from `start` up to the next entry's start were written in `generation`. */
export interface GenerationStart {
  readonly generation: number;
  readonly start: number;
}

/** The exclusive end of a generation's records. Generation 0 means that there is none. */
export interface GenerationEnd {
  readonly generation: number;
  readonly end: number;
}

/**
 * An immutable record of where each leader generation starts in a log.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/host.ts.
 */
export class GenerationHistory {
  // Use `this`, not the class name: the compiler replaces the name with an alias that is not yet assigned here.
  static readonly empty: GenerationHistory = new this([]);

  /** Generations and starts both ascend. */
  readonly starts: readonly GenerationStart[];

  private constructor(starts: readonly GenerationStart[]) {
    this.starts = starts;
  }

  /** Restores a history read from disk. Throws unless the generations and starts are in ascending order. */
  static of(starts: Iterable<GenerationStart>): GenerationHistory {
    let history = GenerationHistory.empty;
    for (const { generation, start } of starts) {
      assert(history.latest !== generation, `generation ${generation} must appear only once in a history`);
      history = history.appended(generation, start);
    }
    return history;
  }

  /** The generation of the last record, 0 when there is none. */
  get latest(): number {
    return this.starts[this.starts.length - 1]?.generation ?? 0;
  }

  /** Returns the history after appending records of `generation` at `index`. O(1) if the generation is unchanged. */
  appended(generation: number, index: number): GenerationHistory {
    const last = this.starts[this.starts.length - 1];
    if (last?.generation === generation) return this;
    assert(
      generation > this.latest,
      `generation ${generation} must be above ${this.latest}, which is in the log already`,
    );
    assert(last === undefined || index > last.start, 'a generation in the log must have at least one record');
    return new GenerationHistory([...this.starts, { generation, start: index }]);
  }

  /** Returns the history after removing the records from `end` on. */
  truncated(end: number): GenerationHistory {
    const kept = this.starts.filter(({ start }) => start < end);
    return kept.length === this.starts.length ? this : new GenerationHistory(kept);
  }

  /**
   * Returns the history after removing the records before `start`. The last generation is kept even if it has none
   * left.
   */
  trimmed(start: number): GenerationHistory {
    const next = this.starts.findIndex((run) => run.start > start);
    const first = (next < 0 ? this.starts.length : next) - 1;
    if (first < 0 || (first === 0 && this.starts[0]!.start === start)) return this;
    return new GenerationHistory([
      { generation: this.starts[first]!.generation, start },
      ...this.starts.slice(first + 1),
    ]);
  }

  /**
   * Returns the largest generation not above `generation`, and where it ends in a log that ends at `logEnd`. If there
   * is none, returns generation 0 ending at the start of the log. O(generations).
   */
  endOf(generation: number, logEnd: number): GenerationEnd {
    let found: GenerationEnd = { generation: 0, end: this.starts[0]?.start ?? logEnd };
    for (let at = 0; at < this.starts.length; at++) {
      const run = this.starts[at]!;
      if (run.generation > generation) break;
      found = { generation: run.generation, end: this.starts[at + 1]?.start ?? logEnd };
    }
    return found;
  }

  /**
   * Returns the generation of the record at `index` and where it ends, or undefined if there is no such record.
   * O(generations).
   */
  runAt(index: number, logEnd: number): GenerationEnd | undefined {
    if (index >= logEnd) return undefined;
    for (let at = this.starts.length - 1; at >= 0; at--) {
      const { generation, start } = this.starts[at]!;
      if (start <= index) return { generation, end: this.starts[at + 1]?.start ?? logEnd };
    }
    return undefined;
  }

  /**
   * Returns the position after the record at `index` − 1. If that record has been trimmed, the oldest known generation
   * is used. That may be too high, which errs on the safe side. O(generations).
   */
  positionAt(index: number, logEnd: number): LogPosition {
    assert(index <= logEnd, 'a position must be within the log');
    return { generation: this.runAt(index - 1, logEnd)?.generation ?? this.starts[0]?.generation ?? 0, index };
  }

  /**
   * Compares this log with a position from another replica. The log contains the position (`has`), may still reach it
   * (`behind`), or has diverged from it (`lost`). Positions before the start of the log count as contained.
   * O(generations).
   */
  relationTo({ generation, index }: LogPosition, logEnd: number): 'has' | 'behind' | 'lost' {
    const found = this.endOf(generation, logEnd);
    if (index <= (this.starts[0]?.start ?? logEnd)) return 'has';
    if (found.generation === generation && index <= found.end) return 'has';
    // If records of a later generation follow, their leader did not have the position, so it is lost.
    return found.end < logEnd ? 'lost' : 'behind';
  }
}
