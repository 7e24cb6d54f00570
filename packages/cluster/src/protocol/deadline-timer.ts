import type { Env } from '@quorate/env';
import { EarliestTimer } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';

/** Minimum interval between scans, so that deadlines close together share one scan. */
const CHECK_INTERVAL_MS = 5;
/** A timer that fires later than this indicates a blocked event loop. */
const LATE_MS = 5;
const GRACE_MS_MAX = 250;

/**
 * One timer for any number of deadlines. A call that finishes in time costs nothing: the timer stays armed for the
 * earliest deadline noted, and the owner scans its calls when it fires.
 *
 * Timers run before I/O callbacks, so after an event-loop pause, responses may be unread and requests unsent. A late
 * timer therefore grants a grace period as long as its lag, up to `GRACE_MS_MAX`. A call gets at most two in a row, so
 * that it still times out on a loop that is always busy.
 */
export class DeadlineTimer implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #expire: (now: Instant) => Instant | undefined;
  readonly #timer: EarliestTimer;
  #graceUntil = Number.NEGATIVE_INFINITY;
  /** The start times of the last two grace periods, oldest first, if the timer has been late since then. */
  #gracesAt: Instant[] = [];

  /** `expire` ends the calls that are due by the given time, and returns the earliest remaining deadline. */
  constructor(env: Pick<Env, 'clock' | 'timers'>, expire: (now: Instant) => Instant | undefined) {
    this.#env = env;
    this.#expire = expire;
    this.#timer = new EarliestTimer(env, (armedFor) => this.#fire(armedFor));
  }

  note(deadline: Instant): void {
    if (deadline >= (this.#timer.at ?? Number.POSITIVE_INFINITY)) return;
    this.#timer.arm(Instant.of(Math.max(deadline, this.#graceUntil, this.#env.clock.monotonic())));
  }

  #fire(armedFor: Instant): void {
    const now = this.#env.clock.monotonic();
    const lateMs = now - armedFor;
    let dueBy: Instant | undefined = now;
    if (lateMs <= LATE_MS) this.#gracesAt = [];
    else {
      dueBy = this.#gracesAt.push(now) > 2 ? this.#gracesAt.shift() : undefined;
      this.#graceUntil = now + Math.min(lateMs, GRACE_MS_MAX);
    }
    const next = dueBy === undefined ? now : this.#expire(dueBy);
    if (next !== undefined) this.note(Instant.of(Math.max(next, now + CHECK_INTERVAL_MS)));
  }

  [Symbol.dispose](): void {
    this.#timer.clear();
  }
}
