/**
 * Whether this process can be thought to have what others have written. One that cannot must not take away what has expired: elsewhere it may have been given another end, and a
 * removal wins against that.
 */
import type { Env } from '@quorate/env';
import type { Members } from '../membership/index.ts';

/** Between two questions, by either clock: the process or its machine has stood still. */
const STILL_MS = 3000;
/** In which it has compared its data with that of others several times. */
const CATCH_UP_MS = 30_000;
/** One that has died may only be cut off. But most stay away, and memory must be given back at last. */
const CUT_MS = 15 * 60_000;

export class Contact {
  readonly #clock: Env['clock'];
  readonly #members: Members;
  readonly #connections: () => number;
  #asked: { readonly at: number; readonly wallMs: number } | undefined;
  #doubtedUntil = Number.NEGATIVE_INFINITY;

  constructor({ clock }: Pick<Env, 'clock'>, members: Members, connections: () => number) {
    this.#clock = clock;
    this.#members = members;
    this.#connections = connections;
  }

  /** Who goes by it asks when it begins, and then every second: a longer pause counts as a standstill. */
  isUpToDate(): boolean {
    const now = { at: this.#clock.monotonic(), wallMs: this.#clock.wall() };
    const before = this.#asked ?? now;
    this.#asked = now;
    const hasStood = Math.max(now.at - before.at, now.wallMs - before.wallMs) > STILL_MS;
    if (hasStood || this.#missesSomebody(now.wallMs)) this.#doubtedUntil = now.at + CATCH_UP_MS;
    return now.at >= this.#doubtedUntil;
  }

  #missesSomebody(wallMs: number): boolean {
    const { others, all } = this.#members;
    if (this.#connections() < others.size) return true;
    return all.some(({ state, sinceMs }) => state.rank === 'dead' && wallMs - sinceMs < CUT_MS);
  }
}
