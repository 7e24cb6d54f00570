/**
 * Keeps claims quick while an old snapshot prevents vacuum. Every processed job then leaves dead entries at the start
 * of the index ranges that workers scan, and a scan has to visit the row of each entry.
 *
 * A periodic probe reads the `due_at` of the first live entry in each range. While probes are slow, statements start
 * their scans at these times, the floors. A job can still appear below a floor, if a release or a crash returns it to
 * the front of the queue, or if its `add` commits late. Such a job waits for the next probe.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Query } from '../client.ts';

/** The earliest `due_at` that scans consider, in milliseconds since the Unix epoch. */
export interface Floors {
  readonly waiting: number;
  /** The floor for delayed jobs, running jobs and hints. */
  readonly timed: number;
  readonly completed: number;
  /**
   * Whether a claim may store its jobs as a batch. False while dead rows make the table of batches slow to read. A
   * floor cannot speed up that table, because its scans must not miss any batch.
   */
  readonly allowsBatches: boolean;
}

/** A probe counts as slow if the server takes this long for it. Floors are used after two slow probes in a row. */
const SLOW_MS = 3;
const SLOW_PROBES_MIN = 2;
const SLOW_BATCHES_MS = 0.5;
/** The pause after a probe is `PAUSE_FACTOR` times the probe's duration, within the two bounds below. */
const PAUSE_FACTOR = 30;
const PAUSE_MIN_MS = 1000;
const PAUSE_MAX_MS = 5000;
/** How long the floors from one probe may be used. They expire only if the following probes fail or hang. */
const VALID_MS = 2 * PAUSE_MAX_MS;
/**
 * How many jobs of a queue this process must claim before it probes that queue, so that a quiet queue is rarely probed.
 * The count restarts after each probe that takes less than `SLOW_MS`.
 */
const CLAIMED_MIN = 1000;
const QUEUES_MAX = 1000;

interface Probed {
  claimed: number;
  slowProbes: number;
  /** The earliest time of the next probe, on the monotonic clock. It is `Infinity` while a probe is in flight. */
  nextProbeAt: number;
  found?: { readonly floors: Floors; readonly at: number };
}

export class ScanFloors {
  readonly #env: EngineEnv;
  readonly #query: Query;
  readonly #probe: string;
  readonly #queues = new LruMap<Probed>(QUEUES_MAX);

  /** @param probe A statement that returns the `Floors` of the queue `$1`, and its own duration in the column `ms`. */
  constructor(env: EngineEnv, query: Query, probe: string) {
    this.#env = env;
    this.#query = query;
    this.#probe = probe;
  }

  /** Returns the floors of a queue, or undefined if its scans should start at the beginning. */
  of(queue: string): Floors | undefined {
    const { slowProbes = 0, found } = this.#queues.get(queue) ?? {};
    const isValid = found !== undefined && this.#env.clock.monotonic() - found.at < VALID_MS;
    return isValid && slowProbes >= SLOW_PROBES_MIN ? found.floors : undefined;
  }

  /** Records how many jobs an exchange has claimed, and starts a probe in the background if one is due. */
  exchanged(queue: string, claimed: number): void {
    const probed = this.#queues.get(queue) ?? { claimed: 0, slowProbes: 0, nextProbeAt: Number.NEGATIVE_INFINITY };
    this.#queues.set(queue, probed);
    probed.claimed += claimed;
    if (probed.claimed >= CLAIMED_MIN && this.#env.clock.monotonic() >= probed.nextProbeAt)
      void this.#refresh(queue, probed);
  }

  async #refresh(queue: string, probed: Probed): Promise<void> {
    probed.nextProbeAt = Number.POSITIVE_INFINITY;
    // A failed probe is ignored. If the server is down, the exchanges report that.
    const [row] = await this.#query(this.#probe, [queue]).catch(() => []);
    const now = this.#env.clock.monotonic();
    const ms = Number(row?.['ms'] ?? 0);
    probed.slowProbes = ms >= SLOW_MS ? probed.slowProbes + 1 : 0;
    probed.nextProbeAt = now + Math.min(PAUSE_MAX_MS, Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * ms));
    if (probed.slowProbes === 0) probed.claimed = 0;
    if (row === undefined) return;
    const floors = {
      waiting: Number(row['waiting']),
      timed: Number(row['timed']),
      completed: Number(row['completed']),
      allowsBatches: Number(row['batch_ms']) < SLOW_BATCHES_MS,
    };
    probed.found = { floors, at: now };
  }
}
