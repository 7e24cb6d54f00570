import type { Env } from '@quorate/env';
import { CoreError } from '../protocol/errors.ts';
import { Waiter, WaitingList, type WaitOptions } from '../protocol/waiting-list.ts';

/** Options for waiting until enough processes have joined. */
export interface ReadyOptions extends WaitOptions {
  /** The number of processes to wait for, including this one. Default 1. */
  readonly members?: number | undefined;
  /** Milliseconds after which the wait rejects with `timed-out`. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

const WAITING_MAX = 1000;

class Awaited extends Waiter<void> {
  readonly members: number;

  constructor(members: number) {
    super(`waiting for ${members} processes`);
    this.members = members;
  }
}

/** Lets callers wait until a given number of processes have joined. */
export class MemberCountBarrier implements Disposable {
  readonly #present: () => readonly string[];
  readonly #seen: () => readonly string[];
  readonly #waiting: WaitingList;

  /** `present` lists the ready processes, including this one. `seen` also lists those whose data has not arrived. */
  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    present: () => readonly string[],
    seen: () => readonly string[] = present,
  ) {
    this.#seen = seen;
    this.#present = present;
    this.#waiting = new WaitingList(env, WAITING_MAX, () => this.missing());
  }

  /**
   * Resolves when enough processes are present. Rejects with `timed-out`, `aborted`, or `stopped` if this process
   * stops.
   */
  until({ members = 1, ...options }: ReadyOptions): Promise<void> {
    const awaited = new Awaited(members);
    const refusal = this.#waiting.enter(awaited, options, Number.POSITIVE_INFINITY);
    if (refusal !== undefined) return Promise.reject(refusal);
    this.look();
    return awaited.promise;
  }

  has(members: number): boolean {
    return this.#present().length >= members;
  }

  /** Checks the waiters again. Call it when a process has joined. */
  look(): void {
    if (this.#waiting.size === 0) return;
    const { length } = this.#present();
    for (const awaited of this.#waiting) if (length >= (awaited as Awaited).members) awaited.resolve(undefined);
  }

  [Symbol.dispose](): void {
    this.#waiting.stop(({ what }) => new CoreError('stopped', `${what}: this node was stopped`));
  }

  /** Says why fewer processes are present than expected. */
  missing(): CoreError {
    const present = this.#present();
    const there =
      present.length === 1 ? `only this process, ${present[0]}, is present` : `present: ${present.join(', ')}`;
    const coming = this.#seen().filter((each) => !present.includes(each));
    const advice =
      coming.length > 0
        ? `the data of ${coming.join(', ')} has not arrived yet: wait longer, or check that the port is open for TCP`
        : 'check that the other processes list one of these as a seed, use the same cluster name and key, and have the port open for both UDP and TCP';
    return new CoreError('unavailable', `${there}; ${advice}`);
  }
}
