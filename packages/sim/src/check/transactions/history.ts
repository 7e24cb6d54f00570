/** What every operation of a transactional history records. */
export interface RecordedTransaction {
  /** The calling client. It appears in explanations and does not affect the check. */
  readonly client: number | string;
  /** Use `aborted` only for a transaction that certainly had no effect. */
  readonly outcome: 'committed' | 'aborted' | 'unknown';
  /** The start, as a timestamp or sequence number. All of a history's times come from one clock. */
  readonly call: number;
  /** The time of the response. It is ignored unless the transaction committed. */
  readonly return: number;
}

/** One step of a list-append transaction. An element may be appended to a key only once in a history. */
export type ListOperation =
  | { readonly kind: 'append'; readonly key: number | string; readonly element: number | string }
  /** `list` is empty for a missing key, and undefined if the result is not known. */
  | { readonly kind: 'read'; readonly key: number | string; readonly list: readonly (number | string)[] | undefined };

/** A transaction of the list-append workload. */
export interface ListAppendTransaction extends RecordedTransaction {
  readonly operations: readonly ListOperation[];
}

/** A transaction of the bank workload: a transfer, or a read of all accounts. */
export type BankTransaction = RecordedTransaction &
  (
    | {
        readonly kind: 'transfer';
        readonly from: number | string;
        readonly to: number | string;
        readonly amount: number;
      }
    /** `balances` is undefined if the result is not known. A null balance is an account that was not found. */
    | { readonly kind: 'read'; readonly balances: Readonly<Record<string, number | null>> | undefined }
  );
