/** Checks monotonic reads for one run of a process: it must never see an older state than it has already seen. */
import type { Violations } from '../core/violations.ts';
import type { WriteHistory } from './write-history.ts';

interface Seen {
  readonly present: ReadonlySet<string>;
  readonly disappeared: Set<string>;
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
  count(location: string, found: number): void {
    this.#resetAfterLosses();
    const before = this.#counts.get(location) ?? 0;
    if (found < before) this.#report(`reads ${found} at ${location} after reading ${before}`);
    this.#counts.set(location, found);
  }

  /**
   * Checks a read of unique values. A value that has disappeared must not return, and a value may disappear only if
   * `mayDisappear` allows it.
   */
  values(location: string, found: readonly string[], mayDisappear: (id: string) => boolean): void {
    this.#resetAfterLosses();
    const present = new Set(found);
    const before = this.#values.get(location) ?? { present: new Set(), disappeared: new Set() };
    for (const id of found)
      if (before.disappeared.has(id)) this.#report(`reads ${id} at ${location} again after it had disappeared`);
    for (const id of before.present)
      if (!present.has(id)) {
        if (!mayDisappear(id)) this.#report(`no longer reads ${id} at ${location}, although it was never removed`);
        before.disappeared.add(id);
      }
    this.#values.set(location, { present, disappeared: before.disappeared });
  }

  #resetAfterLosses(): void {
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
