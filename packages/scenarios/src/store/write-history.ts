/**
 * Records every write of a run and its outcome, which determines what reads must see. It is a deliberately simple model
 * of the documented guarantees.
 */

/**
 * The outcome of a write:
 * - `acknowledged`: it must be present.
 * - `unknown`: there was no response, or every process that had the write may since have lost its data.
 * - `refused`: it was reported as not applied.
 */
type WriteOutcome = 'acknowledged' | 'unknown' | 'refused';

export interface RecordedWrite {
  /** The store and key. */
  readonly location: string;
  readonly process: string;
  readonly begunMs: number;
  endedMs: number;
  /** Number of processes known to have the write. */
  copies: number;
  /** Number of processes that have lost their data since the write. */
  failures: number;
  outcome: WriteOutcome;
}

export interface Increment extends RecordedWrite {
  readonly by: number;
}

/**
 * A removal of the set items that the caller had seen. In a partitioned store, the key's owner applies the removal, so
 * deleting the whole set can also remove items that only the owner had seen.
 */
export interface Removal extends RecordedWrite {
  readonly items: readonly string[];
  readonly deletesWholeSet: boolean;
}

export interface RegisterWrite extends RecordedWrite {
  readonly id: string;
  /** The values that the writer had seen and overwrote. */
  readonly overwritten: readonly string[];
}

export class WriteHistory {
  readonly increments: Increment[] = [];
  /** Set items by their unique text. */
  readonly items: Map<string, RecordedWrite> = new Map();
  readonly removals: Removal[] = [];
  readonly registerWrites: Map<string, RegisterWrite> = new Map();
  /** True if writes are applied by the key's owners, based on their own view of the data. */
  readonly isAppliedByOwners: boolean;
  readonly #nowMs: () => number;
  /** Number of times that a process has lost its data. */
  losses = 0;
  written = 0;
  /** If set, called for each acknowledged write before any other code sees the acknowledgement. */
  onAcknowledged: ((written: RecordedWrite) => void) | undefined;

  constructor(nowMs: () => number, isAppliedByOwners: boolean) {
    this.#nowMs = nowMs;
    this.isAppliedByOwners = isAppliedByOwners;
  }

  begin(location: string, process: string, copies: number): RecordedWrite {
    this.written += 1;
    const begunMs = this.#nowMs();
    return { location, process, copies, begunMs, endedMs: Number.POSITIVE_INFINITY, failures: 0, outcome: 'unknown' };
  }

  /** Records the outcome of a write when it completes. */
  follow(entry: RecordedWrite, done: Promise<void>): void {
    done.then(
      () => {
        entry.endedMs = this.#nowMs();
        entry.outcome = entry.failures >= entry.copies ? 'unknown' : 'acknowledged';
        this.onAcknowledged?.(entry);
      },
      (error: { readonly outcome?: string }) => {
        if (error.outcome === 'not-applied') entry.outcome = 'refused';
      },
    );
  }

  /** Records that a process lost its data. A write may be lost once its `failures` reach its `copies`. */
  lost(process: string): void {
    this.losses += 1;
    this.losing(process);
  }

  /** Records that a process is about to lose its data. It keeps serving until `lostSince` is called. */
  losing(process: string): void {
    for (const entry of this.#all())
      if (entry.copies > 1 || entry.process === process || this.isAppliedByOwners) fail(entry);
  }

  /** Completes a loss announced by `losing`, applying it to the writes that began after `sinceMs`. */
  lostSince(sinceMs: number): void {
    this.losses += 1;
    for (const entry of this.#all()) if (entry.begunMs > sinceMs) fail(entry);
  }

  /** Records that every acknowledged write is now on `copies` processes. */
  settled(copies: number): void {
    for (const entry of this.#all())
      if (entry.outcome === 'acknowledged') {
        entry.copies = copies;
        entry.failures = 0;
      }
  }

  /** Whether a set item may have been removed by a removal that could have seen it. */
  mayBeRemoved(id: string): boolean {
    const item = this.items.get(id)!;
    return this.removals.some(
      ({ location, items, deletesWholeSet, outcome, endedMs }) =>
        outcome !== 'refused' &&
        location === item.location &&
        (items.includes(id) || (deletesWholeSet && this.isAppliedByOwners && item.begunMs < endedMs)),
    );
  }

  /** Whether a register value may have been overwritten by a write that could have seen it. */
  mayBeReplaced(registerWrite: RegisterWrite): boolean {
    for (const { id, location, overwritten, outcome, endedMs } of this.registerWrites.values()) {
      if (location !== registerWrite.location || id === registerWrite.id || outcome === 'refused') continue;
      if (overwritten.includes(registerWrite.id) || (this.isAppliedByOwners && endedMs > registerWrite.begunMs))
        return true;
    }
    return false;
  }

  *at(location: string): Generator<RecordedWrite> {
    for (const entry of this.#all()) if (entry.location === location) yield entry;
  }

  *#all(): Generator<RecordedWrite> {
    yield* this.increments;
    yield* this.items.values();
    yield* this.removals;
    yield* this.registerWrites.values();
  }
}

function fail(entry: RecordedWrite): void {
  entry.failures += 1;
  if (entry.failures >= entry.copies && entry.outcome === 'acknowledged') entry.outcome = 'unknown';
}
