import { Instant } from '@quorate/patterns/base';
import type { Runtime } from '../platform/runtime.ts';

/** Interval of the watchdog timer. If it is at least `LATE_MS` late, the process counts as having been paused. */
const BEAT_MS = 500;
const LATE_MS = 250;
/**
 * The watchdog stops after this long without a call of `now()`, so that an unused detector can be garbage-collected.
 */
const UNUSED_MAX_MS = 120_000;

/** Detects that this process was paused, for example by system sleep or a long computation, from an overdue timer. */
export class PauseDetector {
  readonly #env: Pick<Runtime, 'clock' | 'timers'>;
  readonly #stalled: (delayMs: number, now: Instant) => void;
  /** When the timer is due. Undefined while no timer is set. */
  #beatAt: Instant | undefined;
  #usedAt: Instant = Instant.of(0);

  /** `stalled` is called with the length of each pause, before `now()` returns a time after that pause. */
  constructor(env: Pick<Runtime, 'clock' | 'timers'>, stalled: (delayMs: number, now: Instant) => void) {
    this.#env = env;
    this.#stalled = stalled;
  }

  now(): Instant {
    const now = this.#env.clock.monotonic();
    this.#usedAt = now;
    if (this.#beatAt === undefined) this.#arm(now);
    else this.#look(now);
    return now;
  }

  #look(now: Instant): void {
    const delayMs = now - this.#beatAt!;
    if (delayMs < LATE_MS) return;
    // Report each pause once: move the due time, so that the pending timer does not count as late too.
    this.#beatAt = now;
    this.#stalled(delayMs, now);
  }

  #arm(now: Instant): void {
    this.#beatAt = Instant.add(now, BEAT_MS);
    const timer: Disposable & { unref?(): void } = this.#env.timers.at(this.#beatAt, () => {
      const firedAt = this.#env.clock.monotonic();
      this.#look(firedAt);
      this.#beatAt = undefined;
      if (firedAt - this.#usedAt < UNUSED_MAX_MS) this.#arm(firedAt);
    });
    timer.unref?.();
  }
}
