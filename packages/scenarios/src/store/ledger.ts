/** What was written in a run, what became of it, and so what must be there. A dumb model, made of the sentences of the manual. */

/**
 * `kept`: the caller was told that enough processes have it, so it must be there. `open`: the caller was told that this is not known, or had no answer; or as many processes have
 * died since as had to have it. `refused`: the caller was told that nothing was done.
 */
type Fate = 'kept' | 'open' | 'refused';

export interface Entry {
  /** Store and key. */
  readonly place: string;
  readonly process: string;
  readonly begunMs: number;
  endedMs: number;
  /** That have it, as far as is known. */
  copies: number;
  /** Processes that have lost what they had since it was written. */
  failures: number;
  fate: Fate;
}

export interface Increment extends Entry {
  readonly by: number;
}

/** Of what its author had seen. Where others make the change, also of what they see. */
export interface Removal extends Entry {
  readonly items: readonly string[];
  readonly isOfAll: boolean;
}

export interface Setting extends Entry {
  readonly id: string;
  /** What its writer saw there, and replaced. */
  readonly over: readonly string[];
}

export class Ledger {
  readonly increments: Increment[] = [];
  /** By their text: each is added once. */
  readonly items: Map<string, Entry> = new Map();
  readonly removals: Removal[] = [];
  readonly settings: Map<string, Setting> = new Map();
  /** Writes are made by processes that keep the key, from what they see. */
  readonly isMadeElsewhere: boolean;
  readonly #nowMs: () => number;
  /** How often processes have lost what they had. */
  losses = 0;
  written = 0;
  /** Hears of the next write that is acknowledged, before anybody else does. */
  lieInWait: ((written: Entry) => void) | undefined;

  constructor(nowMs: () => number, isMadeElsewhere: boolean) {
    this.#nowMs = nowMs;
    this.isMadeElsewhere = isMadeElsewhere;
  }

  begin(place: string, process: string, copies: number): Entry {
    this.written += 1;
    const begunMs = this.#nowMs();
    return { place, process, copies, begunMs, endedMs: Number.POSITIVE_INFINITY, failures: 0, fate: 'open' };
  }

  /** Notes what becomes of a write. */
  follow(entry: Entry, done: Promise<void>): void {
    done.then(
      () => {
        entry.endedMs = this.#nowMs();
        entry.fate = entry.failures >= entry.copies ? 'open' : 'kept';
        this.lieInWait?.(entry);
      },
      (error: { readonly outcome?: string }) => {
        if (error.outcome === 'not-applied') entry.fate = 'refused';
      },
    );
  }

  /** That process has lost all that it had. What no more processes had to have than have done so may be lost. */
  lost(process: string): void {
    this.losses += 1;
    this.losing(process);
  }

  /** It will, and still answers until `lostSince`. */
  losing(process: string): void {
    for (const entry of this.#all())
      if (entry.copies > 1 || entry.process === process || this.isMadeElsewhere) fail(entry);
  }

  /** That loss has come, also for what was begun meanwhile. */
  lostSince(sinceMs: number): void {
    this.losses += 1;
    for (const entry of this.#all()) if (entry.begunMs > sinceMs) fail(entry);
  }

  /** All that is kept, so many processes have now. */
  settled(copies: number): void {
    for (const entry of this.#all())
      if (entry.fate === 'kept') {
        entry.copies = copies;
        entry.failures = 0;
      }
  }

  /** Whether an item of a set may have been removed, by those who saw it or might have. */
  mayBeRemoved(id: string): boolean {
    const item = this.items.get(id)!;
    return this.removals.some(
      ({ place, items, isOfAll, fate, endedMs }) =>
        fate !== 'refused' &&
        place === item.place &&
        (items.includes(id) || (isOfAll && this.isMadeElsewhere && item.begunMs < endedMs)),
    );
  }

  /** Whether a value of a register may have been replaced, by those who saw it or might have. */
  mayBeReplaced(setting: Setting): boolean {
    for (const { id, place, over, fate, endedMs } of this.settings.values()) {
      if (place !== setting.place || id === setting.id || fate === 'refused') continue;
      if (over.includes(setting.id) || (this.isMadeElsewhere && endedMs > setting.begunMs)) return true;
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
