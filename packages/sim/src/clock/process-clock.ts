import type { Clock, EventLoop, Timers } from '@quorate/env';
import { Instant, WallTime } from '@quorate/patterns/base';
import type { Engine } from '../engine/engine.ts';
import { EventCode, IDLE, SimEvent } from '../engine/sim-event.ts';
import type { DriftingClock } from './drifting-clock.ts';

/** Decides whether an event may run now. A paused process queues it for later. */
export interface Admission {
  readonly nodeId: number;
  readonly isAlive: boolean;
  admit(event: SimEvent): boolean;
}

/** The clock of one process. Each process has a different monotonic origin, so their instants are not comparable. */
export class ProcessClock implements Clock {
  readonly #clock: DriftingClock;
  readonly #zeroMs: number;

  constructor(clock: DriftingClock, zeroMs: number) {
    this.#clock = clock;
    this.#zeroMs = zeroMs;
  }

  /** Includes suspended time, as `Env` requires, although the platform's own monotonic clock would exclude it. */
  monotonic(): Instant {
    return Instant.of(this.#clock.awakeMs() + this.#clock.sleptMs() + this.#zeroMs);
  }

  wall(): WallTime {
    return WallTime.of(this.#clock.wallMs());
  }
}

export class ProcessTimers implements Timers {
  readonly engine: Engine;
  readonly owner: Admission;
  readonly clock: Clock;
  readonly #oscillator: DriftingClock;

  constructor(engine: Engine, owner: Admission, clock: Clock, oscillator: DriftingClock) {
    this.engine = engine;
    this.owner = owner;
    this.clock = clock;
    this.#oscillator = oscillator;
  }

  at(when: Instant, fn: () => void): Disposable {
    if (!(when >= Number.NEGATIVE_INFINITY)) throw new RangeError(`timer deadline must be a number, got ${when}`);
    const timer = new TimerEvent(this, when, fn);
    if (this.owner.isAlive && when !== Number.POSITIVE_INFINITY) this.arm(timer);
    return timer;
  }

  arm(timer: TimerEvent): void {
    const { engine } = this;
    const waitUs = ((timer.when - this.clock.monotonic()) * 1000) / this.#oscillator.rate;
    engine.queue.schedule(timer, engine.align(engine.nowUs + Math.max(0, waitUs)));
  }
}

export class TimerEvent extends SimEvent implements Disposable {
  readonly when: Instant;
  readonly #timers: ProcessTimers;
  #fn: (() => void) | undefined;

  constructor(timers: ProcessTimers, when: Instant, fn: () => void) {
    super(EventCode.timer, timers.owner.nodeId);
    this.#timers = timers;
    this.when = when;
    this.#fn = fn;
  }

  override fire(): void {
    if (this.#fn === undefined || !this.#timers.owner.admit(this)) return;
    // The oscillator may have slowed down since the timer was armed.
    if (this.#timers.clock.monotonic() < this.when) {
      this.#timers.arm(this);
      return;
    }
    const fn = this.#fn;
    this.#fn = undefined;
    fn();
  }

  override describe(): string {
    return 'timer';
  }

  [Symbol.dispose](): void {
    this.#fn = undefined;
    if (this.slot !== IDLE) this.#timers.engine.queue.cancel(this);
  }
}

/** How long an event loop delay is reported. */
const REMEMBERED_MS = 1000;

export class ProcessLoop implements EventLoop {
  readonly #clock: Clock;
  #worstMs = 0;
  #at: Instant = Instant.of(0);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  delayMs(): number {
    return this.#clock.monotonic() - this.#at < REMEMBERED_MS ? this.#worstMs : 0;
  }

  /** Records that the process was paused for `delayMs`. */
  observe(delayMs: number): void {
    this.#worstMs = Math.max(delayMs, this.delayMs());
    this.#at = this.#clock.monotonic();
  }
}
