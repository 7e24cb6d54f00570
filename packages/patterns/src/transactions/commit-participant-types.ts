/** The options, inputs, effects and per-transaction state of `CommitParticipant`. */
import type {
  CoordinatorMessage,
  Outcome,
  ParticipantMessage,
  ParticipantRecord,
  TransactionId,
} from './commit-protocol.ts';

export interface CommitParticipantOptions {
  readonly self: string;
  /** How long an active transaction may wait for `prepare` before it is aborted. */
  readonly activeMs: number;
  /** The interval between inquiries about an in-doubt transaction. */
  readonly inquiryMs: number;
  /** Maximum number of open transactions. Further `enlist` inputs are refused. Default 10,000. */
  readonly transactionsMax?: number;
  /**
   * How many outcomes to remember for other participants' inquiries. For older ones, they must wait for the
   * coordinator. Default 10,000.
   */
  readonly endedMax?: number;
}

export type CommitParticipantInput<W> =
  /** The whole log, oldest record first. Must be the first input after a start. */
  | { readonly kind: 'recover'; readonly records: Iterable<ParticipantRecord<W>> }
  /** The resource manager has started work for this transaction. */
  | { readonly kind: 'enlist'; readonly transaction: TransactionId; readonly coordinator: string }
  /** The resource manager aborts unilaterally. This is possible only before it has voted. */
  | { readonly kind: 'abort'; readonly transaction: TransactionId }
  /**
   * The resource manager's vote. After `yes`, it must be able to commit or roll back from `work`, even after a crash.
   */
  | { readonly kind: 'voted'; readonly transaction: TransactionId; readonly vote: 'yes'; readonly work: W }
  | { readonly kind: 'voted'; readonly transaction: TransactionId; readonly vote: 'no' | 'read-only' }
  /** The record with this ticket, and all earlier ones, are durable. */
  | { readonly kind: 'recorded'; readonly ticket: number }
  /** An operator's heuristic decision, which ends an in-doubt transaction. */
  | { readonly kind: 'decide'; readonly transaction: TransactionId; readonly outcome: Outcome }
  | {
      readonly kind: 'message';
      readonly from: string;
      readonly message: CoordinatorMessage | ParticipantMessage;
    }
  | { readonly kind: 'tick' };

export type CommitParticipantEffect<W> =
  /** Append to the log. If `forced`, sync it and report `recorded`. Otherwise it can wait for the next write. */
  | {
      readonly kind: 'record';
      readonly ticket: number;
      readonly forced: boolean;
      readonly record: ParticipantRecord<W>;
    }
  | { readonly kind: 'send'; readonly to: string; readonly message: ParticipantMessage }
  /** Tell the resource manager to prepare, then report `voted`. */
  | { readonly kind: 'prepare'; readonly transaction: TransactionId }
  /** After a restart, tell the resource manager to reacquire this prepared transaction's locks. The outcome follows. */
  | { readonly kind: 'hold'; readonly transaction: TransactionId; readonly work: W }
  /**
   * Tell the resource manager to commit or roll back. This may be repeated after a restart, so it must be idempotent.
   * `work` is undefined if the transaction was never prepared.
   */
  | { readonly kind: Outcome; readonly transaction: TransactionId; readonly work: W | undefined }
  /** The `enlist` was refused: there are too many open transactions, or the participant has not recovered. */
  | { readonly kind: 'refused'; readonly transaction: TransactionId }
  /** A heuristic decision contradicts the real outcome. The data needs manual repair. */
  | { readonly kind: 'conflict'; readonly transaction: TransactionId; readonly here: Outcome; readonly there: Outcome };

interface Active {
  readonly phase: 'active';
  readonly coordinator: string;
}
interface Preparing {
  readonly phase: 'preparing';
  readonly coordinator: string;
  readonly participants: readonly string[];
}
/**
 * A prepared transaction. In `recording`, the prepared record is not durable yet, so the vote has not been sent. In
 * `committing`, the commit record is not durable yet.
 */
export interface Prepared<W> {
  readonly phase: 'recording' | 'in-doubt' | 'committing';
  readonly coordinator: string;
  readonly participants: readonly string[];
  readonly work: W;
  /** Whether an inquiry was already sent to the coordinator. Later inquiries also go to the other participants. */
  readonly hasAsked: boolean;
}
/**
 * A heuristically decided transaction, whose real outcome is still being requested. In `guessing`, the record of the
 * decision is not durable yet. In `settling`, the real outcome is commit and its record is not durable yet.
 */
export interface Guessed<W> {
  readonly phase: 'guessing' | 'guessed' | 'settling';
  readonly guess: Outcome;
  readonly coordinator: string;
  readonly participants: readonly string[];
  readonly work: W;
  readonly hasAsked: boolean;
}
/** A participant's state for one open transaction. */
export type ParticipatedTransaction<W> = Active | Preparing | Prepared<W> | Guessed<W>;

/** How a transaction ended. `read-only` means that this participant voted so, and does not know the outcome. */
export type EndedTransaction = Outcome | 'read-only';
