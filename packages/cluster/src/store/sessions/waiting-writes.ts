/** Calls of one process about one key count in their order: so those that come after a write that waits for its session wait too. Not after a read, which is to hold up nobody. */
import type { Env } from '@quorate/env';
import { CoreError } from '../../protocol/errors.ts';
import { nameOf, type RecordName } from '../records/entry.ts';
import { within } from '../replication/within.ts';

export interface AwaitedKey extends RecordName {
  /** Where many keys share one: that of this key. */
  readonly record?: string;
  readonly timeoutMs: number | undefined;
}

export class WaitingWrites {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** Of each key: resolves when the last one that waits has been done, or has failed. */
  readonly #last: Map<string, Promise<unknown>> = new Map();

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** What a call has to wait for, with its session's `behind`; undefined when that is nothing. The call must be done as soon as this resolves. */
  turn(kind: 'read' | 'write', key: AwaitedKey, behind: Promise<void> | undefined): Promise<unknown> | undefined {
    if (behind === undefined && this.#last.size === 0) return undefined;
    const name = nameOf(key);
    const earlier = this.#last.get(name);
    if (earlier === undefined && (behind === undefined || kind === 'read')) return behind;
    const turn = Promise.all([earlier && this.#inTime(earlier, key), behind]);
    const last = Promise.allSettled([earlier, kind === 'write' || behind === undefined ? turn : undefined]);
    this.#last.set(name, last);
    void last.then(() => this.#last.get(name) === last && this.#last.delete(name));
    return turn;
  }

  async #inTime(earlier: Promise<unknown>, { key, timeoutMs }: AwaitedKey): Promise<void> {
    if (timeoutMs === undefined) return void (await earlier);
    let isExpired = false;
    await within(
      this.#env,
      timeoutMs,
      earlier.then(() => {
        isExpired = true;
      }),
    );
    if (isExpired) return;
    throw new CoreError('unavailable', `"${key}" is held up by an earlier write that waits for its session`, {
      retryable: true,
    });
  }
}
