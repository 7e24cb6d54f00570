/** Checks monotonic reads for one run of a process: it must never see an older state than it has already seen. */
import type { Violations } from '../core/violations.ts';
import type { WriteHistory } from './write-history.ts';

interface Seen {
  readonly there: ReadonlySet<string>;
  readonly gone: Set<string>;
}

interface SessionOptions {
  readonly reader: string;
  readonly writeHistory: WriteHistory;
  readonly violations: Violations;
  /** After this many data losses, earlier reads no longer constrain later ones. */
  readonly outlivesLosses: number;
}

export class Session {
  readonly #options: SessionOptions;
  readonly #counts: Map<string, number> = new Map();
  readonly #values: Map<string, Seen> = new Map();
  #losses: number;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#losses = options.writeHistory.losses;
  }

  /** Checks a counter read. Counters only increase in this workload. */
  count(place: string, found: number): void {
    this.#look();
    const before = this.#counts.get(place) ?? 0;
    if (found < before) this.#report(`reads ${found} at ${place} after reading ${before}`);
    this.#counts.set(place, found);
  }

  /** Checks a read of unique values: a removed one must not return, and one may disappear only if `mayGo` allows it. */
  values(place: string, found: readonly string[], mayGo: (id: string) => boolean): void {
    this.#look();
    const there = new Set(found);
    const before = this.#values.get(place) ?? { there: new Set(), gone: new Set() };
    for (const id of found)
      if (before.gone.has(id)) this.#report(`reads ${id} at ${place} again after it had disappeared`);
    for (const id of before.there)
      if (!there.has(id)) {
        if (!mayGo(id)) this.#report(`no longer reads ${id} at ${place}, although it was never removed`);
        before.gone.add(id);
      }
    this.#values.set(place, { there, gone: before.gone });
  }

  #look(): void {
    const { writeHistory, outlivesLosses } = this.#options;
    if (writeHistory.losses - this.#losses < outlivesLosses) return;
    this.#losses = writeHistory.losses;
    this.#counts.clear();
    this.#values.clear();
  }

  #report(what: string): void {
    this.#options.violations.report('session', `${this.#options.reader} ${what}`);
  }
}
