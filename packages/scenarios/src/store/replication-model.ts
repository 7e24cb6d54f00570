/**
 * The parts of the model that differ between fully replicated and partitioned stores: which faults can lose data, and
 * what convergence means.
 */
import type { StoreOptions } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { StoreFault } from './faults.ts';
import type { Entry } from './write-history.ts';

export interface ReplicationModel {
  /** The options of all stores in the run. */
  readonly options: StoreOptions;
  /** The time within which the processes must converge after all faults are healed. */
  readonly healedMs: number;
  /** Picks the number of acknowledgements that a write waits for. */
  copies(random: SeededStream): number;
  /** Whether a read during faults must see this write. `own` holds the writes of the reading process. */
  isVisible(entry: Entry, own: ReadonlySet<Entry>): boolean;
  /** Reads are monotonic until this many data losses have occurred. 0 means that they need never be. */
  readonly sessionLosses: number;
  /** Whether this fault destroys all data of the affected process. */
  isLoss(fault: StoreFault): boolean;
  /** Whether the fault may be injected now without exceeding what the model guarantees. */
  mayHappen(fault: StoreFault, name: string): boolean;
  /** Records that `name` is unavailable for `forMs`. */
  away(name: string, forMs: number): void;
  /** Records that `name` has lost all its data. */
  lost(name: string): void;
  /** Whether all processes have converged. */
  isSettled(): boolean;
  /** Records that all processes have converged and stayed so for a while. */
  settled(): void;
}
