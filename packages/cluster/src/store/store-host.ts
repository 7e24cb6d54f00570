import type { Feed } from './api/feed.ts';
import type { DataHost } from './data-host.ts';
import type { Partitions } from './partitions/partitions.ts';
import type { WriteClock } from './records/write-clock.ts';
import type { SyncHorizon } from './recovery/sync-horizon.ts';
import type { WaitingWrites } from './sessions/waiting-writes.ts';

/** What stores, presences and channels take from the process that they are in. */
export interface StoreHost extends DataHost {
  /** For values of which the last one counts. */
  readonly times: WriteClock;
  readonly horizon: SyncHorizon;
  readonly waitingWrites: WaitingWrites;
  /** What not all processes have. */
  readonly partitions: Partitions;
  /** Resolves when what has arrived meanwhile has been handled. */
  nextTurn(): Promise<void>;
  /** Throws when the process has left. */
  expectOpen(): void;
  /** Throws when the disk has failed. */
  expectDisk(): void;
  /** A feed that ends at the latest when the process leaves. `ended` is called once. */
  feed<T>(what: string, ended: () => void): Feed<T>;
  /** Begins something that goes on for a store until the process leaves, unless it has begun: there may be many objects for one store. */
  whileThere(store: string, begin: () => Disposable): void;
}
