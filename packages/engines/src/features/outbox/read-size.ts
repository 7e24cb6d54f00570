import type { NumberedMessage } from '../../ports/outbox-store.ts';

/** The overhead of a message, however small its body. */
const ROW_BYTES = 256;
const ROWS_MAX = 1000;
/** Reads get smaller than this only after a failure, because a store may be slow whatever it reads. */
const BASE_BYTES = 256 * 1024;
const MAX_BYTES = 8 * 1024 * 1024;

/** The size doubles after a full read that took less than this. */
const FAST_MS = 500;
/**
 * A read within this multiple of the fastest recent one is fast too: a distant or busy store may still have capacity.
 */
const FASTEST_FACTOR = 1.5;
/** A read that took this long is never fast, because one of twice the size might time out. */
const SLOW_MS = 4500;
const RECENT_MAX = 4;

/**
 * Adapts the size of a relay's reads to its connection. A read cannot be cancelled, so one that is too large occupies a
 * connection while lease renewals wait behind it.
 */
export class ReadSize {
  #bytes = BASE_BYTES;
  #recentMs: readonly number[] = [];

  get bytes(): number {
    return Math.floor(this.#bytes);
  }

  get rows(): number {
    return Math.min(ROWS_MAX, Math.floor(this.#bytes / ROW_BYTES));
  }

  /** Only a read that reached its bound says anything about the connection. */
  succeeded(found: readonly NumberedMessage[], tookMs: number): void {
    const isFull = found.at(-1)?.isLastThatFits === true;
    const isRecovering = this.#bytes < BASE_BYTES;
    if (isRecovering && (isFull || found.length >= this.rows)) this.#bytes = Math.min(BASE_BYTES, 1.5 * this.#bytes);
    else if (isFull) this.#adaptTo(tookMs);
  }

  failed(): void {
    this.#bytes = Math.max(ROW_BYTES, Math.min(BASE_BYTES, this.#bytes / 4));
  }

  #adaptTo(tookMs: number): void {
    this.#recentMs = [...this.#recentMs, tookMs].slice(-RECENT_MAX);
    const isFast = tookMs < Math.min(SLOW_MS, Math.max(FAST_MS, FASTEST_FACTOR * Math.min(...this.#recentMs)));
    this.#bytes = isFast ? Math.min(MAX_BYTES, 2 * this.#bytes) : Math.max(BASE_BYTES, this.#bytes / 2);
  }
}
