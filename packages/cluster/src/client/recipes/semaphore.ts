import { rejects } from '@quorate/patterns/base';
import { wholeNumber } from '../arguments.ts';
import type { KeyCalls } from '../key-calls.ts';
import { nameText } from '../keys.ts';
import { ACQUIRE, checkCalls } from '../signatures.ts';
import { type AcquireOptions, acquire, Holding, tryAcquire } from './holding.ts';

/** One permit of a semaphore. Its `token` is unique, and larger than that of every caller that arrived earlier. */
export class Permit extends Holding {}

/**
 * A distributed semaphore that admits at most `permits` holders, in arrival order. All users of a name must pass the
 * same number.
 *
 * @example
 * await using permit = await client.semaphore('exports', 3).acquire();
 * await runExport({ signal: permit.signal });
 */
export class Semaphore {
  static {
    checkCalls(Semaphore, {
      acquire: rejects(ACQUIRE),
      tryAcquire: rejects(ACQUIRE),
    });
  }

  /** The semaphore's name, which is the prefix of its keys. */
  readonly name: string;
  /** The maximum number of concurrent holders. */
  readonly permits: number;
  readonly #client: KeyCalls;

  /** Equivalent to `client.semaphore(name, permits)`. */
  constructor(client: KeyCalls, name: string, permits: number) {
    this.#client = client;
    this.name = nameText(name);
    this.permits = wholeNumber('permits', permits, 1);
  }

  /** Acquires a permit, waiting until one is free or `signal` aborts. */
  async acquire(options?: AcquireOptions): Promise<Permit> {
    const { place, ownsLease } = await acquire(this.#client, this.name, this.permits, '', options);
    return new Permit(place, ownsLease);
  }

  /** Acquires a permit without waiting. Resolves with `undefined` if all permits are held. */
  async tryAcquire(options?: AcquireOptions): Promise<Permit | undefined> {
    const held = await tryAcquire(this.#client, this.name, this.permits, '', options);
    return held === undefined ? undefined : new Permit(held.place, held.ownsLease);
  }
}
