/** A dependency cycle, named as by Adya and Elle. */
export type CycleKind = `${'G0' | 'G1c' | 'G-single' | 'G2-item'}${'' | '-realtime'}`;

/** The kinds of anomaly. The checker's README defines them. */
export type AnomalyKind =
  | CycleKind
  | 'G1a'
  | 'G1b'
  | 'lost-update'
  | 'internal'
  | 'incompatible-order'
  | 'duplicate-element'
  | 'unwritten-element'
  | 'wrong-total'
  | 'negative-balance'
  | 'missing-balance';

/** Why one transaction must precede another: write-write, write-read, read-write (anti-dependency) or real time. */
export type DependencyKind = 'ww' | 'wr' | 'rw' | 'realtime';

/** One edge of a cycle. `from` and `to` are indexes into the history. */
export interface Dependency {
  readonly kind: DependencyKind;
  readonly from: number;
  readonly to: number;
}

/** Evidence that a history violates its consistency model. */
export interface Anomaly {
  readonly kind: AnomalyKind;
  /** The transactions involved, as indexes into the history. The explanation calls index 7 `T7`. */
  readonly transactions: readonly number[];
  /** One sentence per line. */
  readonly explanation: string;
  readonly cycle?: readonly Dependency[];
}

/** The verdict on a transactional history. */
export interface TransactionCheckResult {
  readonly valid: boolean;
  /** The first few anomalies of each kind. */
  readonly anomalies: readonly Anomaly[];
  /** How many anomalies of each kind were found. Cycles that share a strongly connected component count once. */
  readonly counts: Readonly<Partial<Record<AnomalyKind, number>>>;
}

const EXAMPLES_PER_KIND = 3;

/** Counts anomalies, and keeps a bounded number of examples. */
export class AnomalyLog {
  readonly #examples: Anomaly[] = [];
  readonly #counts: Partial<Record<AnomalyKind, number>> = {};

  add(kind: AnomalyKind, transactions: readonly number[], explain: () => string, cycle?: readonly Dependency[]): void {
    const count = (this.#counts[kind] ?? 0) + 1;
    this.#counts[kind] = count;
    if (count > EXAMPLES_PER_KIND) return;
    this.#examples.push({
      kind,
      transactions: [...new Set(transactions)],
      explanation: explain(),
      ...(cycle && { cycle }),
    });
  }

  result(): TransactionCheckResult {
    return { valid: this.#examples.length === 0, anomalies: this.#examples, counts: this.#counts };
  }
}

const LIST_ENDS_SHOWN = 4;

/** Formats a list, leaving out the middle of a long one. */
export function describeList(list: readonly (number | string)[]): string {
  if (list.length <= 2 * LIST_ENDS_SHOWN + 1) return `[${list.join(' ')}]`;
  return `[${list.slice(0, LIST_ENDS_SHOWN).join(' ')} … ${list.slice(-LIST_ENDS_SHOWN).join(' ')}]`;
}
