/**
 * How long the machine slept. The platform's monotonic clock stands still meanwhile on Linux, and so would every deadline: a leader that wakes up would go on
 * believing in its lease. The time since the machine was started counts sleep everywhere, but is slow to read and coarse; so it is only asked when the wall clock
 * has gone another way than the monotonic one, which a sleep makes it do, or when somebody has the time.
 */
import os from 'node:os';

type Milliseconds = () => number;

/** The wall clock is set in small steps all the time, and some runtimes round the monotonic one. */
const ODD_MS = 10;
/** When nobody has looked for so long, a glance does. */
const UNWATCHED_MS = 150;
/** Of `os.uptime`, at its finest. */
const STEP_MS = process.platform === 'linux' ? 10 : process.platform === 'win32' ? 20 : 1000;
/** Bun, Deno, and Node.js where it cannot read /proc/uptime, give whole seconds. That can change while a process runs, so each reading is taken for what it is. */
const stepMs = (upSeconds: number): number => (Number.isInteger(upSeconds) ? 1000 : STEP_MS);
/** macOS takes one rounded time from another. */
const EARLY_MS = process.platform === 'darwin' ? 1000 : 0;
/** The process may lose the processor between two readings. */
const ATTEMPTS = 5;
/** How much the two may drift apart in each millisecond. On Linux they are one clock. */
const DRIFT = process.platform === 'linux' ? 0 : 0.001;

/** Between the time since the machine started, and the monotonic one. It is the same for as long as nobody sleeps. */
interface Gap {
  readonly leastMs: number;
  readonly mostMs: number;
}

const UNKNOWN: Gap = { leastMs: Number.NEGATIVE_INFINITY, mostMs: Number.POSITIVE_INFINITY };

const isFine = ({ leastMs, mostMs }: Gap): boolean => mostMs - leastMs < 500;

/** In seconds. None on IBM i, nor in Deno without `--allow-sys`. */
function uptime(): number | undefined {
  try {
    return os.uptime();
  } catch {
    return undefined;
  }
}

export class SleepWatch {
  readonly #monotonic: Milliseconds;
  /** Else no sleep is noticed. */
  readonly #tellsUptime = uptime() !== undefined;
  #wallAheadMs: number;
  /** What all readings since the last sleep say together, and when the last one was made. */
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

  /** What was slept since it was last asked, as far as the wall clock gives it away. Cheap. */
  glance(): number {
    const now = this.#monotonic();
    const wallAheadMs = Date.now() - now;
    if (Math.abs(wallAheadMs - this.#wallAheadMs) > ODD_MS || now - this.#knownAt > UNWATCHED_MS) return this.look();
    this.#wallAheadMs = wallAheadMs;
    return 0;
  }

  /** The same, whatever the wall clock says. */
  look(): number {
    const now = this.#monotonic();
    const wallAheadMs = Date.now() - now;
    const wallWentMs = wallAheadMs - this.#wallAheadMs;
    const driftMs = (now - this.#knownAt) * DRIFT;
    const [leastBeforeMs, mostBeforeMs] = [this.#gap.leastMs - driftMs, this.#gap.mostMs + driftMs];
    const measured = this.#measure();
    this.#wasFine ||= isFine(measured);
    // Without a free descriptor, a container on lxcfs is told the whole seconds of its host.
    const gap = this.#wasFine && !isFine(measured) && wallWentMs <= ODD_MS ? UNKNOWN : measured;
    this.#wallAheadMs = wallAheadMs;
    this.#knownAt = now;
    if (gap.leastMs <= mostBeforeMs + ODD_MS) {
      const both = { leastMs: Math.max(gap.leastMs, leastBeforeMs), mostMs: Math.min(gap.mostMs, mostBeforeMs) };
      // Where the time since the start has gone back, what was known of it is worth nothing.
      this.#gap = both.leastMs <= both.mostMs ? both : gap;
      return 0;
    }
    this.#gap = gap;
    const [leastMs, mostMs] = [gap.leastMs - mostBeforeMs, gap.mostMs - leastBeforeMs];
    // The wall clock knows it to the millisecond, unless it was set as well. Then rather a little too much: a lease that ends early harms nobody.
    return wallWentMs >= leastMs && wallWentMs < mostMs ? wallWentMs + 1 : mostMs;
  }

  #measure(): Gap {
    if (!this.#tellsUptime) return UNKNOWN;
    let best: Gap | undefined;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const before = this.#monotonic();
      const upSeconds = uptime();
      // A container on lxcfs reads 0 now and then.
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
