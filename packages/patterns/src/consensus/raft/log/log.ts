/**
 * The in-memory part of the log. Of the compacted prefix, only the last index and term are kept (section 7).
 * `durability.ts` tracks what is durable, and `raft-state.ts` what is committed.
 *
 *     base            mark                       last
 *      |  kept for slow  |                         |
 *      |    followers    |                         |
 *      x [ ............ . ....................... ]
 *     compacted        the latest snapshot covers the log up to here
 */
import { assert, InvariantError } from '../../../base/index.ts';
import type { Entry, SnapshotMark } from '../types.ts';
import { TermRuns } from './term-runs.ts';

/** Estimated size of an entry apart from its data: the object, its array slot and its framing. */
export const ENTRY_OVERHEAD_BYTES: number = 32;

export function entrySizeBytes(entry: Entry): number {
  if (entry.kind === 'data') return ENTRY_OVERHEAD_BYTES + entry.data.length;
  if (entry.kind === 'empty') return ENTRY_OVERHEAD_BYTES;
  const { voters, outgoing, learners, learnersNext } = entry.configuration;
  return ENTRY_OVERHEAD_BYTES + 8 * (voters.length + outgoing.length + learners.length + learnersNext.length);
}

export class RaftLog {
  /** Invariant: `#entries[i].index === #base + 1 + i`, and terms never decrease. */
  #entries: Entry[];
  #base: number;
  #terms: TermRuns;
  #mark: SnapshotMark;
  #sizeBytes = 0;

  /**
   * `found` must be contiguous and start at or before `mark.index + 1`; otherwise this throws `InvariantError`. The
   * entries are discarded if they end before `mark` or conflict with it. That happens when a crash preserves the
   * snapshot but loses the overwrite of an uncommitted tail.
   */
  constructor(mark: SnapshotMark, found: readonly Entry[]) {
    const entries = followsOn(mark, found) ? found : [];
    const first = entries[0];
    assert(first === undefined || first.index <= mark.index + 1, 'entries must follow the snapshot without a gap');
    this.#mark = mark;
    this.#entries = [];
    // The term preceding the first retained entry is unknown, so that entry can only serve as the base of the log.
    const spare = first !== undefined && first.index > 1 && first.index <= mark.index;
    this.#base = first === undefined ? mark.index : spare ? first.index : first.index - 1;
    const baseTerm = first === undefined || first.index > mark.index ? mark.term : spare ? first.term : 0;
    this.#terms = new TermRuns(this.#base, baseTerm);
    this.append(spare ? entries.slice(1) : entries);
  }

  get mark(): SnapshotMark {
    return this.#mark;
  }

  /** The last compacted index. Its entry is gone, but its term is known. */
  get baseIndex(): number {
    return this.#base;
  }

  get lastIndex(): number {
    return this.#base + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#terms.lastTerm;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns the term of an entry, or undefined if `index` is before the base or after the end of the log. */
  termAt(index: number): number | undefined {
    return index < this.#base || index > this.lastIndex ? undefined : this.#terms.termAt(index);
  }

  entryAt(index: number): Entry | undefined {
    return this.#entries[index - this.#base - 1];
  }

  /** Returns the entries from `from` to `to` inclusive. Both must be within the log. */
  slice(from: number, to: number): Entry[] {
    return this.#entries.slice(from - this.#base - 1, to - this.#base);
  }

  /** Returns the last index of a batch that starts at `from` and fits in `bytesMax`. A batch has at least one entry. */
  lastWithin(from: number, bytesMax: number): number {
    let index = from;
    let bytes = 0;
    for (const last = this.lastIndex; index <= last; index++) {
      bytes += entrySizeBytes(this.entryAt(index)!);
      if (bytes > bytesMax && index > from) break;
    }
    return index - 1;
  }

  bytesOf(from: number, to: number): number {
    let bytes = 0;
    for (let index = from; index <= to; index++) bytes += entrySizeBytes(this.entryAt(index)!);
    return bytes;
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index !== this.lastIndex + 1 || entry.term < this.lastTerm) this.#throwNotContiguous(entry);
      this.#terms.append(entry.index, entry.term);
      this.#sizeBytes += entrySizeBytes(entry);
      this.#entries.push(entry);
    }
  }

  /** Kept out of `append` so that the hot path does not build an error message. */
  #throwNotContiguous({ index, term }: Entry): never {
    throw new InvariantError(
      `entry ${index}@${term} does not follow ${this.lastIndex}@${this.lastTerm}, the last entry of the log (index@term)`,
    );
  }

  /** Removes the entries from `index` on. `index` must be at most `lastIndex + 1`. */
  truncateFrom(index: number): void {
    assert(index > this.#base, 'a compacted entry cannot be truncated');
    this.#sizeBytes -= this.bytesOf(index, this.lastIndex);
    this.#entries.length = index - this.#base - 1;
    this.#terms.truncateFrom(index);
  }

  /** Returns the highest index up to `index` whose term is at most `term`, or one below `baseIndex` if none is. */
  lastIndexAtMost(index: number, term: number): number {
    return this.#terms.lastIndexAtMost(Math.min(index, this.lastIndex), term);
  }

  /** Records `mark` as the latest snapshot and discards the entries before `keepFrom`. O(entries kept). */
  compact(mark: SnapshotMark, keepFrom: number): void {
    if (mark.index > this.#mark.index) this.#mark = mark;
    const base = Math.min(keepFrom - 1, this.#mark.index);
    if (base <= this.#base) return;
    this.#sizeBytes -= this.bytesOf(this.#base + 1, base);
    this.#entries = this.#entries.slice(base - this.#base);
    this.#terms.compactTo(base);
    this.#base = base;
  }

  /** Discards all entries and continues after a received snapshot. */
  restart(mark: SnapshotMark): void {
    this.#mark = mark;
    this.#entries = [];
    this.#base = mark.index;
    this.#terms = new TermRuns(mark.index, mark.term);
    this.#sizeBytes = 0;
  }
}

function followsOn(mark: SnapshotMark, entries: readonly Entry[]): boolean {
  const first = entries[0];
  if (first === undefined || first.index > mark.index) return first === undefined || first.term >= mark.term;
  const atMark = entries[mark.index - first.index];
  return atMark !== undefined && atMark.term === mark.term;
}
