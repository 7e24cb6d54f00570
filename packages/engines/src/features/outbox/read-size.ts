/** A read cannot be called back: one that is too large for its link keeps a connection, and renewals wait behind it. So reads are bounded in bytes. */
import type { NumberedMessage } from '../../ports/outbox-store.ts';

/** What a message costs, however small its body. */
const ROW = 256;
const ROWS_MAX = 1000;
/** Less only after a failure: a store may be slow whatever it reads. */
const USUAL = 256 * 1024;
const MOST = 8 * 1024 * 1024;

const QUICK_MS = 500;
/** Or so many times the quickest of the last that were full, up to `SLOW_MS`: a store may be far away, or its pool busy, and yet have room. */
const QUICK_FACTOR = 1.5;
/** Twice as much might outlast a read's time. */
const SLOW_MS = 4500;
const RECENT_MAX = 4;

/** The bounds of a relay's next read. */
export class ReadSize {
  #max = USUAL;
  #recentMs: readonly number[] = [];

  get bytes(): number {
    return Math.floor(this.#max);
  }

  get rows(): number {
    return Math.min(ROWS_MAX, Math.floor(this.#max / ROW));
  }

  /** A read that had room left says nothing of the link. */
  answered(found: readonly NumberedMessage[], tookMs: number): void {
    const isFull = found.at(-1)?.isLastThatFits === true;
    if (this.#max < USUAL && (isFull || found.length >= this.rows)) this.#max = Math.min(USUAL, 1.5 * this.#max);
    else if (isFull) this.#fitTo(tookMs);
  }

  #fitTo(tookMs: number): void {
    this.#recentMs = [...this.#recentMs, tookMs].slice(-RECENT_MAX);
    const isQuick = tookMs < Math.min(SLOW_MS, Math.max(QUICK_MS, QUICK_FACTOR * Math.min(...this.#recentMs)));
    this.#max = isQuick ? Math.min(MOST, 2 * this.#max) : Math.max(USUAL, this.#max / 2);
  }

  failed(): void {
    this.#max = Math.max(ROW, Math.min(USUAL, this.#max / 4));
  }
}
