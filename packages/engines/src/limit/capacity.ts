/** How many statements a pool gets through in three quarters of a second, judged by its latest answers. */

const SLOT_MS = 50;
/** Less than the second after which a quota counts anew, and the four statements of a new one fit into the usual time limit. */
const SLOTS = 15;
const SLOTS_LATEST = 5;
/** Answers that say nothing of a pace: the connections of a usual pool may give them together, however slow they are. */
const AT_ONCE = 10;

export class Capacity {
  /** Answers, the newest first. */
  readonly #slots: number[] = new Array<number>(SLOTS).fill(0);
  #newest = Number.NEGATIVE_INFINITY;

  answered(now: number): void {
    this.#advance(now);
    this.#slots[0]! += 1;
  }

  /** What has waited behind other work is answered in a row, at the pool's true pace. */
  at(now: number): number {
    this.#advance(now);
    return Math.max(this.#within(SLOTS), (this.#within(SLOTS_LATEST) - AT_ONCE) * (SLOTS / SLOTS_LATEST));
  }

  #within(slots: number): number {
    let answers = 0;
    for (let i = 0; i < slots; i++) answers += this.#slots[i]!;
    return answers;
  }

  #advance(now: number): void {
    const slot = Math.floor(now / SLOT_MS);
    const passed = Math.abs(slot - this.#newest);
    if (passed > 0) this.#slots.copyWithin(passed, 0).fill(0, 0, passed);
    this.#newest = slot;
  }
}
