import type { Feed } from './api/feed.ts';
import type { DataHost } from './data-host.ts';
import type { Partitions } from './partitions/partitions.ts';
import type { WriteClock } from './records/write-clock.ts';
import type { SyncHorizon } from './recovery/sync-horizon.ts';
import type { WaitingWrites } from './sessions/waiting-writes.ts';

/** The services that a node provides to its stores, presence rooms and channels. */
export interface StoreHost extends DataHost {
  /** Timestamps for last-writer-wins values. */
  readonly times: WriteClock;
  readonly horizon: SyncHorizon;
  readonly waitingWrites: WaitingWrites;
  readonly partitions: Partitions;
  /** Yields to the event loop. */
  nextTurn(): Promise<void>;
  /**
   * Resolves when the node has all fully replicated data, or rejects with `unavailable` after the timeout. Returns
   * undefined if it has the data now.
   */
  whenReadable(store: string, timeoutMs: number | undefined): Promise<void> | undefined;
  /** The same for a partitioned store, which waits only while the node is empty and has reached none of its seeds. */
  whenSeedReached(store: string, timeoutMs: number | undefined): Promise<void> | undefined;
  /** Throws if the node has stopped. */
  expectOpen(): void;
  /** Throws if the disk has failed. */
  expectDisk(): void;
  /** Creates a feed that ends when the node stops, at the latest. `ended` is called once. */
  feed<T>(what: string, ended: () => void): Feed<T>;
  /** Starts a background task that runs until the node stops, unless one with this name is already running. */
  whileThere(store: string, begin: () => Disposable): void;
}
