/**
 * Decides whether a durable write runs on the main thread or in the thread pool.
 *
 * A small write to a fast disk takes about 85 µs on the main thread, and about 110 µs plus two context switches in the
 * pool. On a slow disk, however, it would block the event loop. Writes therefore run on the main thread only after a
 * series of fast ones, and return to the pool after one slow write. A disk that turns slow causes one stall, not one
 * per write.
 */
export class SyncMode {
  readonly #slowMs: number;
  #fastInARow: number;

  /** A durable write that takes longer than `slowMs` counts as slow. With 0, all writes use the thread pool. */
  constructor(slowMs: number) {
    this.#slowMs = slowMs;
    this.#fastInARow = 0;
  }

  onThisThread(sizeBytes: number): boolean {
    return this.#fastInARow >= FAST_RUN && sizeBytes <= THREAD_MAX_BYTES;
  }

  observe(durationMs: number, sizeBytes: number): void {
    if (durationMs <= this.#slowMs) this.#fastInARow += 1;
    // Ignore a slow large write: it runs in the pool anyway and says nothing about small ones.
    else if (sizeBytes <= THREAD_MAX_BYTES) this.#fastInARow = 0;
  }
}

const FAST_RUN = 32;
/** Larger writes always use the pool, whose overhead is then negligible (1 MiB takes about 300 µs, 4 KiB 85 µs). */
const THREAD_MAX_BYTES = 256 * 1024;
