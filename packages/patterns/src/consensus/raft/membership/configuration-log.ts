/**
 * Tracks the configuration entries in the log. The latest one is in effect whether or not it is committed, and the
 * previous one takes effect again if the log is truncated (section 6: "a server always uses the latest configuration in
 * its log").
 */
import type { Configuration, Entry, SnapshotMark } from '../types.ts';

interface IndexedConfiguration {
  readonly index: number;
  readonly configuration: Configuration;
}

export class ConfigurationLog {
  /** Invariant: never empty, and in ascending index order. Only uncommitted changes follow the first element. */
  #history: IndexedConfiguration[];

  /** `entries` are the log entries after `mark`. */
  constructor(mark: SnapshotMark, entries: readonly Entry[]) {
    this.#history = [{ index: mark.index, configuration: mark.configuration }];
    for (const entry of entries) this.append(entry);
  }

  /** The configuration in effect. */
  get current(): Configuration {
    return this.#history[this.#history.length - 1]!.configuration;
  }

  /** The log index of the current configuration. It is committed once the commit index reaches this. */
  get currentIndex(): number {
    return this.#history[this.#history.length - 1]!.index;
  }

  /**
   * The previous configuration while the current one is uncommitted, otherwise the current one. The leader keeps
   * replicating to its members, so that removed nodes learn of their removal.
   */
  get previous(): Configuration {
    return this.#history[Math.max(0, this.#history.length - 2)]!.configuration;
  }

  append(entry: Entry): void {
    if (entry.kind === 'configuration') this.#history.push({ index: entry.index, configuration: entry.configuration });
  }

  /**
   * Discards configurations at or after `index`, and returns whether the current one changed. Committed entries are
   * never truncated, so at least one configuration remains.
   */
  truncateFrom(index: number): boolean {
    const before = this.#history.length;
    while (this.currentIndex >= index) this.#history.pop();
    return this.#history.length < before;
  }

  /** Discards configurations that a committed one has superseded. */
  committed(index: number): void {
    while (this.#history.length > 1 && this.#history[1]!.index <= index) this.#history.shift();
  }

  restart(mark: SnapshotMark): void {
    this.#history = [{ index: mark.index, configuration: mark.configuration }];
  }
}
