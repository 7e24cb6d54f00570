/**
 * Up to when this process can be thought to have what others have written. What has expired since must not be taken away: elsewhere it may have been given another end, and a
 * removal wins against that.
 */
import type { Env } from '@quorate/env';
import type { Members, MemberView } from '../../membership/index.ts';

/** Between two questions, by either clock: the process or its machine has stood still. */
const STILL_MS = 3000;
/** Until a shorter standstill is over, or a cut is noticed. */
const NOTICE_MS = 6000;
/** In which it has compared its data with that of others several times. */
const CATCH_UP_MS = 30_000;
/** One that has died may only be cut off. But most stay away, and memory must be given back at last. */
const CUT_MS = 15 * 60_000;
/** For a program that always runs alone, and never for long. */
const ALONE_MS = 7 * 86_400_000;
/** Who has stood still for longer begins to count that anew. */
const ASLEEP_MS = 60_000;

export interface SyncHorizonOptions {
  readonly members: Members;
  /** How many others it has compared its data with, since there is a connection. */
  readonly connections: () => number;
  /** It has begun with data of an earlier run, which may have had others that it knows nothing of. */
  readonly hasPast: boolean;
}

export class SyncHorizon {
  readonly #clock: Env['clock'];
  readonly #options: SyncHorizonOptions;
  #asked: { readonly at: number; readonly wallMs: number } | undefined;
  #awakeSince: number;
  /** Until then runs that nobody here knows of may come back with what they have written. */
  #lacksPastUntil: number;
  #doubtedUntil = Number.NEGATIVE_INFINITY;
  #sureMs = Number.NEGATIVE_INFINITY;

  constructor({ clock }: Pick<Env, 'clock'>, options: SyncHorizonOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#awakeSince = clock.monotonic();
    this.#lacksPastUntil = options.hasPast ? this.#awakeSince + CUT_MS : Number.NEGATIVE_INFINITY;
  }

  /** For how long yet. Whoever gets the data of this process has the same reason to wait. */
  get lacksPastMs(): number {
    const [at, wallMs] = [this.#clock.monotonic(), this.#clock.wall()];
    const { members } = this.#options;
    // One that has run for so long knows who else there is. The number of a run is its time of beginning.
    const knowsAll = ({ member, state }: MemberView): boolean =>
      members.others.has(member) && wallMs - state.epoch >= CUT_MS;
    if (at < this.#lacksPastUntil && (at - this.#awakeSince >= CUT_MS || members.all.some(knowsAll)))
      this.#lacksPastUntil = at;
    return Math.max(0, this.#lacksPastUntil - at);
  }

  /** As another has said whose data has come here. */
  lackPast(forMs: number): void {
    this.#lacksPastUntil = Math.max(this.#lacksPastUntil, this.#clock.monotonic() + Math.min(forMs, CUT_MS));
  }

  /** Somebody may have written what is not here, as `heardUntilMs` has last found. */
  get isInDoubt(): boolean {
    return this.#clock.monotonic() < this.#doubtedUntil;
  }

  /** By the wall clock. Who goes by it asks when it begins, and then every second: a longer pause counts as a standstill. */
  heardUntilMs(): number {
    const [at, wallMs] = [this.#clock.monotonic(), this.#clock.wall()];
    const before = this.#asked ?? { at, wallMs };
    this.#asked = { at, wallMs };
    const { members, connections, hasPast } = this.#options;
    const { all } = members;
    if (all.length <= 1 && !hasPast) return wallMs;
    const stoodMs = Math.max(at - before.at, wallMs - before.wallMs);
    if (stoodMs > ASLEEP_MS) this.#awakeSince = at;
    const isAwakeLong = at - this.#awakeSince >= CUT_MS;
    const missesSomebody =
      this.lacksPastMs > 0 ||
      connections() < members.others.size ||
      all.some(({ state, sinceMs }) => state.rank === 'dead' && wallMs - sinceMs < CUT_MS);
    if (stoodMs > STILL_MS || missesSomebody) this.#doubtedUntil = at + CATCH_UP_MS;
    if (at >= this.#doubtedUntil) this.#sureMs = wallMs - NOTICE_MS;
    if (isAwakeLong) return Math.min(wallMs, Math.max(this.#sureMs, wallMs - CUT_MS));
    const isAlone = all.length <= 1 && at - this.#awakeSince >= CATCH_UP_MS;
    return Math.min(wallMs, isAlone ? Math.max(this.#sureMs, wallMs - ALONE_MS) : this.#sureMs);
  }
}
