/**
 * Determines which segments can be deleted from a log that many streams share. Joshi, "Patterns of Distributed
 * Systems", Low-Water Mark.
 *
 * A segment is needed while it holds an entry that its stream has not released. Segments are deleted oldest first, so
 * that the rest stay contiguous and a lost segment can be told from a deleted one. All other state (terms, votes,
 * marks) is rewritten at the start of each new segment, so the newest is never deleted.
 */
import { assert } from '../base/index.ts';

/** The released index of a stream that has released nothing. It is −1 because some streams start at index 0. */
const NOTHING = -1;

/** Determines which segments of a shared log no stream needs any more. */
export class LowWaterMark {
  /** Ascending by number. Bounded by the size of the log. */
  readonly #segments: Segment[] = [];
  readonly #released = new Map<number, number>();

  /** Records that a new segment was opened, and is now the active one. */
  opened(segment: number): void {
    this.#segments.push({ segment, runs: new Map() });
  }

  /** Records that these entries of `stream` were written to the active segment, replacing any from `firstIndex` on. */
  written(stream: number, firstIndex: number, lastIndex: number): void {
    this.truncated(stream, firstIndex);
    const { runs } = this.#segments[this.#segments.length - 1]!;
    const run = runs.get(stream);
    if (run === undefined) runs.set(stream, { first: firstIndex, last: lastIndex });
    else run.last = lastIndex;
  }

  /** Records that the entries of `stream` from `fromIndex` on were truncated. O(segments). */
  truncated(stream: number, fromIndex: number): void {
    for (let i = this.#segments.length - 1; i >= 0; i--) {
      const { runs } = this.#segments[i]!;
      const run = runs.get(stream);
      if (run === undefined) continue;
      // Indexes increase from segment to segment, so older segments are unaffected.
      if (run.last < fromIndex) return;
      if (fromIndex <= run.first) runs.delete(stream);
      else run.last = fromIndex - 1;
    }
  }

  /** Records that `stream` no longer needs its entries up to and including `index`. The mark never decreases. */
  release(stream: number, index: number): void {
    assert(index >= 0, `index must be >= 0, not ${index}`);
    this.#released.set(stream, Math.max(index, this.#released.get(stream) ?? NOTHING));
  }

  /** The oldest segment, if it can be deleted. Call `removed` after deleting it. */
  get removable(): number | undefined {
    const oldest = this.#segments[0];
    if (oldest === undefined || this.#segments.length === 1) return undefined;
    return this.#holders(oldest).next().done === true ? oldest.segment : undefined;
  }

  removed(segment: number): void {
    if (this.#segments[0]?.segment === segment) this.#segments.shift();
  }

  /** The streams that prevent the deletion of the oldest segment. */
  get holders(): readonly number[] {
    const oldest = this.#segments[0];
    return oldest === undefined || this.#segments.length === 1 ? [] : [...this.#holders(oldest)];
  }

  *#holders(segment: Segment): Generator<number> {
    for (const [stream, { last }] of segment.runs) {
      if (last > (this.#released.get(stream) ?? NOTHING)) yield stream;
    }
  }
}

interface Segment {
  readonly segment: number;
  /** The lowest and highest index of each stream that has entries in this segment. */
  readonly runs: Map<number, { readonly first: number; last: number }>;
}
