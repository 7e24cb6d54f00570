/**
 * Keeps one process's calls on a key in order while a write waits for its session. A waiting read does not delay later
 * calls.
 */
import type { Env } from '@quorate/env';
import { waitAtMost } from '@quorate/env/async';
import { CoreError } from '../../protocol/errors.ts';
import { nameOf, type RecordName } from '../records/entry.ts';

export interface AwaitedKey extends RecordName {
  /** The record that holds the key, if many keys share one. */
  readonly record?: string;
  readonly timeoutMs: number | undefined;
}

export class WaitingWrites {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** By key, a promise that resolves when the last waiting call has been applied or has failed. */
  readonly #last: Map<string, Promise<unknown>> = new Map();

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /**
   * Returns what a call must wait for, including its own `behind`, or undefined if it can proceed. The caller must
   * apply the call as soon as this resolves.
   */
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
    let hasRun = false;
    await waitAtMost(
      this.#env,
      timeoutMs,
      earlier.then(() => {
        hasRun = true;
      }),
    );
    if (hasRun) return;
    throw new CoreError('unavailable', `"${key}" is held up by an earlier write that waits for its session`, {
      retryable: true,
    });
  }
}
