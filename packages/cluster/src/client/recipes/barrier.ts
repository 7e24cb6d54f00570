import { rejects } from '@quorate/patterns/base';
import type { KeyCalls } from '../key-calls.ts';
import { nameText } from '../keys.ts';
import { absent, put } from '../operations.ts';
import { checkCalls, SIGNAL } from '../signatures.ts';
import { firstDeletion } from './queue-entry.ts';
import { retryTransient } from './retry.ts';

/**
 * A distributed barrier that blocks its waiters while it is raised. It stays raised until any client lowers it, even if
 * the client that raised it exits.
 *
 * @example
 * const barrier = client.barrier('maintenance');
 * await barrier.raise();
 * await migrate(); // Other processes block in barrier.wait().
 * await barrier.lower();
 */
export class Barrier {
  static {
    checkCalls(Barrier, {
      raise: rejects(),
      lower: rejects(),
      wait: rejects(SIGNAL),
    });
  }

  /** The key that exists while the barrier is raised. */
  readonly key: string;
  readonly #client: KeyCalls;

  /** Equivalent to `client.barrier(name)`. */
  constructor(client: KeyCalls, name: string) {
    this.#client = client;
    this.key = nameText(name);
  }

  /** Raises the barrier. Resolves with `false` if it was already raised. */
  async raise(): Promise<boolean> {
    const { succeeded } = await this.#client.txn({ if: [absent(this.key)], then: [put(this.key, '')] });
    return succeeded;
  }

  /** Lowers the barrier and releases all waiters. Resolves with `false` if it was not raised. */
  async lower(): Promise<boolean> {
    return (await this.#client.delete(this.key)).deleted > 0;
  }

  /**
   * Resolves when the barrier is down or has been lowered, even if it was raised again immediately. Keeps waiting
   * through cluster outages; use `signal` to stop.
   */
  async wait(options?: { readonly signal?: AbortSignal | undefined }): Promise<void> {
    const signal = options?.signal;
    let raisedAt: number | undefined;
    const passed = async (): Promise<boolean> => {
      const { kvs, revision } = await this.#client.range(this.key, { keysOnly: true, signal });
      if (kvs[0] === undefined) return true;
      raisedAt ??= kvs[0].createRevision;
      // A new create revision proves that it was lowered in between, even if that event has been compacted.
      if (raisedAt !== kvs[0].createRevision) return true;
      return firstDeletion(this.#client, this.key, revision, signal);
    };
    while (!(await retryTransient(this.#client, signal, passed)));
  }
}
