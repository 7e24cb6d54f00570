/**
 * Directory partitioning: a lookup table maps each key (such as a tenant, account or bucket) to a node. Any key can be
 * placed anywhere, but every client must consult the table. Keep it on one node, or replicate it as a state machine.
 *
 * A move has two steps, so that no write is lost. After `beginMove`, the old node still serves the key while the new
 * one copies it. `commitMove` then switches over. Changes use optimistic concurrency: each passes the entry version it
 * has read, and gets a conflict if that is stale.
 */
import { textKey } from '../base/index.ts';

export interface DirectoryEntry {
  /** The node that serves the key. */
  readonly home: string;
  /** The destination of a move in progress. */
  readonly movingTo: string | undefined;
  readonly version: number;
}

export interface DirectoryOptions {
  /** Maximum number of keys. */
  readonly keysMax: number;
}

export type DirectoryChange =
  | { readonly kind: 'done'; readonly entry: DirectoryEntry }
  /** The key was changed concurrently. `entry` is its current state, or undefined if it does not exist. */
  | { readonly kind: 'conflict'; readonly entry: DirectoryEntry | undefined }
  /** The directory already holds `keysMax` keys. */
  | { readonly kind: 'full' };

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/cells/control/cell-control.ts.
 */
export class Directory {
  readonly #keysMax: number;
  readonly #entries = new Map<string, DirectoryEntry>();
  /** One counter for all keys, so that a version is never reused, even if a key is removed and added again. */
  #version = 0;

  /** @throws `RangeError` unless `keysMax` is a positive integer. */
  constructor(options: DirectoryOptions) {
    if (!Number.isInteger(options.keysMax) || options.keysMax < 1)
      throw new RangeError(`keysMax must be a positive integer, got ${options.keysMax}`);
    this.#keysMax = options.keysMax;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Returns a key's entry, or undefined if it has none. O(1). */
  lookup(key: string): DirectoryEntry | undefined {
    return this.#entries.get(textKey(key));
  }

  /** Assigns a new key to a node. Returns a conflict if the key already exists. */
  add(key: string, home: string): DirectoryChange {
    const entry = this.lookup(key);
    if (entry !== undefined) return { kind: 'conflict', entry };
    if (this.#entries.size >= this.#keysMax) return { kind: 'full' };
    return this.#put(key, home, undefined);
  }

  /** Starts moving a key. Returns a conflict if the version is stale or a move is already in progress. */
  beginMove(key: string, to: string, seenVersion: number): DirectoryChange {
    const entry = this.lookup(key);
    if (entry?.version !== seenVersion || entry.movingTo !== undefined) return { kind: 'conflict', entry };
    return this.#put(key, entry.home, to);
  }

  /**
   * Completes a move, once the destination has all the data. `seenVersion` is the version that `beginMove` returned.
   */
  commitMove(key: string, seenVersion: number): DirectoryChange {
    const entry = this.lookup(key);
    if (entry?.version !== seenVersion || entry.movingTo === undefined) return { kind: 'conflict', entry };
    return this.#put(key, entry.movingTo, undefined);
  }

  /** Cancels a move, so that a later commit conflicts. `seenVersion` is the version that `beginMove` returned. */
  abortMove(key: string, seenVersion: number): DirectoryChange {
    const entry = this.lookup(key);
    if (entry?.version !== seenVersion || entry.movingTo === undefined) return { kind: 'conflict', entry };
    return this.#put(key, entry.home, undefined);
  }

  /** Removes a key and returns its last entry. */
  remove(key: string, seenVersion: number): DirectoryChange {
    const entry = this.lookup(key);
    if (entry?.version !== seenVersion) return { kind: 'conflict', entry };
    this.#entries.delete(textKey(key));
    return { kind: 'done', entry };
  }

  /** All keys with their entries, in the order in which they were added. */
  entries(): IterableIterator<[string, DirectoryEntry]> {
    return this.#entries.entries();
  }

  /** The keys that a node serves, in the order in which they were added. O(keys). */
  servedBy(home: string): string[] {
    return [...this.#entries].flatMap(([key, entry]) => (entry.home === home ? [key] : []));
  }

  #put(key: string, home: string, movingTo: string | undefined): DirectoryChange {
    this.#version += 1;
    const entry: DirectoryEntry = { home, movingTo, version: this.#version };
    this.#entries.set(textKey(key), entry);
    return { kind: 'done', entry };
  }
}
