/**
 * A machine's clocks: an oscillator with its own drift, and a wall clock on top of it. The oscillator never goes
 * backwards, while the wall clock can be set to any time.
 */

/** The initial wall-clock time of every world: 2025-01-01T00:00:00Z. */
export const WORLD_EPOCH_MS: number = 1_735_689_600_000;

export interface ClockSource {
  readonly nowUs: number;
}

export class DriftingClock {
  readonly #source: ClockSource;
  #rate = 1;
  #anchorUs = 0;
  #anchorMs = 0;
  #wallOffsetMs = 0;
  #sleptMs = 0;
  /** The oscillator's value when the machine was suspended. Undefined while it is awake. */
  #asleepAtMs: number | undefined;

  constructor(source: ClockSource) {
    this.#source = source;
  }

  /** Milliseconds that the oscillator has counted since the world began. */
  elapsedMs(): number {
    return this.#anchorMs + ((this.#source.nowUs - this.#anchorUs) * this.#rate) / 1000;
  }

  /** Like `elapsedMs`, but excluding suspended time, as in Linux's `CLOCK_MONOTONIC`. */
  awakeMs(): number {
    return (this.#asleepAtMs ?? this.elapsedMs()) - this.#sleptMs;
  }

  sleptMs(): number {
    return this.#asleepAtMs === undefined ? this.#sleptMs : this.#sleptMs + this.elapsedMs() - this.#asleepAtMs;
  }

  fallAsleep(): void {
    this.#asleepAtMs ??= this.elapsedMs();
  }

  wakeUp(): void {
    this.#sleptMs = this.sleptMs();
    this.#asleepAtMs = undefined;
  }

  wallMs(): number {
    return Math.floor(WORLD_EPOCH_MS + this.elapsedMs() + this.#wallOffsetMs);
  }

  /** Milliseconds counted per true millisecond. */
  get rate(): number {
    return this.#rate;
  }

  /** The wall clock's offset from true time. */
  get errorMs(): number {
    return this.elapsedMs() + this.#wallOffsetMs - this.#source.nowUs / 1000;
  }

  /** Sets the drift in parts per million; 200 gains 0.2 ms per second. Quartz is within 100, a poor VM within 1,000. */
  setDriftPpm(ppm: number): void {
    if (!(Math.abs(ppm) < 500_000)) throw new RangeError(`a drift must be within ±500,000 ppm, but was ${ppm}`);
    this.#anchorMs = this.elapsedMs();
    this.#anchorUs = this.#source.nowUs;
    this.#rate = 1 + ppm / 1e6;
  }

  /** Moves the wall clock forward, or backward if `byMs` is negative. */
  jump(byMs: number): void {
    if (!Number.isFinite(byMs)) throw new RangeError(`a clock must jump by a finite number of ms, got ${byMs}`);
    this.#wallOffsetMs += byMs;
  }

  /** Corrects the wall clock and removes the drift. */
  heal(): void {
    this.setDriftPpm(0);
    this.#wallOffsetMs = this.#source.nowUs / 1000 - this.elapsedMs();
  }
}
