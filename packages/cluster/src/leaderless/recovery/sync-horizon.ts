/**
 * Estimates the time up to which this node has received all writes of the others. A value that expired after that time
 * must not be removed: another node may have extended it, and the removal would override that.
 */
import type { Env } from '@quorate/env';
import type { Members, MemberView } from '../../membership/index.ts';

/** A gap between two calls, by either clock, that means that the process or its machine was paused. */
const PAUSE_MS = 3000;
/** Time until a shorter pause has ended or a network partition is detected. */
const NOTICE_MS = 6000;
/** Time for several rounds of anti-entropy. */
const CATCH_UP_MS = 30_000;
/**
 * How long a dead member is assumed to be behind a network partition. Most never return, and memory must be freed
 * eventually.
 */
const PARTITION_MS = 15 * 60_000;
/** The horizon's lag for a program that always runs alone, and only briefly. */
const ALONE_MS = 7 * 86_400_000;
/** After a longer pause, the node's uptime counts from zero again. */
const SUSPEND_MS = 60_000;

export interface SyncHorizonOptions {
  readonly members: Members;
  /** The number of connected peers that this node has synchronized with. */
  readonly connections: () => number;
  /** Whether the node started with data from an earlier run, whose peers it does not know. */
  readonly hasPast: boolean;
}

export class SyncHorizon {
  readonly #clock: Env['clock'];
  readonly #options: SyncHorizonOptions;
  #lastCall: { readonly at: number; readonly wallMs: number } | undefined;
  #awakeSince: number;
  /** Until then, unknown nodes from an earlier run may return with their writes. */
  #lacksPastUntil: number;
  #doubtedUntil = Number.NEGATIVE_INFINITY;
  #horizonMs = Number.NEGATIVE_INFINITY;

  constructor({ clock }: Pick<Env, 'clock'>, options: SyncHorizonOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#awakeSince = clock.monotonic();
    this.#lacksPastUntil = options.hasPast ? this.#awakeSince + PARTITION_MS : Number.NEGATIVE_INFINITY;
  }

  /** The remaining time in which unknown nodes may return. Peers that receive this node's data must wait as long. */
  get lacksPastMs(): number {
    const [at, wallMs] = [this.#clock.monotonic(), this.#clock.wall()];
    const { members } = this.#options;
    // A member that has run for this long knows all the others. An epoch is the start time of a run.
    const knowsAll = ({ member, state }: MemberView): boolean =>
      members.others.has(member) && wallMs - state.epoch >= PARTITION_MS;
    if (at < this.#lacksPastUntil && (at - this.#awakeSince >= PARTITION_MS || members.all.some(knowsAll)))
      this.#lacksPastUntil = at;
    return Math.max(0, this.#lacksPastUntil - at);
  }

  /** Adopts the `lacksPastMs` of a peer whose data has arrived. */
  lackPast(forMs: number): void {
    this.#lacksPastUntil = Math.max(this.#lacksPastUntil, this.#clock.monotonic() + Math.min(forMs, PARTITION_MS));
  }

  /** Whether writes may be missing here, as of the last call of `heardUntilMs`. */
  get isInDoubt(): boolean {
    return this.#clock.monotonic() < this.#doubtedUntil;
  }

  /**
   * Returns the horizon as a wall-clock time. Call it once at the start and then every second, because a longer gap
   * counts as a pause.
   */
  heardUntilMs(): number {
    const [at, wallMs] = [this.#clock.monotonic(), this.#clock.wall()];
    const before = this.#lastCall ?? { at, wallMs };
    this.#lastCall = { at, wallMs };
    const { members, connections, hasPast } = this.#options;
    const { all } = members;
    if (all.length <= 1 && !hasPast) return wallMs;
    const gapMs = Math.max(at - before.at, wallMs - before.wallMs);
    if (gapMs > SUSPEND_MS) this.#awakeSince = at;
    const isAwakeLong = at - this.#awakeSince >= PARTITION_MS;
    const missesPeer =
      this.lacksPastMs > 0 ||
      connections() < members.others.size ||
      all.some(({ state, sinceMs }) => state.rank === 'dead' && wallMs - sinceMs < PARTITION_MS);
    if (gapMs > PAUSE_MS || missesPeer) this.#doubtedUntil = at + CATCH_UP_MS;
    if (at >= this.#doubtedUntil) this.#horizonMs = wallMs - NOTICE_MS;
    if (isAwakeLong) return Math.min(wallMs, Math.max(this.#horizonMs, wallMs - PARTITION_MS));
    const isAlone = all.length <= 1 && at - this.#awakeSince >= CATCH_UP_MS;
    return Math.min(wallMs, isAlone ? Math.max(this.#horizonMs, wallMs - ALONE_MS) : this.#horizonMs);
  }
}
