/**
 * A minimal discrete-event scheduler in simulated time. Events that are due at the same time run in the order of
 * scheduling.
 */
export class EventQueue {
  nowMs = 0;
  /** Sorted latest first, so that the next event can be popped. */
  readonly #due: { readonly atMs: number; readonly act: () => void }[] = [];

  after(ms: number, act: () => void): void {
    const atMs = this.nowMs + ms;
    let [low, high] = [0, this.#due.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#due[middle]!.atMs > atMs) low = middle + 1;
      else high = middle;
    }
    this.#due.splice(low, 0, { atMs, act });
  }

  every(ms: number, act: () => void): void {
    this.after(ms, () => {
      act();
      this.every(ms, act);
    });
  }

  runUntil(atMs: number): void {
    for (let next = this.#due.at(-1); next !== undefined && next.atMs <= atMs; next = this.#due.at(-1)) {
      this.#due.pop();
      this.nowMs = next.atMs;
      next.act();
    }
    this.nowMs = atMs;
  }
}
