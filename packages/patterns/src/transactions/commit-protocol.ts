/**
 * The messages and log records of two-phase commit with presumed abort and the read-only optimisation.
 *
 * Gray, "Notes on Data Base Operating Systems", 1978 (two-phase commit). Mohan, Lindsay, Obermarck, "Transaction
 * Management in the R* Distributed Database Management System", ACM TODS 11(4), 1986, section 3 (presumed abort).
 * Bernstein, Hadzilacos, Goodman, "Concurrency Control and Recovery in Database Systems", 1987, section 7.4 (the
 * cooperative termination protocol).
 *
 *     coordinator                     participant
 *         | ------- prepare -----------> |   asks its resource manager
 *         |                              #   prepared, forced
 *         | <------ vote yes ----------- |   in doubt from here on
 *         #   commit, forced             |
 *         | ------- commit ------------> |
 *         |                              #   commit, forced
 *         | <------ ack ---------------- |
 *         -   end, not forced
 *
 * An abort needs no forced write and no acknowledgement, because a coordinator responds with `abort` for any
 * transaction that it does not know.
 */

/** A globally unique transaction id. It must never be reused. */
export type TransactionId = string;

export type Outcome = 'commit' | 'abort';

/** A participant's vote. `read-only` means that it changed nothing, and does not need the outcome. */
export type Vote = 'yes' | 'no' | 'read-only';

/** From the coordinator to a participant. */
export type CoordinatorMessage =
  /** `participants` lists all of them, so that they can ask each other if the coordinator is unreachable. */
  | { readonly kind: 'prepare'; readonly transaction: TransactionId; readonly participants: readonly string[] }
  | { readonly kind: Outcome; readonly transaction: TransactionId };

/** From a participant to the coordinator. `inquiry` and `answer` are also exchanged between participants. */
export type ParticipantMessage =
  | { readonly kind: 'vote'; readonly transaction: TransactionId; readonly vote: Vote }
  | { readonly kind: 'ack'; readonly transaction: TransactionId }
  /**
   * Requests the outcome of an in-doubt transaction. The coordinator sends `commit` or `abort`, or nothing if
   * undecided.
   */
  | { readonly kind: 'inquiry'; readonly transaction: TransactionId }
  /**
   * The response to another participant's inquiry. `in-doubt`: the sender is also in doubt. `unknown`: it voted
   * read-only, or has forgotten the transaction.
   */
  | {
      readonly kind: 'answer';
      readonly transaction: TransactionId;
      readonly outcome: Outcome | 'in-doubt' | 'unknown';
    };

/** A record in the coordinator's log. Recovery needs no record of an aborted transaction. */
export type CoordinatorRecord =
  /** Forced. `participants` are those that voted yes, and must acknowledge. */
  | { readonly kind: 'commit'; readonly transaction: TransactionId; readonly participants: readonly string[] }
  /** Not forced. Written only for diagnostics. */
  | { readonly kind: 'abort'; readonly transaction: TransactionId }
  /** Not forced. The transaction's earlier records may now be removed from the log. */
  | { readonly kind: 'end'; readonly transaction: TransactionId };

/**
 * A record in a participant's log. `W` is what its resource manager needs to commit after a crash (redo data, locks).
 */
export type ParticipantRecord<W> =
  /** Forced before the vote is sent. */
  | {
      readonly kind: 'prepared';
      readonly transaction: TransactionId;
      readonly coordinator: string;
      readonly participants: readonly string[];
      readonly work: W;
    }
  /** An operator's heuristic decision. Forced. */
  | { readonly kind: 'guessed'; readonly transaction: TransactionId; readonly guess: Outcome }
  /**
   * The outcome. `commit` is forced before it is acknowledged; `abort` is not forced. The transaction's earlier records
   * may be removed once the resource manager has made the outcome durable, because recovery redelivers an outcome only
   * if it finds the prepared record.
   */
  | { readonly kind: Outcome; readonly transaction: TransactionId };
