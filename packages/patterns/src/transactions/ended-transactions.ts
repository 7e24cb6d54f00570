import { FirstIn } from '../base/first-in.ts';
import { assert } from '../base/index.ts';
import type { EndedTransaction } from './commit-participant-types.ts';
import type { Outcome, TransactionId } from './commit-protocol.ts';

/**
 * The outcomes of the most recent transactions, for other participants' inquiries. Evicts the oldest when full. O(1).
 */
export class EndedTransactions {
  readonly #endedMax: number;
  readonly #ended = new Map<TransactionId, EndedTransaction>();
  readonly #first: FirstIn<TransactionId, EndedTransaction> = new FirstIn(this.#ended);

  constructor(endedMax: number) {
    assert(endedMax >= 1, `endedMax must be >= 1, not ${endedMax}`);
    this.#endedMax = endedMax;
  }

  get(transaction: TransactionId): EndedTransaction | undefined {
    return this.#ended.get(transaction);
  }

  add(transaction: TransactionId, how: EndedTransaction): void {
    this.#ended.set(transaction, how);
    if (this.#ended.size > this.#endedMax) this.#first.take();
  }

  /** Returns the outcomes as log records. Read-only transactions are omitted, since they are never logged. */
  records(): { kind: Outcome; transaction: TransactionId }[] {
    const records: { kind: Outcome; transaction: TransactionId }[] = [];
    for (const [transaction, kind] of this.#ended) if (kind !== 'read-only') records.push({ kind, transaction });
    return records;
  }
}
