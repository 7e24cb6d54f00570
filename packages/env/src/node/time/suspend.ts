/**
 * Measures how long the machine was suspended.
 *
 * On Linux the monotonic clock stops during a suspend, so a leader would resume still believing that its lease is
 * valid. System uptime includes suspended time on every platform, but is coarse and slow to read. It is therefore read
 * only periodically, and when the wall clock jumps relative to the monotonic clock, as it does after a suspend.
 */
import os from 'node:os';

type Milliseconds = () => number;

/** Differences up to this size are noise: the wall clock is slewed, and some runtimes round the monotonic clock. */
const NOISE_MS = 10;
/** `quickCheck` does a full check if there has been none for this long. */
const CHECK_INTERVAL_MS = 150;
/** The best resolution of `os.uptime`. */
const STEP_MS = process.platform === 'linux' ? 10 : process.platform === 'win32' ? 20 : 1000;
/**
 * Returns the resolution of one uptime reading. Bun, Deno, and Node.js without access to /proc/uptime report whole
 * seconds, and this can change at run time.
 */
const stepMs = (upSeconds: number): number => (Number.isInteger(upSeconds) ? 1000 : STEP_MS);
/** How much uptime can be overstated. macOS computes it as the difference of two rounded times. */
const EARLY_MS = process.platform === 'darwin' ? 1000 : 0;
/** Measurement attempts, in case the process is preempted between two clock readings. */
const ATTEMPTS = 5;
/** Maximum drift between uptime and the monotonic clock, per millisecond. On Linux they share a clock source. */
const DRIFT = process.platform === 'linux' ? 0 : 0.001;

/** Bounds on uptime minus monotonic time. This difference is constant unless the machine is suspended. */
interface Gap {
  readonly leastMs: number;
  readonly mostMs: number;
}

const UNKNOWN: Gap = { leastMs: Number.NEGATIVE_INFINITY, mostMs: Number.POSITIVE_INFINITY };

const isFine = ({ leastMs, mostMs }: Gap): boolean => mostMs - leastMs < 500;

/** Returns the uptime in seconds, or undefined on IBM i and in Deno without `--allow-sys`. */
function uptime(): number | undefined {
  try {
    return os.uptime();
  } catch {
    return undefined;
  }
}

export class SuspendDetector {
  readonly #monotonic: Milliseconds;
  /** Whether the system uptime can be read. Without it, suspends cannot be detected. */
  readonly #hasUptime = uptime() !== undefined;
  #wallAheadMs: number;
  /** The intersection of all measurements since the last suspend. `#knownAt` is the time of the latest one. */
  #gap: Gap;
  #knownAt: number;
  #wasFine: boolean;

  constructor(monotonic: Milliseconds) {
    this.#monotonic = monotonic;
    this.#knownAt = monotonic();
    this.#wallAheadMs = Date.now() - this.#knownAt;
    this.#gap = this.#measure();
    this.#wasFine = isFine(this.#gap);
  }

  /** Like `check`, but cheap: it reads the uptime only if the wall clock has jumped or a check is overdue. */
  quickCheck(): number {
    const now = this.#monotonic();
    const wallAheadMs = Date.now() - now;
    if (Math.abs(wallAheadMs - this.#wallAheadMs) > NOISE_MS || now - this.#knownAt > CHECK_INTERVAL_MS)
      return this.check();
    this.#wallAheadMs = wallAheadMs;
    return 0;
  }

  /** Reads the uptime and returns the milliseconds spent suspended since the last check. */
  check(): number {
    const now = this.#monotonic();
    const wallAheadMs = Date.now() - now;
    const wallJumpMs = wallAheadMs - this.#wallAheadMs;
    const driftMs = (now - this.#knownAt) * DRIFT;
    const [leastBeforeMs, mostBeforeMs] = [this.#gap.leastMs - driftMs, this.#gap.mostMs + driftMs];
    const measured = this.#measure();
    this.#wasFine ||= isFine(measured);
    // Ignore a reading whose resolution has suddenly dropped to whole seconds. That happens when a container on lxcfs
    // runs out of file descriptors, and the value is then the uptime of its host.
    const gap = this.#wasFine && !isFine(measured) && wallJumpMs <= NOISE_MS ? UNKNOWN : measured;
    this.#wallAheadMs = wallAheadMs;
    this.#knownAt = now;
    if (gap.leastMs <= mostBeforeMs + NOISE_MS) {
      const both = { leastMs: Math.max(gap.leastMs, leastBeforeMs), mostMs: Math.min(gap.mostMs, mostBeforeMs) };
      // If the uptime went backwards, discard the earlier measurements.
      this.#gap = both.leastMs <= both.mostMs ? both : gap;
      return 0;
    }
    this.#gap = gap;
    const [leastMs, mostMs] = [gap.leastMs - mostBeforeMs, gap.mostMs - leastBeforeMs];
    // The wall clock gives the duration to the millisecond unless it was also set. In that case overestimate, because a
    // lease that expires early is safe.
    return wallJumpMs >= leastMs && wallJumpMs < mostMs ? wallJumpMs + 1 : mostMs;
  }

  #measure(): Gap {
    if (!this.#hasUptime) return UNKNOWN;
    let best: Gap | undefined;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const before = this.#monotonic();
      const upSeconds = uptime();
      // A container on lxcfs occasionally reads 0.
      if (!upSeconds) return UNKNOWN;
      const after = this.#monotonic();
      const upMs = upSeconds * 1000;
      const gap = { leastMs: upMs - EARLY_MS - after, mostMs: upMs + stepMs(upSeconds) - before };
      if (best === undefined || gap.mostMs - gap.leastMs < best.mostMs - best.leastMs) best = gap;
      if (after - before < 1) break;
    }
    return best!;
  }
}
