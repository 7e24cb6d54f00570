import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import type { LeaderView } from './leader-view.ts';

/** How long a node may be without a leader before it assumes that it is stale. It matches etcd's limit for streams. */
const LEADER_ABSENCE_MS = 3000;

/**
 * Calls `absent` every `LEADER_ABSENCE_MS` while no leader is known. The node may be partitioned, so clients served
 * from its local state should move to another one.
 */
export class LeaderAbsence implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #view: LeaderView;
  readonly #absent: () => void;
  readonly #subscription: Disposable;
  #timer: Disposable | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers'>, view: LeaderView, absent: () => void) {
    this.#env = env;
    this.#view = view;
    this.#absent = absent;
    this.#subscription = view.onChange(() => this.#look());
    this.#look();
  }

  #look(): void {
    if (this.#view.leader !== undefined) {
      this.#timer?.[Symbol.dispose]();
      this.#timer = undefined;
    } else this.#timer ??= this.#arm();
  }

  #arm(): Disposable {
    return after(this.#env, LEADER_ABSENCE_MS, () => {
      this.#timer = this.#arm();
      this.#absent();
    });
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
  }
}
