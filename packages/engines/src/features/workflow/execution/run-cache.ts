/** The suspended functions of the runs that a worker has released, so that waking one needs no replay. */
import type { FunctionHost } from './function-host.ts';
import type { Journal } from './journal.ts';

const RUNS_MAX = 1000;
const SIZE_MAX_BYTES = 64 * 2 ** 20;
/** What a call costs in memory beyond its JSON, if it has not ended. */
const ENTRY_BYTES = 500;

export interface SuspendedRun {
  /** The payload of its job. A later run with the same id has another. */
  readonly data: string;
  readonly host: FunctionHost;
  readonly journal: Journal;
}

export class RunCache {
  /** By job id, in the order of their suspension. */
  readonly #runs = new Map<string, { readonly run: SuspendedRun; readonly sizeBytes: number }>();
  #sizeBytes = 0;

  /** Evicts the runs that have waited longest, if it is full. */
  add(jobId: string, run: SuspendedRun): void {
    this.take(jobId);
    const sizeBytes = run.data.length + run.journal.sizeBytes + run.journal.count * ENTRY_BYTES;
    if (sizeBytes > SIZE_MAX_BYTES) return;
    this.#runs.set(jobId, { run, sizeBytes });
    this.#sizeBytes += sizeBytes;
    for (const oldest of this.#runs.keys()) {
      if (this.#runs.size <= RUNS_MAX && this.#sizeBytes <= SIZE_MAX_BYTES) break;
      this.take(oldest);
    }
  }

  /** Removes a run, and returns it if it was there. */
  take(jobId: string): SuspendedRun | undefined {
    const entry = this.#runs.get(jobId);
    this.#runs.delete(jobId);
    this.#sizeBytes -= entry?.sizeBytes ?? 0;
    return entry?.run;
  }

  clear(): void {
    this.#runs.clear();
    this.#sizeBytes = 0;
  }
}
