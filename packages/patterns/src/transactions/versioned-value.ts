/**
 * A versioned value, for multi-version concurrency control (Joshi, "Patterns of Distributed Systems", Versioned Value).
 * Each write adds a version, so readers of older revisions are unaffected and never wait.
 *
 * A deletion adds a tombstone version. The versions of a key form a linked list from newest to oldest.
 */

/** One version of a key. It is immutable, except that compaction clears `previous`. */
export interface Version<K, V> {
  readonly cell: Cell<K, V>;
  /** The store revision that wrote this version. It never increases along the `previous` chain. */
  readonly revision: number;
  /** A tombstone: from this revision on there is no value. */
  readonly deleted: boolean;
  previous: V | undefined;
}

/** A key and its versions. */
export class Cell<K, V> {
  readonly key: K;
  newest: V | undefined = undefined;

  constructor(key: K) {
    this.key = key;
  }
}

/** Returns the version current at `revision`, or undefined if there is none or it is a tombstone. O(newer versions). */
export function versionAt<K, V extends Version<K, V>>(cell: Cell<K, V>, revision: number): V | undefined {
  let version = cell.newest;
  while (version !== undefined && version.revision > revision) version = version.previous;
  return version === undefined || version.deleted ? undefined : version;
}

/** Returns the version that was current just before the revision of `version`. */
export function versionBefore<K, V extends Version<K, V>>(version: V): V | undefined {
  let before = version.previous;
  // A key can change twice within one revision. Skip the intermediate versions, which were never visible.
  while (before !== undefined && before.revision === version.revision) before = before.previous;
  return before === undefined || before.deleted ? undefined : before;
}
