const RESETS_MAX = 1000;

/** Remembers enough about closed streams to decide whether a late frame on one of them is a protocol error. */
export class StreamIds {
  /** The highest stream id that the peer has opened. */
  lastPeerId = 0;
  /** The exclusive bounds of the most recent range of ids that the peer skipped. */
  #gapAfter = 0;
  #gapBefore = 0;
  readonly #resets = new Set<number>();
  /** For ids up to this one, it is no longer known whether the stream was reset. */
  #forgotten = 0;

  openedByPeer(id: number): void {
    if (id > this.lastPeerId + 2) {
      this.#gapAfter = this.lastPeerId;
      this.#gapBefore = id;
    }
    this.lastPeerId = id;
  }

  isLeftOut(id: number): boolean {
    return id > this.#gapAfter && id < this.#gapBefore;
  }

  /** Records that we reset a stream. The peer may not know yet, so its further frames on that stream are tolerated. */
  reset(id: number): void {
    this.#resets.add(id);
    if (this.#resets.size <= RESETS_MAX) return;
    const [oldest = 0] = this.#resets;
    this.#resets.delete(oldest);
    this.#forgotten = Math.max(this.#forgotten, oldest);
  }

  mayBeReset(id: number): boolean {
    return id <= this.#forgotten || this.#resets.has(id);
  }
}
