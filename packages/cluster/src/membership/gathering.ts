/** Calls that wait until enough processes are there: for whoever starts several at once. */
import type { Env } from '@quorate/env';
import { CoreError } from '../protocol/errors.ts';
import { Waiter, WaitingList, type WaitOptions } from '../protocol/waiting-list.ts';

export interface ReadyOptions extends WaitOptions {
  /** So many processes, this one included. */
  readonly members: number;
  /** Default 30,000. */
  readonly timeoutMs?: number | undefined;
}

/** The default of `timeoutMs`. */
export const READY_MS = 30_000;
const WAITING_MAX = 1000;

class Awaited extends Waiter<void> {
  readonly members: number;

  constructor(members: number) {
    super(`waiting for ${members} processes`);
    this.members = members;
  }
}

export class Gathering implements Disposable {
  readonly #present: () => readonly string[];
  readonly #seen: () => readonly string[];
  readonly #waiting: WaitingList;

  /** `present`: who is there, this process included. `seen`: also those whose data is not yet. */
  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    present: () => readonly string[],
    seen: () => readonly string[] = present,
  ) {
    this.#seen = seen;
    this.#present = present;
    this.#waiting = new WaitingList(env, WAITING_MAX, () => this.#missing());
  }

  /** Resolves when so many are there. Rejects with `CoreError`: `timed-out`, `aborted`, or `stopped` when this process has left. */
  until({ members, ...options }: ReadyOptions): Promise<void> {
    const awaited = new Awaited(members);
    const refusal = this.#waiting.enter(awaited, options, READY_MS);
    if (refusal !== undefined) return Promise.reject(refusal);
    this.look();
    return awaited.promise;
  }

  /** To be called when somebody has come. */
  look(): void {
    if (this.#waiting.size === 0) return;
    const { length } = this.#present();
    for (const awaited of this.#waiting) if (length >= (awaited as Awaited).members) awaited.resolve(undefined);
  }

  [Symbol.dispose](): void {
    this.#waiting.stop(({ what }) => new CoreError('stopped', `${what}: this node was stopped`));
  }

  #missing(): CoreError {
    const present = this.#present();
    const there = present.length === 1 ? `only this one, ${present[0]}, is there` : `there are ${present.join(', ')}`;
    const coming = this.#seen().filter((each) => !present.includes(each));
    const advice =
      coming.length > 0
        ? `the data of ${coming.join(', ')} has not arrived yet: that needs a longer timeoutMs, or a way for TCP`
        : 'the others need one of these among their seeds, the same cluster, the same key, and a way for UDP as for TCP';
    return new CoreError('unavailable', `${there}; ${advice}`);
  }
}
