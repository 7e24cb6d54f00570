/**
 * The parts of the model that differ between fully replicated and partitioned stores: which faults can lose data, and
 * what convergence means.
 */
import type { StoreOptions } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { StoreFault } from './faults.ts';
import type { RecordedWrite } from './write-history.ts';

export interface ReplicationModel {
  /** The options of all stores in the run. */
  readonly options: StoreOptions;
  /** The time within which the processes must converge after all faults are healed. */
  readonly convergenceTimeoutMs: number;
  /** Picks the number of acknowledgements that a write waits for. */
  copies(random: SeededStream): number;
  /** Whether a read during faults must see this write. `own` holds the writes of the reading process. */
  isVisible(entry: RecordedWrite, own: ReadonlySet<RecordedWrite>): boolean;
  /**
   * The number of data losses after which a process's reads need no longer be monotonic. With 0, monotonic reads are
   * not checked.
   */
  readonly sessionLosses: number;
  /** Whether this fault can permanently lose data of the affected process. */
  isLoss(fault: StoreFault): boolean;
  /** Whether the fault may be injected now without exceeding what the model guarantees. */
  mayInject(fault: StoreFault, name: string): boolean;
  /** Records that `name` is unavailable for `forMs`. */
  markUnavailable(name: string, forMs: number): void;
  /** Records that `name` has lost all its data. */
  lost(name: string): void;
  /** Whether all processes have converged. */
  isSettled(): boolean;
  /** Records that all processes have converged and stayed so for a while. */
  settled(): void;
}
