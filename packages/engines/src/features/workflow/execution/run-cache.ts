/** The suspended functions of the runs that a worker has released, so that waking one needs no replay. */
import { LruMap, type MemoryBudget } from '@quorate/patterns/resilience';
import type { FunctionHost } from './function/function-host.ts';
import type { Journal } from './journal/journal.ts';

const RUNS_MAX = 1000;
const SIZE_MAX_BYTES = 64 * 2 ** 20;
/**
 * The estimated memory for each journal entry or message, in addition to its JSON. The estimate includes the state of a
 * call that has not ended.
 */
const ENTRY_BYTES = 500;
/**
 * The estimated ratio of a run's heap usage to the size of its JSON. Parsed values are larger than their JSON, and the
 * workflow function holds its own copies of them.
 */
const HEAP_FACTOR = 3;

export interface SuspendedRun {
  /**
   * The payload of the run's job. A later run with the same id has a different payload, and must not resume this
   * function.
   */
  readonly data: string;
  readonly host: FunctionHost;
  readonly journal: Journal;
}

export class RunCache {
  /** The suspended runs, by job id. */
  readonly #runs: LruMap<SuspendedRun>;

  constructor(budget: MemoryBudget) {
    this.#runs = new LruMap(RUNS_MAX, budget);
  }

  /** Keeps a run. If the cache is full, it evicts the runs that have waited longest. */
  add(jobId: string, run: SuspendedRun): void {
    const sizeBytes = run.data.length + run.journal.sizeBytes + run.journal.count * ENTRY_BYTES;
    if (sizeBytes > SIZE_MAX_BYTES) return void this.take(jobId);
    this.#runs.set(jobId, run, HEAP_FACTOR * sizeBytes);
    this.#runs.shrink(HEAP_FACTOR * SIZE_MAX_BYTES);
  }

  /** Removes a run, and returns it if it was there. */
  take(jobId: string): SuspendedRun | undefined {
    const run = this.#runs.peek(jobId);
    this.#runs.delete(jobId);
    return run;
  }

  clear(): void {
    this.#runs.shrink(0);
  }
}
