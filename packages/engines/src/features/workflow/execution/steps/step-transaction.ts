/** Runs the callback of `wf.transaction()`, and writes its result to the journal in the same transaction. */
import type { Instant } from '@quorate/patterns/base';
import type { WorkflowCallId } from '@quorate/patterns/workflow';
import { retry } from '../../../../runtime/async/retry.ts';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import { awaitOutcome } from '../../../../runtime/handlers/outcome.ts';
import { acquireTransactionSlot } from '../../../../runtime/limiter/transaction-slots.ts';
import { callSynchronously } from '../../../../runtime/sync-stores.ts';
import type { CallEntry } from '../../storage/format/run.ts';
import { type ClaimedRun, claimLost, type Journal, type Reservation } from '../journal/journal.ts';
import { isConflict } from './step-failure.ts';

/** After this many conflicts in a row, a transaction waits before it is repeated. */
const CONFLICTS_MAX = 10;

/** What a transaction needs of its run. */
export interface TransactionRun extends ClaimedRun {
  readonly journal: Pick<Journal, 'records'>;
  /**
   * Waits until the journal has everything that happened earlier, and then reserves its next position for a
   * transaction.
   */
  reserve(call: WorkflowCallId): Promise<Reservation>;
}

/** What a transaction needs of its attempt. */
interface Attempt {
  readonly call: WorkflowCallId;
  readonly deadline: Instant;
  /** The application's own function. A wrapper would hide that it is asynchronous, which SQLite must refuse. */
  readonly work: (tx: unknown, view: object) => unknown;
  view(): object;
  /** Returns a copy of the callback's result for the journal, or throws if it cannot be stored. */
  checked(result: unknown): unknown;
  entryOf(value: unknown): CallEntry;
  signal(): AbortSignal;
  interruption(): { readonly reason: unknown } | undefined;
  hasEnded(): boolean;
}

export class StepTransaction {
  /**
   * The journal position reserved for the result. It is held from just before the transaction writes its result until
   * it is known whether the transaction has committed.
   */
  reservation: Reservation | undefined;
  readonly #run: TransactionRun;
  readonly #attempt: Attempt;

  constructor(run: TransactionRun, attempt: Attempt) {
    this.#run = run;
    this.#attempt = attempt;
  }

  async run(): Promise<void> {
    const { definition, store, journal, ttlMs } = this.#run;
    const { env, backend } = definition.context;
    const { deadline, work, view, checked, entryOf, interruption } = this.#attempt;
    const { transactions, syncTransactions } = backend;
    if (syncTransactions !== undefined) {
      const reservation = await this.#reserve();
      return syncTransactions.run((tx) => {
        const result = callSynchronously('the callback of wf.transaction()', work, tx, view());
        const write = reservation.writeOf(entryOf(checked(result)));
        if (!syncTransactions.within(tx).queues.append(store.queue, write)) throw claimLost();
      }, this.#attempt.signal());
    }
    using slot = await acquireTransactionSlot(env, backend.meters?.pool, deadline);
    if (slot === undefined)
      throw new EngineError('timed-out', 'no connection became free for the transaction', { reason: 'overloaded' });
    if (interruption() !== undefined) throw interruption()!.reason;
    const attempt = async (tx: unknown, recordsBefore: number): Promise<void> => {
      const value = checked(await slot.run(async () => awaitOutcome(env, 'the step', await work(tx, view()))));
      const write = (await this.#reserve()).writeOf(entryOf(value));
      if (await store.port.appendWithin!(tx, store.queue, write, ttlMs)) return;
      if (journal.records === recordsBefore) throw claimLost();
      // The journal or the inbox has grown since the transaction began. At `repeatable read`, its snapshot lacks the
      // new records, so the store refuses the write. Report a conflict, so that the transaction is retried.
      const message = 'the run has changed since the transaction began';
      throw new EngineError('unavailable', message, { reason: 'serialization-failure', outcome: 'not-applied' });
    };
    const send = async (number: number): Promise<void> => {
      await this.#run.prepareTransaction(number > 1);
      const { records } = journal;
      await transactions!.run((tx) => attempt(tx, records));
    };
    await retry(env, send, {
      delayMs: 0,
      retryIf: (error, count) => this.#repeats(error, count),
    });
  }

  /**
   * Whether to retry a failed transaction immediately, because `error` is a conflict with a concurrent write. If so,
   * this method also releases the journal position that the transaction had reserved. At `repeatable read`, even a
   * signal sent to the run during the transaction can cause a conflict.
   */
  #repeats(error: unknown, conflicts: number): boolean {
    if (
      this.#attempt.interruption() !== undefined ||
      conflicts > CONFLICTS_MAX ||
      !isConflict(this.#run.definition, error)
    )
      return false;
    this.reservation?.end();
    this.reservation = undefined;
    return true;
  }

  async #reserve(): Promise<Reservation> {
    // A transaction's callback can keep running after its attempt has timed out. It must not reserve a journal position
    // in that case, because the run may have been suspended meanwhile.
    if (this.#attempt.hasEnded()) throw this.#attempt.interruption()!.reason;
    const reservation = await this.#run.reserve(this.#attempt.call);
    if (this.#attempt.hasEnded()) {
      // The attempt has timed out, and its failure has been recorded.
      reservation.end();
      throw this.#attempt.interruption()!.reason;
    }
    this.reservation = reservation;
    return reservation;
  }
}
