/**
 * Records every write of a run and its outcome, which determines what reads must see. It is a deliberately simple model
 * of the documented guarantees.
 */

/**
 * The outcome of a write:
 * - `kept`: acknowledged, so it must be present.
 * - `open`: the outcome is unknown, or as many processes as acknowledged it have since lost their data.
 * - `refused`: reported as not applied.
 */
type Fate = 'kept' | 'open' | 'refused';

export interface Entry {
  /** The store and key. */
  readonly place: string;
  readonly process: string;
  readonly begunMs: number;
  endedMs: number;
  /** Number of processes known to have the write. */
  copies: number;
  /** Number of processes that have lost their data since the write. */
  failures: number;
  fate: Fate;
}

export interface Increment extends Entry {
  readonly by: number;
}

/**
 * A removal of the items that the caller had seen. If an owner applies it, it can also remove items that the owner saw.
 */
export interface Removal extends Entry {
  readonly items: readonly string[];
  readonly isOfAll: boolean;
}

export interface Setting extends Entry {
  readonly id: string;
  /** The values that the writer had seen and overwrote. */
  readonly over: readonly string[];
}

export class WriteHistory {
  readonly increments: Increment[] = [];
  /** Set items by their unique text. */
  readonly items: Map<string, Entry> = new Map();
  readonly removals: Removal[] = [];
  readonly settings: Map<string, Setting> = new Map();
  /** True if writes are applied by the key's owners, based on their own view of the data. */
  readonly isAppliedByOwners: boolean;
  readonly #nowMs: () => number;
  /** Number of times that a process has lost its data. */
  losses = 0;
  written = 0;
  /** If set, called for each acknowledged write before any other code sees the acknowledgement. */
  onAcknowledged: ((written: Entry) => void) | undefined;

  constructor(nowMs: () => number, isAppliedByOwners: boolean) {
    this.#nowMs = nowMs;
    this.isAppliedByOwners = isAppliedByOwners;
  }

  begin(place: string, process: string, copies: number): Entry {
    this.written += 1;
    const begunMs = this.#nowMs();
    return { place, process, copies, begunMs, endedMs: Number.POSITIVE_INFINITY, failures: 0, fate: 'open' };
  }

  /** Records the outcome of a write when it completes. */
  follow(entry: Entry, done: Promise<void>): void {
    done.then(
      () => {
        entry.endedMs = this.#nowMs();
        entry.fate = entry.failures >= entry.copies ? 'open' : 'kept';
        this.onAcknowledged?.(entry);
      },
      (error: { readonly outcome?: string }) => {
        if (error.outcome === 'not-applied') entry.fate = 'refused';
      },
    );
  }

  /** Records that a process lost its data. A write may be lost once failures reach its number of copies. */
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
      if (entry.fate === 'kept') {
        entry.copies = copies;
        entry.failures = 0;
      }
  }

  /** Whether a set item may have been removed by a removal that could have seen it. */
  mayBeRemoved(id: string): boolean {
    const item = this.items.get(id)!;
    return this.removals.some(
      ({ place, items, isOfAll, fate, endedMs }) =>
        fate !== 'refused' &&
        place === item.place &&
        (items.includes(id) || (isOfAll && this.isAppliedByOwners && item.begunMs < endedMs)),
    );
  }

  /** Whether a register value may have been overwritten by a write that could have seen it. */
  mayBeReplaced(setting: Setting): boolean {
    for (const { id, place, over, fate, endedMs } of this.settings.values()) {
      if (place !== setting.place || id === setting.id || fate === 'refused') continue;
      if (over.includes(setting.id) || (this.isAppliedByOwners && endedMs > setting.begunMs)) return true;
    }
    return false;
  }

  *at(place: string): Generator<Entry> {
    for (const entry of this.#all()) if (entry.place === place) yield entry;
  }

  *#all(): Generator<Entry> {
    yield* this.increments;
    yield* this.items.values();
    yield* this.removals;
    yield* this.settings.values();
  }
}

function fail(entry: Entry): void {
  entry.failures += 1;
  if (entry.failures >= entry.copies && entry.fate === 'kept') entry.fate = 'open';
}
