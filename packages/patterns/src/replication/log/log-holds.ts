/**
 * Computes the low-water mark of a replicated log, below which no record is needed. Each holder (a follower, reader or
 * snapshot) registers the first index that it needs, and the mark is the lowest of these. Joshi, "Patterns of
 * Distributed Systems", 2023, "Low-Water Mark".
 *
 * A dead holder must not fill the disk (like a PostgreSQL replication slot without `max_slot_wal_keep_size`), nor be
 * dropped silently (like with MySQL's `binlog_expire_logs_seconds`). A holder that retains more than `retainMax`
 * records is therefore abandoned and reported.
 *
 * The class does no I/O, and accepts at most `holdersMax` holders.
 */
import { assert } from '../../base/index.ts';
import { expectAtLeast } from '../../base/numbers.ts';

/**
 * Computes a log's low-water mark from the positions that its holders still need.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/snapshots/trailing-entries.ts.
 */
export class LogHolds {
  readonly #retainMax: number;
  readonly #holdersMax: number;
  readonly #holds = new Map<string, number>();

  constructor(options: { readonly retainMax: number; readonly holdersMax?: number }) {
    this.#retainMax = options.retainMax;
    this.#holdersMax = options.holdersMax ?? 1024;
    assert(this.#retainMax > 0, `retainMax must be above 0, not ${this.#retainMax}`);
  }

  /**
   * Records that `holder` needs the log from `index` on. Returns false if there are too many holders. A hold may move
   * backwards, but that does not restore records that were already dropped.
   */
  hold(holder: string, index: number): boolean {
    expectAtLeast('index', index, 0);
    if (!this.#holds.has(holder) && this.#holds.size >= this.#holdersMax) return false;
    this.#holds.set(holder, index);
    return true;
  }

  has(holder: string): boolean {
    return this.#holds.has(holder);
  }

  release(holder: string): void {
    this.#holds.delete(holder);
  }

  /** Removes and returns the holders that are more than `retainMax` records behind `end`. O(holders). */
  abandon(end: number): string[] {
    expectAtLeast('end', end, 0);
    const gone = [...this.#holds].filter(([, index]) => end - index > this.#retainMax).map(([holder]) => holder);
    for (const holder of gone) this.#holds.delete(holder);
    return gone;
  }

  /** The lowest index that any holder needs, or infinity if there are no holders. O(holders). */
  get lowest(): number {
    return Math.min(...this.#holds.values(), Number.POSITIVE_INFINITY);
  }
}
