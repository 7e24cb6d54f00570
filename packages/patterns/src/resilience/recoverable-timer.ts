/**
 * A single timer that serves many waiters and survives being lost. When a test suite installs or removes fake timers,
 * pending timers are discarded without notice and the waiters would hang. The owner therefore re-arms the timer on
 * later calls.
 */

/** How long a timer is assumed to still exist. Re-arming more often would cost more than the calls it serves. */
const TRUSTED_MS = 1;
/**
 * A timer that is overdue or due within this time is not cancelled. Under steady load it would otherwise be postponed
 * indefinitely.
 */
const NEAR_MS = 2;

export class RecoverableTimer {
  #timer: Disposable | undefined;
  #setAt = 0;
  #dueAt = 0;
  #epoch: unknown;
  /** Incremented when a timer fires or `stop` is called. Other timers from the same round are then ignored. */
  #round = 0;

  get isSet(): boolean {
    return this.#timer !== undefined;
  }

  /** Whether the timer may have been lost and should be re-armed. `epoch` is `TimerSource.epoch`. */
  mayBeLost(now: number, epoch: unknown): boolean {
    return (now - this.#setAt >= TRUSTED_MS || epoch !== this.#epoch) && this.#timer !== undefined;
  }

  /** Arms the timer, replacing any previous one. `start` must schedule its argument to run at `dueAt`. */
  set(now: number, dueAt: number, epoch: unknown, start: (fire: () => void) => Disposable, fn: () => void): void {
    if (this.#dueAt > now + NEAR_MS) this.#timer?.[Symbol.dispose]();
    const round = this.#round;
    this.#setAt = now;
    this.#dueAt = dueAt;
    this.#epoch = epoch;
    this.#timer = start(() => {
      if (round !== this.#round) return;
      this.#round += 1;
      this.#timer = undefined;
      fn();
    });
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#round += 1;
  }
}
