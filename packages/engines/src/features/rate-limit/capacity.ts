/** How many statements a pool gets through in three quarters of a second, judged by its latest answers. */
import { SlidingWindow } from '@quorate/patterns/resilience';

/** Less than the second after which a quota counts anew, and the four statements of a new one fit into the usual time limit. */
const SPAN_MS = 750;
const LATEST_MS = 250;
const BUCKET_MS = 50;
/** Answers that say nothing of a pace: the connections of a usual pool may give them together, however slow they are. */
const AT_ONCE = 10;

export class Capacity {
  readonly #span = new SlidingWindow(SPAN_MS, SPAN_MS / BUCKET_MS, 1);
  readonly #latest = new SlidingWindow(LATEST_MS, LATEST_MS / BUCKET_MS, 1);

  answered(now: number): void {
    this.#advance(now);
    this.#span.add(0);
    this.#latest.add(0);
  }

  /** What has waited behind other work is answered in a row, at the pool's true pace. */
  at(now: number): number {
    this.#advance(now);
    return Math.max(this.#span.total(0), (this.#latest.total(0) - AT_ONCE) * (SPAN_MS / LATEST_MS));
  }

  #advance(now: number): void {
    this.#span.advance(now);
    this.#latest.advance(now);
  }
}
